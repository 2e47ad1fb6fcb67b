/**
 * On the leader, periodically compares the hash of this member's store with those of the other members. A member that
 * differs gets the CORRUPT alarm, and the cluster then refuses writes until an operator intervenes. The check at
 * start-up is in `initial-check.ts`.
 */
import { errorOf, PeriodicTask, type Clock, type Logger } from '@kv/base';
import type { KeyValueHash } from '@kv/mvcc';
import { RequestField } from '../../../requests/entry-codec.js';
import { encodeAlarmActivation } from '../../../requests/state-codec.js';
import type { MemberId } from '../../../ports/ids.js';
import type { Proposer } from '../../../replication/proposer.js';
import type { PeerHashResult } from './peer-hash.js';
import { describeHash, type StoreHash, type StoreHasher } from './store-hash.js';
import { compactionVerdict, periodicSuspect, type Suspect } from './suspects.js';

export interface CorruptionCheckerParts {
  readonly self: MemberId;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly hasher: StoreHasher;
  /** Returns the hashes that the store computed during finished compactions, in ascending order of revision. */
  readonly compactionHashes: () => readonly KeyValueHash[];
  /** Asks every other member for its hash at a revision. Never rejects. */
  readonly askOthers: (revision: number) => Promise<readonly PeerHashResult[]>;
  readonly linearizableRead: () => Promise<void>;
  readonly proposer: Proposer;
  readonly isLeader: () => boolean;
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
    if (periodMs !== 0) this.#full.every(periodMs, () => this.#asLeader(() => this.#checkAll()));
    if (compactionPeriodMs === 0) return;
    this.#compactions.every(compactionPeriodMs, () =>
      this.#asLeader(() => this.#checkCompactions()),
    );
  }

  close(): void {
    this.#full.close();
    this.#compactions.close();
  }

  /**
   * Runs a check if this member is the leader and no other check is running. A failure is logged, and the next period
   * tries again.
   */
  #asLeader(check: () => Promise<void>): Promise<void> | undefined {
    const { isLeader, logger } = this.#parts;
    if (this.#full.isBusy || this.#compactions.isBusy || !isLeader()) return undefined;
    return check().catch((error: unknown) => {
      if (this.#full.isClosed) return;
      logger.log('warn', 'failed to check hash KV', { error: errorOf(error).message });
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
    for (const own of unchecked.toReversed()) {
      const peers = await askOthers(own.hashRevision);
      if (peers.length === 0) continue;
      checked += 1;
      const verdict = compactionVerdict(self, own, peers);
      if (verdict.type === 'undecided') continue;
      if (verdict.type === 'agreed') this.#checkedRevision = own.hashRevision;
      else for (const suspect of verdict.suspects) this.#alarm(suspect, own);
      break;
    }
    logger.log('info', 'finished compaction hash check', { 'number-of-hashes-checked': checked });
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
