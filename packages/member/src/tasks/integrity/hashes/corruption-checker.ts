/**
 * On the leader, periodically compares the hash of this member's store with those of the other members. A member that
 * differs gets the CORRUPT alarm, and the cluster then refuses writes until an operator intervenes. The check at
 * start-up is in `initial-check.ts`.
 */
import {
  errorOf,
  PeriodicTask,
  TaskDeadline,
  type Clock,
  type Logger,
  type Metrics,
} from '@kv/base';
import type { KeyValueHash } from '@kv/mvcc';
import type { Term } from '@kv/raft';
import { RequestField } from '../../../requests/entry-codec.js';
import { encodeAlarmActivation } from '../../../requests/state-codec.js';
import type { MemberId } from '../../../ports/ids.js';
import type { Proposer } from '../../../replication/proposer.js';
import { HASH_REFUSALS, type PeerHashResult } from './peer-hash.js';
import { describeHash, type StoreHash, type StoreHasher } from './store-hash.js';
import { compactionVerdict, periodicSuspect, type Suspect } from './suspects.js';

/** A check is overdue when three in a row have failed. This is the time for the third one itself. */
const CHECK_MS_MAX = 10 * 60_000;

export interface CorruptionCheckerParts {
  readonly self: MemberId;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly hasher: StoreHasher;
  /** Returns the hashes that the store computed during finished compactions, in ascending order of revision. */
  readonly compactionHashes: () => readonly KeyValueHash[];
  /** Asks every other member for its hash at a revision. Never rejects. */
  readonly askOthers: (revision: number) => Promise<readonly PeerHashResult[]>;
  readonly linearizableRead: () => Promise<void>;
  readonly proposer: Proposer;
  /** Returns the current term if this member is the leader, and undefined otherwise. */
  readonly leaderTerm: () => Term | undefined;
  /** The interval between comparisons of the whole store's hash. 0 disables them. */
  readonly periodMs: number;
  /** The interval between comparisons of the hashes computed during compactions. 0 disables them. */
  readonly compactionPeriodMs: number;
}

export class CorruptionChecker {
  readonly #parts: CorruptionCheckerParts;
  readonly #full: PeriodicTask;
  readonly #compactions: PeriodicTask;
  /**
   * The revision of the newest compaction on whose hash all members agreed. Older compactions are not checked again.
   */
  #checkedRevision = 0;

  constructor(parts: CorruptionCheckerParts) {
    this.#parts = parts;
    this.#full = new PeriodicTask(parts.clock);
    this.#compactions = new PeriodicTask(parts.clock);
  }

  start(): void {
    const { periodMs, compactionPeriodMs } = this.#parts;
    this.#schedule(this.#full, periodMs, () => this.#checkAll());
    this.#schedule(this.#compactions, compactionPeriodMs, () => this.#checkCompactions());
  }

  close(): void {
    this.#full.close();
    this.#compactions.close();
  }

  /**
   * Runs a check in each period in which this member is the leader. The two checks do not wait for each other: if one period is a multiple
   * of the other, the same check would always be skipped.
   */
  #schedule(task: PeriodicTask, periodMs: number, check: () => Promise<void>): void {
    if (periodMs === 0) return;
    const { leaderTerm, logger } = this.#parts;
    const deadline = new TaskDeadline('hash-check', this.#parts, leaderTerm);
    task.every(periodMs, async () => {
      if (leaderTerm() === undefined) return;
      deadline.expectWithin(2 * periodMs + CHECK_MS_MAX);
      try {
        await check();
        deadline.clear();
      } catch (error) {
        if (task.isClosed) return;
        deadline.failed();
        logger.log('warn', 'failed to check hash KV', { error: errorOf(error).message });
      }
    });
  }

  async #checkAll(): Promise<void> {
    const { self, logger, hasher, askOthers, linearizableRead } = this.#parts;
    const before = await hasher.hashAt(0);
    if (typeof before === 'string') return;
    const peers = await askOthers(before.hashRevision);
    await linearizableRead();
    const after = await hasher.hashAt(0);
    if (typeof after === 'string') return;
    const suspect = periodicSuspect(self, before, after, peers);
    if (suspect !== undefined) this.#alarm(suspect, before);
    logger.log('info', 'finished peer corruption check', {
      'number-of-peers-checked': peers.filter(({ type }) => type === 'hash').length,
    });
    requireHash(peers);
  }

  /**
   * Compares the hashes of unchecked compactions, newest first, until one shows that all members agree or that some
   * differ.
   */
  async #checkCompactions(): Promise<void> {
    const { self, logger, compactionHashes, askOthers } = this.#parts;
    const unchecked = compactionHashes().filter(
      ({ hashRevision }) => hashRevision > this.#checkedRevision,
    );
    let checked = 0;
    const results: PeerHashResult[] = [];
    for (const own of unchecked.toReversed()) {
      const peers = await askOthers(own.hashRevision);
      if (peers.length === 0) continue;
      checked += 1;
      results.push(...peers);
      const verdict = compactionVerdict(self, own, peers);
      if (verdict.type === 'undecided') continue;
      if (verdict.type === 'agreed') this.#checkedRevision = own.hashRevision;
      else for (const suspect of verdict.suspects) this.#alarm(suspect, own);
      break;
    }
    logger.log('info', 'finished compaction hash check', { 'number-of-hashes-checked': checked });
    // A member that has restarted has forgotten these hashes, which is no failure.
    requireHash(
      results.filter((each) => each.type === 'hash' || each.reason !== HASH_REFUSALS.compacted),
    );
  }

  #alarm({ id, reason }: Suspect, own: Omit<StoreHash, 'revision'>): void {
    const { logger, proposer } = this.#parts;
    logger.log('error', reason, { ...describeHash(own), 'suspect-member-id': id });
    const again = (): void => undefined;
    proposer.propose(
      proposer.draft(RequestField.alarm, encodeAlarmActivation(id, 'corrupt')),
      // A failed proposal needs no retry: the next check finds the same mismatch and proposes the alarm again.
      { applied: again, failed: again },
    );
  }
}

/** Throws if members were asked and none returned a hash, because such a check has compared nothing. */
function requireHash(results: readonly PeerHashResult[]): void {
  const [first] = results;
  if (first?.type !== 'none' || results.some(({ type }) => type === 'hash')) return;
  throw new Error(`no other member returned its hash: ${first.reason}`);
}
