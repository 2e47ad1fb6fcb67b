/**
 * Responds to a member that asks for a repair. Every member says whether it knows the asker. Only the leader begins a repair, by a log entry.
 * The asker repeats its request until it gets a new identity, a store, or a refusal.
 */
import type { Term } from '@kv/raft';
import { textOf } from '../../ports/buffer.js';
import type { Lost } from '../../ports/errors.js';
import type { MemberId } from '../../ports/ids.js';
import { hexOf } from '../../ports/int64.js';
import type { MemberRecord } from '../../ports/member-record.js';
import type { Gauge } from '../../ports/metrics.js';
import { isDisabledIn } from '../../requests/features.js';
import { repair, type Repair, type RepairState } from '../../requests/features/repair.js';
import type { Access, AccessProblem } from '../auth/access.js';
import type { MemberContext } from '../context.js';
import type { RepairConditions } from './conditions.js';
import { exceededLimit, historyOf, repairOf, withRepair } from './history.js';
import {
  NO_LEADER,
  REPAIR_TICKET_PATH,
  ticketOf,
  type Decision,
  type RepairAnswer,
  type RepairRequest,
} from './protocol.js';
import { fieldsOf, sharesUrl, type RepairDriver } from './repair-driver.js';
import type { RepairLog } from './repair-log.js';
import type { StoreOffer } from './store-offer.js';

/** The timeout for the leader's request to the asker's peer URL. It is shorter than that of the asker's own request. */
const CALL_BACK_MS = 2000;

export interface RepairRequestParts {
  readonly log: RepairLog;
  readonly conditions: RepairConditions;
  readonly driver: Pick<RepairDriver, 'heard'>;
  readonly offer: Pick<StoreOffer, 'offerTo'>;
  readonly access: Pick<Access, 'isEnabled' | 'admitToken'>;
}

/** What the leader has found out about the asker by asking others. */
interface Proofs {
  /** Who responds at the member's peer URL. */
  readonly address: 'asker' | 'another' | 'nobody';
  readonly accessProblem: AccessProblem | undefined;
}

const waiting = (reason: string): Decision => ({ type: 'waiting', reason });
const refused = (reason: string): Decision => ({ type: 'refused', reason });

const placeOf = ({ id, peerUrls }: MemberRecord): string =>
  `the peer URL of member ${hexOf(id)}, ${peerUrls.join(',')}`;
const refusedAsSecond = (member: MemberRecord): Decision =>
  refused(`another process is running at ${placeOf(member)}`);

export class RepairRequests {
  readonly #context: MemberContext;
  readonly #parts: RepairRequestParts;
  readonly #refusedGauge: Gauge;
  /** The members that this leader has stopped repairing, and has warned about. */
  readonly #refused = new Set<MemberId>();
  /** For each member, the reason for waiting that was logged last. */
  readonly #postponed = new Map<MemberId, string>();
  /** For each member, its latest ticket and the index that this member had applied when that ticket first arrived. */
  readonly #firstAsked = new Map<MemberId, { readonly ticket: string; readonly index: number }>();

  constructor(context: MemberContext, parts: RepairRequestParts) {
    this.#context = context;
    this.#parts = parts;
    this.#refusedGauge = context.ports.metrics.gauge(
      'kv_repair_refused',
      'The value is 1 on a leader that has stopped repairing this member, because it needed too many repairs.',
      ['server_id'],
    );
  }

  /** `isVerified` says that the request came with a peer certificate that this member trusts. */
  async answer(request: RepairRequest, isVerified: boolean): Promise<RepairAnswer> {
    const { replica, state, signal } = this.#context;
    let decision = this.#decide(request, undefined);
    // The state may change while the proofs are collected, so the decision is then made anew.
    if ('id' in decision) {
      const { id } = decision;
      const proofs = await this.#prove(decision, request, isVerified);
      if (!signal.aborted) decision = this.#decide(request, { ...proofs, id });
    }
    return {
      decision: 'id' in decision ? waiting('the leader is checking the request') : decision,
      isLeader: replica.leadership.isLeader,
      members: state.membership.members().map(({ id, peerUrls }) => ({ id, peerUrls })),
    };
  }

  tick(): void {
    const { membership } = this.#context.state;
    for (const byMember of [this.#firstAsked, this.#postponed]) {
      for (const id of byMember.keys()) if (membership.isRemoved(id)) byMember.delete(id);
    }
    for (const id of this.#refused) {
      if (membership.isRemoved(id) || this.#parts.conditions.isConnected(id)) this.#allow(id);
    }
  }

  /** Returns the member's record if the decision needs proofs about that member. */
  #decide(
    request: RepairRequest,
    proofs: (Proofs & { readonly id: MemberId }) | undefined,
  ): Decision | MemberRecord {
    const { config, replica, storage } = this.#context;
    const { log } = this.#parts;
    const { state } = log;
    const { clusterId = storage.identity.clusterId } = request;
    if (clusterId !== storage.identity.clusterId) return { type: 'stranger' };
    if (state.current?.ticket === ticketOf(request.secret)) return this.#resume(state.current);
    const member = this.#find(request, state);
    if (member === undefined) {
      return isBetweenIds(request, state)
        ? waiting('the leader is giving the member a new ID')
        : { type: 'stranger' };
    }
    const reason = this.#findRefusal(member, request);
    if (reason !== undefined) return refused(reason);
    if (!replica.leadership.isLeader) {
      // A process with the flags of the leader never asks the leader, whose peer URL it takes for its own. So the followers refuse it.
      if (member.id === replica.leadership.leaderId && proofs?.id !== member.id) return member;
      return proofs?.address === 'another' ? refusedAsSecond(member) : waiting(NO_LEADER);
    }
    if (config.autopilot !== true) return waiting('the leader runs without --autopilot');
    if (proofs?.id !== member.id) return member;
    const lost = request.memberId === member.id ? request.lost : 'log';
    return this.#checkProofs(member, lost, proofs) ?? this.#begin(member, { ...request, lost });
  }

  /** Finds the asker among the members: by the id on its disk, by a later id that a repair has given it, or by its peer URLs. */
  #find({ memberId, peerUrls }: RepairRequest, state: RepairState): MemberRecord | undefined {
    const members = this.#context.state.membership.members();
    if (memberId !== undefined) {
      const ids = historyOf(state, memberId)?.ids ?? [memberId];
      return members.find(({ id }) => ids.includes(id));
    }
    // A member that has never run has nothing to repair. It founds the cluster or joins it in the usual way.
    const hasRun = ({ id, clientUrls }: MemberRecord): boolean =>
      clientUrls.length > 0 || historyOf(state, id) !== undefined;
    return members.find((member) => sharesUrl(member.peerUrls, peerUrls) && hasRun(member));
  }

  #findRefusal({ isLearner }: MemberRecord, { fingerprint }: RepairRequest): string | undefined {
    const { storage, state, replica } = this.#context;
    if (isDisabledIn(storage.store, repair)) {
      return 'the feature repair is disabled. "kvctl feature enable repair" allows it again';
    }
    // A voter that is getting a new id is missing only for a while.
    const returning = this.#parts.log.state.current?.promotes === true ? 1 : 0;
    if (!isLearner && state.membership.voterCount + returning < 3) {
      return 'the cluster has fewer than three voters, so the others are no majority without this member';
    }
    if (!this.#parts.log.isEnabled) {
      return 'the feature repair is not on. It turns on when the leader has --autopilot and no member runs etcd or an older release';
    }
    const own = replica.startingState.fingerprint;
    return fingerprint !== undefined && own !== undefined && fingerprint !== own
      ? 'the cluster was restored from another state than the one that this member started from'
      : undefined;
  }

  async #prove(member: MemberRecord, request: RepairRequest, isVerified: boolean): Promise<Proofs> {
    const { bootstrap } = this.#context.ports;
    const responses = await Promise.allSettled(
      member.peerUrls.map((url) => bootstrap.get(url + REPAIR_TICKET_PATH, CALL_BACK_MS)),
    );
    const heard = responses.flatMap((each) => (each.status === 'fulfilled' ? [each.value] : []));
    const isAsker = heard.some(({ body }) => textOf(body) === ticketOf(request.secret));
    const accessProblem = isVerified
      ? undefined
      : await new Promise<AccessProblem | undefined>((resolve) => {
          this.#parts.access.admitToken(request.token, 'root', resolve);
        });
    // A running member does not know the path. Any other response may come from a proxy, or from a member that is starting.
    const isAnother = heard.some(({ status }) => status === 404);
    return { address: isAsker ? 'asker' : isAnother ? 'another' : 'nobody', accessProblem };
  }

  #checkProofs(member: MemberRecord, lost: Lost, proofs: Proofs): Decision | undefined {
    if (proofs.address === 'another') return refusedAsSecond(member);
    if (proofs.address === 'nobody')
      return waiting(`the leader cannot reach this process at ${placeOf(member)}`);
    // A store goes only to the member's own address, as a snapshot does. So it needs no credentials, but a change of membership does.
    if (lost === 'store' || proofs.accessProblem === undefined) return undefined;
    if (proofs.accessProblem === 'permissionDenied') {
      return refused('the user of --join-user does not have the role root');
    }
    const members = this.#context.state.membership.others(member.id);
    return { type: 'needsLogin', clientUrls: members.flatMap(({ clientUrls }) => clientUrls) };
  }

  #begin(member: MemberRecord, { lost, secret, reason }: RepairRequest): Decision {
    const { log, conditions } = this.#parts;
    const { clock, logger } = this.#context.ports;
    const { id } = member;
    const ticket = ticketOf(secret);
    const { state } = log;
    const limit = exceededLimit(state, id, clock.wallMs());
    if (limit !== undefined) return this.#stopRepairing(id, limit);
    const askedAt = this.#askedAt(id, ticket);
    const obstacle =
      findOtherRepair(state, id) ??
      conditions.lacksMajority(id) ??
      (lost === 'log' ? conditions.cannotReplace(member) : undefined) ??
      conditions.lacksAgreement(askedAt);
    if (obstacle !== undefined) return this.#postpone(id, obstacle);
    const term = log.decidingTerm;
    if (term !== undefined) {
      const next = withRepair(state, member, { lost, ticket }, clock.wallMs());
      this.#allow(id);
      log.write(next, term, () => {
        logger.log('warn', 'autopilot began a repair', { ...fieldsOf(next.current), lost, reason });
      });
    }
    return waiting('the leader is recording the repair');
  }

  #postpone(id: MemberId, reason: string): Decision {
    if (this.#postponed.get(id) !== reason) {
      this.#context.ports.logger.log('info', 'autopilot waits with a repair', {
        'member-id': id,
        reason,
      });
    }
    this.#postponed.set(id, reason);
    return waiting(reason);
  }

  #askedAt(id: MemberId, ticket: string): number {
    const known = this.#firstAsked.get(id);
    if (known?.ticket === ticket) return known.index;
    const { index } = this.#context.replica.appliedIndex;
    this.#firstAsked.set(id, { ticket, index });
    return index;
  }

  /** Responds to the process whose repair is in progress. */
  #resume({ ticket, memberId, replacedId }: Repair): Decision {
    const { state, replica, storage } = this.#context;
    this.#parts.driver.heard();
    if (replacedId !== undefined) {
      return state.membership.find(memberId) === undefined
        ? waiting('the leader is giving the member a new ID')
        : { type: 'identity', clusterId: storage.identity.clusterId, memberId };
    }
    const term: Term | undefined = replica.leaderTerm;
    if (term === undefined) return waiting(NO_LEADER);
    // Another member may have reported damage since the repair began.
    const obstacle = this.#parts.conditions.lacksMajority(memberId);
    return obstacle === undefined
      ? this.#parts.offer.offerTo(ticket, term)
      : this.#postpone(memberId, obstacle);
  }

  #stopRepairing(id: MemberId, limit: string): Decision {
    if (!this.#refused.has(id)) {
      this.#refused.add(id);
      this.#refusedGauge.set(1, hexOf(id));
      this.#context.ports.logger.log('warn', 'autopilot has stopped repairing a member', {
        'member-id': id,
        reason: limit,
        hint: 'check its disk and its machine, and replace the member',
      });
    }
    return refused(`${limit}, so its disk or its machine is probably failing`);
  }

  #allow(id: MemberId): void {
    if (this.#refused.delete(id)) this.#refusedGauge.set(0, hexOf(id));
  }
}

/** Whether the asker's old id was removed for a repair, and its new one has not been added yet. */
function isBetweenIds({ memberId, peerUrls }: RepairRequest, state: RepairState): boolean {
  const { current } = state;
  if (current === undefined) return false;
  if (memberId === undefined) return sharesUrl(current.peerUrls, peerUrls);
  return historyOf(state, memberId)?.ids.includes(current.memberId) === true;
}

/** A member may begin its own repair again, but only once the earlier attempt has finished changing its id. */
function findOtherRepair(state: RepairState, id: MemberId): string | undefined {
  const { current } = state;
  if (current === undefined || current.memberId === id) return undefined;
  return repairOf(state, id) === undefined
    ? `one repair runs at a time, and that of member ${hexOf(current.memberId)} is in progress`
    : 'the leader is giving the member a new ID';
}
