/**
 * Compares the follower's hash with the source's. etcd remembers the hash that each compaction computed, and returns it at no cost. For any
 * other hash a member scans its store, and applies no write meanwhile, so those are rare and go to a member that does not lead.
 */
import { errorOf, textOf, type TaskDeadline } from '@kv/base';
import type { MvccStore } from '@kv/mvcc';
import { maintenanceService, type HashKVResponse } from '@kv/proto';
import type { Comparison } from '../context/follower-link.js';
import { FOLLOW_BUMP_KEY, FOLLOW_TABLE, type Difference } from '../requests/features/following.js';
import {
  change,
  checkDeadline,
  CHECK_OVERDUE_MS,
  recordOf,
  wallMsOf,
  type FollowerParts,
} from './parts.js';
import { wireKeyIn, type SourceEndpoint } from './ports.js';
import { hasCompacted } from './resumption.js';
import { shortHistoryOf } from './short-history.js';

const HASH_TIMEOUT_MS: number = 5 * 60_000;
/** A compaction's hash exists only when its records are removed. It is asked for this many checks after the compaction was noticed. */
const SETTLE_CHECKS = 6;
/** The first scan waits this many checks, because a source that compacts regularly needs none. */
const FIRST_SCAN_CHECKS = 60;
/** etcd remembers the hashes of this many compactions. */
const COMPACTIONS_MAX = 10;

interface Compaction {
  readonly revision: number;
  readonly noticedAt: number;
  /** False for one that happened before this process looked. The member may have restarted since, and forgotten its hash. */
  readonly isRecent: boolean;
}

interface Opinion {
  readonly endpoint: SourceEndpoint;
  readonly theirs: number;
  readonly ours: number;
  readonly compactRevision: number;
}

/** The follower has compacted records that the source's hash covers. */
class NotComparable extends Error {
  constructor(parts: FollowerParts) {
    const short = shortHistoryOf(parts);
    super(
      short === undefined
        ? 'the source has older history than the follower. Try again after the next compaction of the source'
        : `${short.problem}, and the source has older history. To compare after the source's next compaction, ${short.remedy}`,
    );
  }
}

export class HashChecks {
  readonly #parts: FollowerParts;
  readonly #found: (difference: Difference, suspect: SourceEndpoint) => Promise<void>;
  /** A failed scan is repeated only after the interval. The checks in between have nothing to do, so their success says nothing. */
  readonly #deadline: TaskDeadline;
  #compactions: Compaction[] = [];
  /** The lowest revision that the source could still read at the last check. */
  #floor = 1;
  #checks = 0;
  /** When the hash of the last compaction turned out not to be cached. */
  #missedMs = -Infinity;

  constructor(
    parts: FollowerParts,
    found: (difference: Difference, suspect: SourceEndpoint) => Promise<void>,
  ) {
    this.#parts = parts;
    this.#found = found;
    this.#deadline = checkDeadline(parts);
  }

  /** Called at each check. It compares at most one hash. */
  async check(watched: SourceEndpoint): Promise<void> {
    const { settings, context, clock } = this.#parts;
    const { store } = context.state;
    await this.#noticeCompaction(watched);
    this.#checks++;
    const { hashMs, scanMs } = recordOf(this.#parts);
    const mayScanAfter = (passedMs: number): boolean =>
      settings.hashIntervalMs > 0 && passedMs >= settings.hashIntervalMs;
    this.#compactions = this.#compactions
      .filter(({ revision }) => revision > store.compactRevision)
      .slice(-COMPACTIONS_MAX);
    const [oldest, later] = this.#compactions;
    // For a compaction that is no longer the last, a member without the hash refuses instead of scanning.
    const isDue =
      oldest !== undefined &&
      oldest.revision <= store.revision &&
      this.#checks - oldest.noticedAt >= SETTLE_CHECKS &&
      (later !== undefined ||
        (oldest.isRecent && mayScanAfter(clock.monotonicMs() - this.#missedMs)));
    try {
      if (isDue) {
        this.#compactions.shift();
        await this.#compare(oldest.revision, true);
      } else if (
        this.#checks >= FIRST_SCAN_CHECKS &&
        mayScanAfter(wallMsOf(this.#parts) - Math.max(hashMs, scanMs))
      ) {
        this.#deadline.expectWithin(settings.hashIntervalMs + CHECK_OVERDUE_MS);
        await this.scan(store.revision);
      }
    } catch (error) {
      if (!(error instanceof NotComparable) && wireKeyIn(error) !== 'compacted') {
        this.#deadline.failed();
        throw error;
      }
      this.#deadline.clear();
    }
  }

  /** Compares the hashes at a revision that the follower has applied. A member of the source scans its store for that. */
  scan(revision: number): Promise<Comparison> {
    return this.#compare(revision, false);
  }

  /** No request returns the compact revision. A few reads that touch only the index find it by bisection. */
  async #noticeCompaction(endpoint: SourceEndpoint): Promise<void> {
    if (!(await hasCompacted(endpoint, this.#floor))) return;
    let gone = this.#floor;
    let kept = await this.#parts.members.revisionAt(endpoint);
    while (kept - gone > 1) {
      const middle = Math.floor((gone + kept) / 2);
      if (await hasCompacted(endpoint, middle)) gone = middle;
      else kept = middle;
    }
    this.#floor = kept;
    this.#compactions.push({ revision: kept, noticedAt: this.#checks, isRecent: this.#checks > 0 });
  }

  async #compare(revision: number, isCompaction: boolean): Promise<Comparison> {
    const parts = this.#parts;
    const [endpoint, ...others] = await parts.members.survey();
    if (!isCompaction) {
      const { compactRevision } = parts.context.state.store;
      const isComparable =
        compactRevision <= 1 || (await hasCompacted(endpoint, compactRevision - 1));
      if (!isComparable) throw new NotComparable(this.#parts);
      // The time is saved first, so that neither a failure nor a crash leads to one scan after another.
      await change(parts, { set: { scanMs: wallMsOf(parts) } });
    }
    const missedBeforeMs = this.#missedMs;
    // A request that fails may have started a scan too.
    if (isCompaction && revision === this.#floor) this.#missedMs = parts.clock.monotonicMs();
    const first = await this.#ask(endpoint, revision, isCompaction);
    this.#deadline.clear();
    if (first.compactRevision < revision) this.#missedMs = missedBeforeMs;
    const difference =
      first.theirs === first.ours
        ? undefined
        : await this.#blame(first, others, revision, isCompaction);
    if (difference !== undefined) await this.#found(difference, endpoint);
    if (difference === undefined || difference.blame === 'source-member') {
      const { hashesCompared, hashRevision } = recordOf(parts);
      const set = {
        hashesCompared: hashesCompared + 1,
        hashRevision: Math.max(hashRevision, revision),
        hashMs: wallMsOf(parts),
      };
      await change(parts, { set });
      parts.logger.log('info', "the follower's hash equals the source's", {
        revision,
        'compact-revision': first.compactRevision,
        hash: first.ours,
      });
    }
    return { revision, hash: first.ours, ...(difference && { difference }) };
  }

  async #blame(
    { endpoint, theirs, ours }: Opinion,
    others: readonly SourceEndpoint[],
    revision: number,
    isCompaction: boolean,
  ): Promise<Difference> {
    const found = `at revision ${revision}, ${endpoint.url} has hash ${theirs} and the follower has ${ours}`;
    const verdict = (blame: Difference['blame'], reason: string): Difference => ({
      timeMs: wallMsOf(this.#parts),
      revision,
      blame,
      text: `${found}. ${reason}`,
    });
    const failures: unknown[] = [];
    for (const other of others) {
      const second = await this.#ask(other, revision, isCompaction).catch((error: unknown) => {
        failures.push(error);
      });
      if (second === undefined) continue;
      return second.theirs === second.ours
        ? verdict(
            'source-member',
            `${other.url} agrees with the follower, so the store of ${endpoint.url} differs`,
          )
        : verdict('follower', `${other.url} disagrees with the follower too`);
    }
    // A member that responds can decide at a later revision, which is better than to stop for good.
    if (failures.some((error) => error instanceof NotComparable)) {
      this.#parts.logger.log('warn', 'no second member can check a difference yet', {
        difference: found,
      });
      throw new NotComparable(this.#parts);
    }
    return verdict('undecided', 'No second member of the source could be asked');
  }

  async #fetch(
    endpoint: SourceEndpoint,
    revision: number,
    isCompaction: boolean,
  ): Promise<HashKVResponse> {
    const { members, context } = this.#parts;
    const hashAt = async (at: number): Promise<HashKVResponse> => {
      const request = { revision: BigInt(at) };
      const response = await endpoint.call(maintenanceService.hashKV, request, HASH_TIMEOUT_MS);
      members.checkHeader(endpoint, response.header);
      return response;
    };
    await members.revisionAt(endpoint);
    const response = await hashAt(revision);
    const isCovered = Number(response.compactRevision) >= context.state.store.compactRevision;
    if (isCompaction || isCovered || response.header?.revision !== BigInt(revision))
      return response;
    // A member that has compacted at its newest revision returns that compaction's hash, which covers the history before it. Without
    // clients, no later revision will ever come. Revision 0 bypasses the cache, and hashes the newest revision.
    const scanned = await hashAt(0);
    // etcd 3.5 reports the hashed revision only in the header.
    const hashed = scanned.hashRevision || scanned.header?.revision;
    return hashed === BigInt(revision) ? scanned : response;
  }

  async #ask(endpoint: SourceEndpoint, revision: number, isCompaction: boolean): Promise<Opinion> {
    const response = await this.#fetch(endpoint, revision, isCompaction);
    const compactRevision = Number(response.compactRevision);
    const theirs = response.hash;
    const bump = this.#parts.context.state.store.table(FOLLOW_TABLE).get(FOLLOW_BUMP_KEY);
    const variants = [
      // etcd hashes the empty record of a bump. A member of ours does not if its takeover dropped that record.
      ...(bump ? [{ isOfCompaction: true, bumpedAt: Number(textOf(bump)) }] : []),
      // The response does not say whether a compaction or a scan computed the hash. The two differ if no key exists at the revision.
      { isOfCompaction: true },
      { isOfCompaction: false },
    ];
    let ours = 0;
    for (const variant of variants) {
      ours = await this.#hash({ revision, compactRevision, ...variant });
      if (ours === theirs) break;
    }
    return { endpoint, theirs, ours, compactRevision };
  }

  async #hash(hash: Parameters<MvccStore['hashKvLike']>[0]): Promise<number> {
    const { context, clock, signal } = this.#parts;
    const task = context.state.store.hashKvLike(hash);
    if (task === undefined) throw new NotComparable(this.#parts);
    try {
      for (;;) {
        const result = task.step();
        if (result !== undefined) return result.hash;
        await new Promise<void>((resolve) => {
          clock.soon(resolve);
        });
        signal.throwIfAborted();
      }
    } catch (error) {
      // The member must stop if it cannot read its own store.
      if (!signal.aborted) context.fail(errorOf(error));
      throw error;
    } finally {
      task.close();
    }
  }
}
