/**
 * Progress notifications on a stream that carries many watches. The server sends one for the whole stream, and only if
 * every watch on it has started and caught up. Otherwise it ignores the request, so the client repeats it until each
 * watch that asked has been notified.
 */
import type { WatchResponse } from '@kv/proto/watch';
import type { Clock, Timer } from '../calls/clock.js';
import type { Lane } from './lane.js';

/** The delay before a request is repeated doubles from the first value to the last. */
const ASK_AGAIN_FIRST_MS = 100;
const ASK_AGAIN_LAST_MS = 1_000;

export class SharedProgress {
  readonly #clock: Clock;
  readonly #ask: () => void;
  readonly #wanting = new Set<Lane>();
  /** The send times of the requests that may still get a response. */
  #askedAtMs: number[] = [];
  #timer: Timer | undefined;
  #pauseMs = ASK_AGAIN_FIRST_MS;

  /** `ask` sends a request. */
  constructor(clock: Clock, ask: () => void) {
    this.#clock = clock;
    this.#ask = ask;
  }

  want(lane: Lane): void {
    this.#wanting.add(lane);
    this.#pauseMs = ASK_AGAIN_FIRST_MS;
    this.#askNow();
  }

  forget(lane: Lane): void {
    this.#wanting.delete(lane);
    if (this.#wanting.size === 0) this.stop();
  }

  stop(): void {
    this.#wanting.clear();
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #askNow(): void {
    const nowMs = this.#clock.monotonicMs();
    // The server has ignored the older requests.
    this.#askedAtMs = this.#askedAtMs.filter((atMs) => nowMs - atMs < 2 * ASK_AGAIN_LAST_MS);
    this.#askedAtMs.push(nowMs);
    this.#ask();
    this.#timer ??= this.#clock.after(this.#pauseMs, () => {
      this.#timer = undefined;
      this.#pauseMs = Math.min(ASK_AGAIN_LAST_MS, 2 * this.#pauseMs);
      if (this.#wanting.size > 0) this.#askNow();
    });
  }

  /** Handles a progress notification, which means that the stream has received all events up to its revision. */
  answered(answer: WatchResponse): void {
    const revision = answer.header?.revision ?? 0n;
    const askedAtMs = this.#askedAtMs.shift() ?? -Infinity;
    for (const lane of this.#wanting) {
      const { made, askedFrom } = lane;
      if (made === undefined) continue;
      // The notification may be older than the watch, because etcd can send the creation response ahead of it. It then
      // says nothing about the history that this watch still has to receive.
      const isOwed = askedFrom > 0n && askedFrom <= made.revision;
      if (isOwed && revision <= made.revision && askedAtMs < made.atMs) continue;
      this.#wanting.delete(lane);
      lane.push(answer);
    }
    if (this.#wanting.size === 0) this.stop();
  }
}
