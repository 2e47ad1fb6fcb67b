/**
 * On the leader, takes the repair in progress to its end. The next step follows from the replicated state and the membership alone, so a new
 * leader simply continues.
 *
 * ```
 *   lost log:    remove the old id ─▶ add the new id as a learner ─▶ wait until it has caught up ─▶ promote it ─▶ end
 *   lost store:                                                      wait until it has caught up ───────────────▶ end
 * ```
 */
import type { ConfChange, Term } from '@kv/raft';
import { utf8 } from '../../ports/buffer.js';
import type { MemberId } from '../../ports/ids.js';
import type { LogLevel } from '../../ports/logger.js';
import { memberToJson, promotionToJson, type MemberRecord } from '../../ports/member-record.js';
import type { Repair } from '../../requests/features/repair.js';
import type { MemberContext } from '../context.js';
import type { RepairConditions } from './conditions.js';
import type { RepairLog } from './repair-log.js';

/** A member that keeps its id is given up after this long without a request or a connection, so that it does not block other repairs. */
const ABANDON_MS = 60_000;
/** A member has caught up if its log reaches an index that was the commit index at most this long ago. */
const LAG_MS_MAX = 1000;

export class RepairDriver {
  readonly #context: MemberContext;
  readonly #log: RepairLog;
  readonly #conditions: RepairConditions;
  /** When the member under repair last made a request, or else when this leader first saw the repair. */
  #heardMs: number | undefined;
  #target = { index: Infinity, setMs: -Infinity };
  #waitingFor: string | undefined;

  constructor(context: MemberContext, log: RepairLog, conditions: RepairConditions) {
    this.#context = context;
    this.#log = log;
    this.#conditions = conditions;
  }

  heard(): void {
    this.#heardMs = this.#context.ports.clock.monotonicMs();
  }

  /** `repair` is the repair in progress. */
  tick(repair: Repair | undefined, nowMs: number): void {
    const { replica } = this.#context;
    if (repair === undefined || !replica.leadership.isLeader) {
      this.#heardMs = undefined;
      this.#target = { index: Infinity, setMs: -Infinity };
      return;
    }
    this.#heardMs ??= nowMs;
    const term = this.#log.decidingTerm;
    if (term === undefined) return;
    const { membership } = this.#context.state;
    const replaced = repair.replacedId && membership.find(repair.replacedId);
    const member = membership.find(repair.memberId);
    if (typeof replaced === 'object') this.#remove(repair, replaced, term);
    else if (member === undefined) this.#add(repair, term);
    else if (this.#hasCaughtUp(member, nowMs)) this.#finish(repair, member, term);
    else if (this.#isAbandoned(repair, nowMs - this.#heardMs)) {
      this.#end(repair, term, 'warn', 'autopilot gave up a repair: the member does not respond');
    }
  }

  /** The conditions are checked again, because a new leader may take this step long after the repair was decided. */
  #remove(repair: Repair, replaced: MemberRecord, term: Term): void {
    const conditions = this.#conditions;
    const { id } = replaced;
    if (conditions.isConnected(id)) {
      this.#end(repair, term, 'info', 'autopilot cancelled a repair: the old ID is running again');
    } else if (
      this.#mayProceed(repair, conditions.lacksMajority(id) ?? conditions.cannotReplace(replaced))
    ) {
      const change = { type: 'removeNode', nodeId: id, context: new Uint8Array(0) } as const;
      this.#change(
        repair,
        change,
        term,
        'autopilot removed the old ID of a member that has lost its log',
      );
    }
  }

  #add(repair: Repair, term: Term): void {
    const { membership } = this.#context.state;
    const { memberId: id, peerUrls } = repair;
    const isTaken = membership.members().some((other) => sharesUrl(other.peerUrls, peerUrls));
    if (isTaken || membership.isRemoved(id) || repair.replacedId === undefined) {
      this.#end(
        repair,
        term,
        'info',
        'autopilot cancelled a repair: the member was removed or replaced',
      );
    } else if (this.#mayProceed(repair, this.#conditions.lacksPlace())) {
      const record = { id, peerUrls, isLearner: true, name: '', clientUrls: [] };
      const change = {
        type: 'addLearnerNode',
        nodeId: id,
        context: utf8(memberToJson(record)),
      } as const;
      this.#change(
        repair,
        change,
        term,
        'autopilot added the member again, as a learner with a new ID',
      );
    }
  }

  #finish(repair: Repair, { id, isLearner }: MemberRecord, term: Term): void {
    if (isLearner && repair.promotes) {
      const change = { type: 'addNode', nodeId: id, context: utf8(promotionToJson(id)) } as const;
      this.#change(
        repair,
        change,
        term,
        'autopilot promoted the repaired member, which has caught up',
      );
    } else this.#end(repair, term, 'info', 'autopilot finished a repair');
  }

  /** A member publishes its name once it runs. */
  #hasCaughtUp({ id, name }: MemberRecord, nowMs: number): boolean {
    const { replica } = this.#context;
    const match = replica.status().progress.get(id)?.match ?? 0;
    if (match >= this.#target.index) return name !== '' && this.#conditions.isConnected(id);
    if (nowMs - this.#target.setMs >= LAG_MS_MAX) {
      this.#target = { index: replica.commitIndex, setMs: nowMs };
    }
    return false;
  }

  /** A learner that waits for its promotion is never given up, because nothing else would promote it when it returns. */
  #isAbandoned({ memberId, promotes }: Repair, unheardMs: number): boolean {
    return !promotes && Math.min(unheardMs, this.#conditions.silentMs(memberId)) >= ABANDON_MS;
  }

  #mayProceed(repair: Repair, obstacle: string | undefined): boolean {
    if (obstacle !== undefined && obstacle !== this.#waitingFor) {
      const fields = { ...fieldsOf(repair), reason: obstacle };
      this.#context.ports.logger.log('info', 'autopilot waits with a repair', fields);
    }
    this.#waitingFor = obstacle;
    return obstacle === undefined;
  }

  #change(repair: Repair, change: Omit<ConfChange, 'id'>, term: Term, message: string): void {
    this.#log.change(change, term, () => {
      this.#context.ports.logger.log('info', message, fieldsOf(repair));
    });
  }

  #end(repair: Repair, term: Term, level: LogLevel, message: string): void {
    this.#log.write({ ...this.#log.state, current: undefined }, term, () => {
      this.#context.ports.logger.log(level, message, fieldsOf(repair));
    });
  }
}

export function sharesUrl(a: readonly string[], b: readonly string[]): boolean {
  return a.some((url) => b.includes(url));
}

/** The fields of every log line about a repair. */
export function fieldsOf({ memberId, replacedId, peerUrls }: Repair): {
  readonly 'member-id': MemberId;
  readonly 'old-member-id'?: MemberId;
  readonly 'peer-urls': readonly string[];
} {
  return {
    'member-id': memberId,
    ...(replacedId !== undefined && { 'old-member-id': replacedId }),
    'peer-urls': peerUrls,
  };
}
