/** Decides how much history a follower keeps, and whether it has room for more. The source's compactions play no part in that. */
import { errorOf, humanBytes, sleep, SteadyClock } from '@kv/base';
import { MvccError } from '@kv/mvcc';
import type { HistoryLimit } from '../requests/features/following.js';
import { RequestField } from '../requests/request-field.js';
import { encodeCompact } from '../requests/state-codec.js';
import { DEFAULT_QUOTA_BYTES } from '../state/quota.js';
import { findRoom, WORTHWHILE_PART_MIN } from '../tasks/compaction/room.js';
import { change, propose, recordOf, type FollowerParts } from './parts.js';
import { FollowError } from './ports.js';
import { shortHistoryOf } from './short-history.js';

const GIB = 1024 ** 3;
/** The default quota is at least this multiple of the data in the source's store, so the live keys always leave room for history. */
const SOURCE_SIZES = 4;
/** A default quota that has grown lets history fill at most this part of the disk space, because a snapshot needs as much again. */
const DISK_PART = 0.5;
/** A limit counts as raised when it has grown by this factor. The free space of a disk changes a little all the time. */
const RAISED_FACTOR = 1.1;
/** Without `--follow-history-bytes`, history is given up above this part of the quota. */
const QUOTA_PART = 0.7;
/** History is also given up above this part of the memory use at which a member refuses data. */
const MEMORY_PART = 0.9;
/** Memory does not follow the size of the history, so a compaction for memory removes this part of the revisions. */
const REMOVED_PART = 0.25;
/** Freed memory shows only after a garbage collection, so compactions for memory are this many checks apart. */
const MEMORY_CHECKS = 3;
/** A compaction examines every record below its revision, so old history is removed in this many steps per retention period. */
const STEPS_PER_PERIOD = 24;

/** The limit that is exceeded, and the revision at which to compact for it. */
type Cut = readonly [limit: HistoryLimit, revision: number];

export class Retention {
  /** Why the follower must not apply more, or undefined if it has room. */
  shortage: FollowError | undefined;
  readonly #parts: FollowerParts;
  readonly #clock: SteadyClock;
  #timeDueMs = 0;
  #memoryDueMs = 0;
  #surveyDueMs = 0;
  /** The last search for room, if it has found none. */
  #futile:
    | { readonly atMs: number; readonly revision: number; readonly excessBytes: number }
    | undefined;
  /** The limit of which this process has last warned. */
  #warnedOf: HistoryLimit['of'] | undefined;

  constructor(parts: FollowerParts) {
    this.#parts = parts;
    this.#clock = new SteadyClock(parts.clock);
  }

  /** `currentMs` is the last time at which the follower was current. History ages only up to it, so an outage of the source removes none. */
  async check(currentMs: number): Promise<void> {
    const { context, logger } = this.#parts;
    const { store } = context.state;
    await this.#growQuota();
    const { inUseBytes } = store.size();
    this.shortage = await this.#findShortage(inUseBytes);
    if (store.finishedCompactRevision < store.compactRevision) return;
    const oldest = Math.max(1, store.compactRevision);
    const [exceeded, forSpace = 0] =
      (await this.#cutForSize(inUseBytes)) ?? this.#cutForMemory() ?? [];
    if (exceeded === undefined) await this.#reviewCut();
    // The events of the newest revision must stay, because a new watch is compared with them.
    const revision = Math.min(
      Math.max(forSpace, this.#revisionForAge(currentMs)),
      store.revision - 1,
    );
    if (revision <= oldest) return;
    const reason = forSpace >= revision ? 'space' : 'age';
    logger.log('info', 'the follower compacts its history', { revision, reason });
    // The cause is saved first, so that no crash leaves a short history unexplained.
    if (exceeded && reason === 'space')
      await change(this.#parts, { set: { historyCut: exceeded } });
    // A follower that has stopped or was promoted meanwhile must keep its history.
    this.#parts.signal.throwIfAborted();
    await propose(this.#parts, RequestField.compact, encodeCompact(revision));
    this.#warn();
  }

  /** Without `--quota-backend-bytes`, the quota grows with the source's quota and size. It never shrinks, because that would remove history. */
  async #growQuota(): Promise<void> {
    const { context, members, settings, clock, logger } = this.#parts;
    const { config, quota, state } = context;
    if (config.quotaBackendBytes !== 0) return;
    const isTight = state.store.size().inUseBytes > QUOTA_PART * quota.limitBytes;
    if (isTight && clock.monotonicMs() >= this.#surveyDueMs) {
      this.#surveyDueMs = clock.monotonicMs() + settings.checkIntervalMs;
      // History must not be given up for a size that is outdated, or unknown after a start. The follower's loop reports an outage.
      await members.survey().catch(() => undefined);
    }
    const source = members.sizes();
    const quotaBytes = Math.max(
      source.quotaBytes,
      GIB * Math.ceil((SOURCE_SIZES * source.inUseBytes) / GIB),
    );
    if (quotaBytes <= quota.limitBytes) return;
    await change(this.#parts, { set: { quotaBytes } });
    logger.log('info', 'the follower has raised its quota to suit its source', {
      'quota-bytes': quotaBytes,
    });
  }

  #sizeLimit(): HistoryLimit {
    const { context, settings } = this.#parts;
    const { config, quota, ports, state } = context;
    const ofQuota: HistoryLimit = { of: 'quota', bytes: Math.floor(QUOTA_PART * quota.limitBytes) };
    let other: HistoryLimit = { of: 'flag', bytes: settings.historyBytes || Infinity };
    if (settings.historyBytes === 0 && config.quotaBackendBytes === 0) {
      const freeBytes = ports.fileSystem.freeBytes?.(config.dataDir) ?? Infinity;
      const share = DISK_PART * (state.store.size().bytes + freeBytes);
      // Another program that fills the disk for a moment must not cost a small follower its history.
      other = { of: 'disk', bytes: Math.floor(Math.max(share, QUOTA_PART * DEFAULT_QUOTA_BYTES)) };
    }
    return other.bytes < ofQuota.bytes ? other : ofQuota;
  }

  #memoryLimit(): HistoryLimit {
    const { memory, memoryPart } = this.#parts.context.quota;
    const bytes = memory === undefined ? 0 : (MEMORY_PART * memory.usedBytes) / memoryPart;
    return { of: 'memory', bytes: Math.round(bytes) };
  }

  async #cutForSize(usedBytes: number): Promise<Cut | undefined> {
    const { context, settings, clock, signal } = this.#parts;
    const { store } = context.state;
    const limit = this.#sizeLimit();
    const excessBytes = usedBytes - limit.bytes;
    if (excessBytes <= 0) return undefined;
    // A search visits the whole key index. A deletion frees much more than it writes, so time makes another one due too.
    const search = { atMs: clock.monotonicMs(), revision: store.revision, excessBytes };
    const last = this.#futile;
    const isDue =
      last === undefined ||
      excessBytes - last.excessBytes >= (WORTHWHILE_PART_MIN * limit.bytes) / 2 ||
      (search.revision > last.revision && search.atMs - last.atMs >= settings.checkIntervalMs);
    if (!isDue) return undefined;
    const quotaBytes = context.quota.limitBytes;
    const steps = findRoom(store, store.revision - 1, {
      usedBytes,
      markBytes: limit.bytes,
      limitBytes: limit.of === 'quota' ? quotaBytes : limit.bytes,
      resumeBytes: quotaBytes,
    });
    let step = steps.next();
    while (step.done !== true) {
      await sleep(clock, 0);
      signal.throwIfAborted();
      step = steps.next();
    }
    const { compactAt } = step.value;
    this.#futile = compactAt === undefined ? search : undefined;
    return compactAt === undefined ? undefined : [limit, compactAt];
  }

  #cutForMemory(): Cut | undefined {
    const { context, settings, clock } = this.#parts;
    if (context.quota.memoryPart <= MEMORY_PART || clock.monotonicMs() < this.#memoryDueMs)
      return undefined;
    this.#memoryDueMs = clock.monotonicMs() + MEMORY_CHECKS * settings.checkIntervalMs;
    const { revision, compactRevision } = context.state.store;
    const oldest = Math.max(1, compactRevision);
    return [this.#memoryLimit(), oldest + Math.ceil(REMOVED_PART * (revision - oldest))];
  }

  /** Forgets the last cut once its limit was raised, or the history has its full length again. */
  async #reviewCut(): Promise<void> {
    const cut = recordOf(this.#parts).historyCut;
    if (!cut) return;
    const limit = cut.of === 'memory' ? this.#memoryLimit() : this.#sizeLimit();
    if (limit.bytes > RAISED_FACTOR * cut.bytes || shortHistoryOf(this.#parts) === undefined) {
      await change(this.#parts, { set: { historyCut: null } });
      this.#warnedOf = undefined;
    } else this.#warn();
  }

  #warn(): void {
    const of = recordOf(this.#parts).historyCut?.of;
    const short = of === this.#warnedOf ? undefined : shortHistoryOf(this.#parts);
    if (short === undefined) return;
    this.#warnedOf = of;
    this.#parts.logger.log('warn', "the follower's history is shorter than --follow-history", {
      reason: short.problem,
      hint: short.hint,
    });
  }

  #revisionForAge(currentMs: number): number {
    const { context, settings, clock } = this.#parts;
    const { shownMs, steadyMs } = this.#clock.read();
    if (settings.historyMs === 0 || clock.monotonicMs() < this.#timeDueMs) return 0;
    this.#timeDueMs = clock.monotonicMs() + settings.historyMs / STEPS_PER_PERIOD;
    // A clock that has just jumped forward must not make all history look old.
    const nowMs = Math.min(shownMs, steadyMs, currentMs);
    return (
      context.state.store.revisionTimes.revisionAt(Math.floor(nowMs - settings.historyMs)) ?? 0
    );
  }

  async #findShortage(inUseBytes: number): Promise<FollowError | undefined> {
    const { quota, state } = this.#parts.context;
    const full = (text: string, hint: string): FollowError =>
      new FollowError('misconfigured', text, { hint });
    if (inUseBytes >= quota.limitBytes) {
      const text = `the store has reached its quota of ${humanBytes(quota.limitBytes)}`;
      return full(text, 'start the follower with a larger --quota-backend-bytes');
    }
    if (quota.fullMemory !== undefined) {
      return full('the follower has reached its memory limit', 'give it more memory');
    }
    try {
      // The store adds a reserve of its own, for the writes that are under way.
      await state.store.assertRoom(0);
      return undefined;
    } catch (error) {
      if (!(error instanceof MvccError) || error.code !== 'disk-full') throw errorOf(error);
      const hint =
        'free some space on that disk. The follower then continues by itself, or at its next start if a failed write has made it exit';
      return full('the disk of the data directory is full', hint);
    }
  }
}
