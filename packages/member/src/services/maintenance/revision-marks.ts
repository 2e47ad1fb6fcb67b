/**
 * Records when revisions were written. The leader periodically appends a mark to the Raft log: an entry with its
 * wall-clock time, which dates the writes before it. Applying a mark reads no clock, so all members record the same
 * times.
 */
import type { MvccStore } from '@kv/mvcc';
import type { Term } from '@kv/raft';
import type { Clock, Timer } from '../../ports/clock.js';
import type { Proposer } from '../../replication/proposer.js';
import { isReadyFor, revisionTimes, type FeatureSource } from '../../requests/features.js';
import { REVISION_MARK } from '../../requests/features/revision-times.js';

/** The revision of a store that has never been written to. */
const FIRST_REVISION = 1;

export interface RevisionMarksParts {
  readonly store: FeatureSource & Pick<MvccStore, 'revision'>;
  readonly proposer: Pick<Proposer, 'draft' | 'propose'>;
  readonly clock: Clock;
  /** Returns the current term if this member is the leader, and undefined otherwise. */
  readonly leaderTerm: () => Term | undefined;
  /** Returns whether all members have announced that they can apply revision marks. */
  readonly areKnown: () => boolean;
  /** The shortest time between two revision marks (timestamp entries in the log). 0 disables them. */
  readonly intervalMs: number;
}

export class RevisionMarks {
  readonly #parts: RevisionMarksParts;
  #timer: Timer | undefined;
  #proposed = false;
  #closed = false;

  constructor(parts: RevisionMarksParts) {
    this.#parts = parts;
  }

  start(): void {
    const { clock, intervalMs } = this.#parts;
    this.#timer?.cancel();
    if (intervalMs === 0 || this.#closed) return;
    this.#timer = clock.after(intervalMs, () => {
      this.#mark();
      this.start();
    });
  }

  /**
   * Called when a revision mark from any leader has been applied. Restarts the timer, so that the next mark is due one
   * interval later.
   */
  marked(): void {
    this.start();
  }

  close(): void {
    this.#closed = true;
    this.#timer?.cancel();
  }

  #mark(): void {
    const { store, leaderTerm, proposer, clock, areKnown } = this.#parts;
    const term = leaderTerm();
    if (term === undefined || this.#proposed || !isReadyFor(store, revisionTimes)) return;
    const marked = store.revisionTimes.revisionAt(Infinity);
    if (store.revision === (marked ?? FIRST_REVISION)) return;
    // The data format alone does not prove that all members can apply marks: adding users also raises it, and etcd
    // members support users but not marks. So check the members before the first mark.
    if (marked === undefined && !areKnown()) return;
    this.#proposed = true;
    const ended = (): void => {
      this.#proposed = false;
    };
    const timeMs = Math.max(0, Math.floor(clock.wallMs()));
    // Propose only in the current term. In a later term, the timestamp entry could land in the log behind writes that
    // were made after that time.
    proposer.propose(
      proposer.draft(REVISION_MARK.field, REVISION_MARK.encode(timeMs)),
      { applied: ended, failed: ended },
      term,
    );
  }
}
