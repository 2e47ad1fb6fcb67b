/**
 * Delays the leader's empty MsgApp messages, which only announce a new commit index, when more entries are about to be
 * sent. The MsgApp with those entries carries the commit index too, which saves a message and its response. Delaying is
 * safe, because Raft tolerates any delay or loss of messages.
 *
 * Entries are expected in two cases. First, proposals are waiting for the current WAL sync. Second, the previous commit
 * announcement was followed by entries within {@link HOLD_MS}, which is typical of a single client that sends each
 * write as soon as it has the last response.
 *
 * The second case does not apply to a follower that has forwarded a proposal or requested a read index, because its
 * clients are waiting for the commit index.
 */
import type { Clock, Timer } from '@kv/base';
import type { Message } from '@kv/raft';
import type { MemberId } from '../ports/ids.js';

type Append = Extract<Message, { readonly type: 'MsgApp' }>;

/**
 * How long a commit announcement is delayed in the expectation of another write. Watchers and serializable reads on
 * followers see the last write of a series this much later.
 */
export const HOLD_MS = 1;

const NONE: readonly Message[] = [];

export class DeferredCommitIndex {
  readonly #clock: Pick<Clock, 'monotonicMs' | 'after'>;
  readonly #wake: () => void;
  /** The newest delayed empty MsgApp for each follower. */
  readonly #held = new Map<Append['to'], Append>();
  /**
   * Whether any message is being delayed. This is cached in a field because the Raft loop checks it in every iteration.
   */
  isHeld = false;
  /** The monotonic time at which the current delay began. */
  #heldMs = 0;
  /** The monotonic time at which Raft last produced an empty MsgApp. */
  #announcedMs = -Infinity;
  /**
   * Whether the last MsgApp with entries came within {@link HOLD_MS} after an empty one. If so, the next entries are
   * expected just as soon.
   */
  #isFollowedSoon = false;
  /** The followers whose clients are waiting for the commit index to advance. */
  readonly #awaiting = new Set<Append['to']>();
  #timer: Timer | undefined;

  /** `wake` is called when a delay has expired. The Raft loop must then call `due` again. */
  constructor(clock: Pick<Clock, 'monotonicMs' | 'after'>, wake: () => void) {
    this.#clock = clock;
    this.#wake = wake;
  }

  /**
   * Returns the messages to send now: all except the empty MsgApps that are delayed, plus earlier ones whose delay has
   * ended. A delayed message is dropped when its follower is sent entries, because their MsgApp carries a commit index
   * that is at least as new.
   */
  filter(messages: readonly Message[], entriesFollow: boolean): readonly Message[] {
    const sent: Message[] = [];
    const nowMs = this.#clock.monotonicMs();
    for (const message of messages) {
      if (message.type !== 'MsgApp') sent.push(message);
      else if (message.entries.length === 0) {
        if (!this.isHeld) this.#heldMs = nowMs;
        this.#announcedMs = nowMs;
        this.#held.set(message.to, message);
        this.isHeld = true;
      } else {
        this.#isFollowedSoon = nowMs - this.#announcedMs <= HOLD_MS;
        this.#held.delete(message.to);
        sent.push(message);
      }
    }
    this.isHeld = this.#held.size > 0;
    for (const message of this.due(entriesFollow)) sent.push(message);
    return sent;
  }

  /**
   * Records that this follower has forwarded a proposal or requested a read index, so its clients are waiting for the
   * commit index.
   */
  awaitedBy(member: MemberId): void {
    this.#awaiting.add(member);
  }

  /**
   * Removes and returns the delayed messages that must be sent now. `entriesFollow` means that proposals are waiting
   * for the current WAL sync. All messages then stay delayed, and the Raft loop calls this again after the sync.
   */
  due(entriesFollow: boolean): readonly Message[] {
    if (!this.isHeld || entriesFollow) return NONE;
    if (this.#clock.monotonicMs() - this.#heldMs >= HOLD_MS) this.#isFollowedSoon = false;
    const due: Message[] = [];
    for (const [to, message] of this.#held) {
      if (this.#isFollowedSoon && !this.#awaiting.has(to)) continue;
      // All entries that were sent to this follower are committed, so its clients have nothing more to wait for.
      if (message.commit >= message.index) this.#awaiting.delete(to);
      this.#held.delete(to);
      due.push(message);
    }
    this.isHeld = this.#held.size > 0;
    if (this.isHeld) this.#startTimer();
    return due;
  }

  /** Cancels the timer, so that `wake` is not called any more. */
  close(): void {
    this.#timer?.cancel();
  }

  /**
   * Starts the timer that ends the delay. The timer is not cancelled when entries are sent first: letting it fire with
   * nothing to do is cheaper than cancelling it on every write.
   */
  #startTimer(): void {
    this.#timer ??= this.#clock.after(HOLD_MS, () => {
      this.#timer = undefined;
      if (this.isHeld) this.#wake();
    });
  }
}
