/**
 * Progress on a stream that carries many watches. The server answers for the whole stream, and only while each watch on it has everything and has begun:
 * otherwise it says nothing, so we ask until those who want to know have been told.
 */
import type { WatchResponse } from '@kv/proto/watch';
import type { Clock, Timer } from '../calls/clock.js';
import type { Lane } from './lane.js';

/** Before asking again; doubling from the first to the last, milliseconds. */
const ASK_AGAIN_FIRST_MS = 100;
const ASK_AGAIN_LAST_MS = 1_000;

export class SharedProgress {
  readonly #clock: Clock;
  readonly #ask: () => void;
  readonly #wanting = new Set<Lane>();
  /** When each request was sent for which an answer may still come. */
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
    // The server was silent to older ones.
    this.#askedAtMs = this.#askedAtMs.filter((atMs) => nowMs - atMs < 2 * ASK_AGAIN_LAST_MS);
    this.#askedAtMs.push(nowMs);
    this.#ask();
    this.#timer ??= this.#clock.after(this.#pauseMs, () => {
      this.#timer = undefined;
      this.#pauseMs = Math.min(ASK_AGAIN_LAST_MS, 2 * this.#pauseMs);
      if (this.#wanting.size > 0) this.#askNow();
    });
  }

  /** The server has told this stream everything up to the revision of the answer. */
  answered(answer: WatchResponse): void {
    const revision = answer.header?.revision ?? 0n;
    const askedAtMs = this.#askedAtMs.shift() ?? -Infinity;
    for (const lane of this.#wanting) {
      const { made, askedFrom } = lane;
      if (made === undefined) continue;
      // The answer may be older than the watch: etcd may let the one to the creation overtake it. Then it says nothing of the watch's history.
      const isOwed = askedFrom > 0n && askedFrom <= made.revision;
      if (isOwed && revision <= made.revision && askedAtMs < made.atMs) continue;
      this.#wanting.delete(lane);
      lane.push(answer);
    }
    if (this.#wanting.size === 0) this.stop();
  }
}
