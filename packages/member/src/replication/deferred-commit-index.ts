/**
 * Holds back a leader's messages that tell nothing but how far is committed, while entries are about to follow: these tell that as
 * well, and cost no message and no answer of their own. Entries are about to follow while proposals wait for the log's sync, and for
 * {@link HOLD_MS} while they came that soon before: a lone writer sends its next request once it has the answer to the last.
 *
 * Not held beyond the sync is what a follower has callers waiting for: it has forwarded a proposal, or asks how far to read.
 */
import type { Message } from '@kv/raft';
import type { Clock, Timer } from '../ports/clock.js';
import type { MemberId } from '../ports/ids.js';

type Append = Extract<Message, { readonly type: 'MsgApp' }>;

/** Watchers and readers of followers see the last of several writes later by this. */
export const HOLD_MS = 1;

const NONE: readonly Message[] = [];

export class DeferredCommitIndex {
  readonly #clock: Pick<Clock, 'monotonicMs' | 'after'>;
  readonly #wake: () => void;
  /** The newest for each member. */
  readonly #held = new Map<Append['to'], Append>();
  /** Whether anything is. A field, as the loop looks at it in every turn. */
  isHeld = false;
  /** Since when. */
  #heldMs = 0;
  /** When a message that tells nothing else was seen last. */
  #toldMs = -Infinity;
  /** After the last such message, entries came within {@link HOLD_MS}. */
  #isFollowedSoon = false;
  /** Followers with callers that wait for what is committed. */
  readonly #awaiting = new Set<Append['to']>();
  #timer: Timer | undefined;

  /** `wake`: `due` is to be asked again. */
  constructor(clock: Pick<Clock, 'monotonicMs' | 'after'>, wake: () => void) {
    this.#clock = clock;
    this.#wake = wake;
  }

  /**
   * What of `messages` is sent now, with what was held and is due. What is held for a member that is sent entries is dropped: they
   * tell more.
   */
  sift(messages: readonly Message[], entriesFollow: boolean): readonly Message[] {
    const sent: Message[] = [];
    const nowMs = this.#clock.monotonicMs();
    for (const message of messages) {
      if (message.type !== 'MsgApp') sent.push(message);
      else if (message.entries.length === 0) {
        if (!this.isHeld) this.#heldMs = nowMs;
        this.#toldMs = nowMs;
        this.#held.set(message.to, message);
        this.isHeld = true;
      } else {
        this.#isFollowedSoon = nowMs - this.#toldMs <= HOLD_MS;
        this.#held.delete(message.to);
        sent.push(message);
      }
    }
    this.isHeld = this.#held.size > 0;
    for (const message of this.due(entriesFollow)) sent.push(message);
    return sent;
  }

  /** Callers of this follower wait for what is committed now, or for what it has just proposed. */
  awaitedBy(member: MemberId): void {
    this.#awaiting.add(member);
  }

  /**
   * What is held no longer. `entriesFollow`: proposals wait for the sync under way, so all is, and this is asked again when that has
   * ended.
   */
  due(entriesFollow: boolean): readonly Message[] {
    if (!this.isHeld || entriesFollow) return NONE;
    if (this.#clock.monotonicMs() - this.#heldMs >= HOLD_MS) this.#isFollowedSoon = false;
    const due: Message[] = [];
    for (const [to, message] of this.#held) {
      if (this.#isFollowedSoon && !this.#awaiting.has(to)) continue;
      // All that was sent to it is committed: its callers have what they waited for.
      if (message.commit >= message.index) this.#awaiting.delete(to);
      this.#held.delete(to);
      due.push(message);
    }
    this.isHeld = this.#held.size > 0;
    if (this.isHeld) this.#startTimer();
    return due;
  }

  /** Wakes nobody any more. */
  close(): void {
    this.#timer?.cancel();
  }

  /** It runs on when entries were sent before its end, and finds nothing then: that costs less than to end it with each. */
  #startTimer(): void {
    this.#timer ??= this.#clock.after(HOLD_MS, () => {
      this.#timer = undefined;
      if (this.isHeld) this.#wake();
    });
  }
}
