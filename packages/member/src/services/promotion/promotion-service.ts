/** Connects the steps of a promotion to the follower, and turns their results into responses. */
import { errorOf, sleep } from '@kv/base';
import type { MvccStore, Revision } from '@kv/mvcc';
import {
  PromotionResponse,
  PromotionResponse_Phase as Phase,
  type PromotionRequest,
} from '@kv/proto/promotion';
import { RpcCode, RpcError, type UnaryCall } from '@kv/rpc';
import type { MemberContext } from '../../context/context.js';
import type { FollowDriver } from '../../context/follower-link.js';
import type { FollowRecord } from '../../requests/features/following.js';
import { promotionChecks } from './checks.js';
import { Promotion, PromotionRefusal } from './promotion.js';
import type { Progress, PromotionPorts, PromotionRecord, StepRequest } from './promotion.js';

/** Revisions are kept in doubles, so a bump must leave room below 2^53. */
const BUMP_MAX = 10n ** 12n;
/** A source without a quorum does not respond, and the probes must go on. A later response still counts. */
const USERS_WAIT_MS = 1000;

const PHASES: Readonly<Record<Progress['phase'], Phase>> = {
  clientsWrite: Phase.CLIENTS_WRITE,
  sourceUnread: Phase.SOURCE_UNREAD,
  snapshotDue: Phase.SNAPSHOT_DUE,
  sourceAnswers: Phase.SOURCE_ANSWERS,
  settling: Phase.SETTLING,
  promoted: Phase.PROMOTED,
};

export class PromotionService {
  readonly #context: MemberContext;
  #promotion: Promotion | undefined;

  constructor(context: MemberContext) {
    this.#context = context;
  }

  /** Never rejects. */
  async advance(call: UnaryCall, { bumpRevision, continues }: PromotionRequest): Promise<void> {
    if (bumpRevision < 0n || bumpRevision > BUMP_MAX) {
      call.fail(new RpcError(RpcCode.invalidArgument, `the bump must be from 0 to ${BUMP_MAX}`));
      return;
    }
    try {
      const progress = await this.#advance({
        bump: Number(bumpRevision),
        continues,
        isAbandoned: () => call.cancelled,
      });
      const preparedMs = this.#context.state.following.record?.prepared?.timeMs ?? 0;
      call.reply(PromotionResponse.encode(responseOf(progress, preparedMs)).finish());
    } catch (error) {
      const { message } = errorOf(error);
      call.fail(
        error instanceof PromotionRefusal
          ? new RpcError(RpcCode.failedPrecondition, message)
          : new RpcError(RpcCode.aborted, `a step of the promotion has failed: ${message}`),
      );
    }
  }

  async #advance(request: StepRequest): Promise<Progress> {
    const { state, follower } = this.#context;
    const record = recordIn(state.following.record);
    if (record?.type === 'promoted') return { phase: 'promoted', record };
    if (!state.following.isOn || follower.driver === undefined) {
      throw new PromotionRefusal('this member is not a follower');
    }
    this.#promotion ??= new Promotion(portsOf(this.#context, follower.driver));
    return this.#promotion.advance(request);
  }
}

function responseOf(progress: Progress, preparedMs: number): PromotionResponse {
  const phase = PHASES[progress.phase];
  if (progress.phase === 'sourceAnswers') {
    const { answering, revision } = progress;
    return PromotionResponse.create({
      phase,
      answering: [...answering],
      revision: BigInt(revision),
    });
  }
  if (progress.phase !== 'promoted') return PromotionResponse.create({ phase });
  const { revision, bump, timeMs } = progress.record;
  return PromotionResponse.create({
    phase,
    revision: BigInt(revision),
    bumpRevision: BigInt(bump),
    timeMs: BigInt(Math.round(timeMs)),
    preparedMs: BigInt(bump === 0 ? Math.round(preparedMs) : 0),
  });
}

function recordIn(record: FollowRecord | undefined): PromotionRecord | undefined {
  if (record?.promotedMs !== undefined) {
    const { promotedMs, promotedRevision = 0, promotedBump = 0 } = record;
    return { type: 'promoted', revision: promotedRevision, bump: promotedBump, timeMs: promotedMs };
  }
  if (record?.prepared === undefined) return undefined;
  const { revision, timeMs } = record.prepared;
  return { type: 'prepared', revision, bump: 0, timeMs };
}

function portsOf(context: MemberContext, driver: FollowDriver): PromotionPorts {
  const { state, ports } = context;
  const { store, following } = state;
  // After a restart without the source, the follower knows the members only from the preparation.
  const memberUrls = (): readonly string[] => {
    const seen = driver.status().sourceMembers?.flatMap(({ clientUrls }) => clientUrls) ?? [];
    return [...new Set([...seen, ...(following.record?.prepared?.urls ?? [])])];
  };
  return {
    wallMs: () => ports.clock.wallMs(),
    sleep: (ms) => sleep(ports.clock, ms),
    revision: () => store.revision,
    record: () => recordIn(following.record),
    commit: ({ type, revision, bump, timeMs }, isAbandoned) =>
      type === 'promoted'
        ? driver.promote(bump > 0 ? { set: { promotedBump: bump } } : {}, isAbandoned)
        : driver.note({ prepared: { revision, timeMs, urls: memberUrls() } }),
    hasClientWritesAfter: (revision) => hasClientWritesAfter(store, revision as Revision),
    stopReason: () => following.record?.stop,
    catchUp: () => driver.catchUp(),
    refresh: () => driver.takeLastSnapshot(),
    checkUsers: async () => {
      await Promise.race([
        driver.checkUsers?.().catch(() => undefined),
        sleep(ports.clock, USERS_WAIT_MS),
      ]);
    },
    areUsersStale: () => driver.areUsersStale === true,
    check: (bump) => promotionChecks(context, bump),
    compare: async () => {
      const { revision, difference } = await driver.compareNow();
      // With that blame, a second member has confirmed the follower's hash.
      const isEqual = difference === undefined || difference.blame === 'source-member';
      return { revision, isEqual };
    },
    probe: async () => {
      const answering = await driver.answering(memberUrls());
      const { watchedEndpoint = '' } = driver.status();
      if (answering.length > 0 || watchedEndpoint === '') return answering;
      // A probe opens a new and direct connection. That can fail while the follower still reaches the source, as through a proxy.
      return driver.catchUp().then(
        () => [watchedEndpoint],
        () => [],
      );
    },
  };
}

/** A source whose clients have stopped still deletes the keys of leases that expire. A history that was compacted may hold anything. */
function hasClientWritesAfter(store: MvccStore, revision: Revision): boolean {
  if (revision >= store.revision) return false;
  const from = (revision + 1) as Revision;
  const cursor = store.history({ range: { type: 'all' }, from, inParts: true });
  for (;;) {
    const batch = cursor.next();
    if (!('events' in batch)) return true;
    for (const { type, kv } of batch.events) {
      if (type === 'put') return true;
      const before = store.read((kv.modRevision - 1) as Revision);
      if (before.type !== 'view' || (before.get(kv.key)?.lease ?? 0n) === 0n) return true;
    }
    if (batch.done) return false;
  }
}
