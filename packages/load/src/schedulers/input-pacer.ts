/**
 * Bounds the time that one event-loop iteration spends on the input of connections. Node reads up to 2 MiB from every ready socket before
 * it runs anything else, and that can be 50,000 requests. With a few such connections, timers and peers would wait for seconds.
 *
 * Once the input of an iteration has used its time slice, connections that have sent much wait, and take turns in the next iterations.
 * Connections that send little wait only for a burst of new connections, which lasts a few milliseconds: hundreds of them
 * could otherwise make each iteration so long that the burst is never accepted.
 */
import { acceptBursts } from '../iteration/accept-bursts.js';
import { INPUT_SLICE_MS, NextSlice } from '../iteration/slices.js';

/** A connection sends little while it stays within this burst and this rate. */
const BURST_BYTES: number = 8 * 1024;
const BYTES_PER_MS = 64;

/** The input of one connection. */
export class PacedInput {
  readonly #pacer: InputPacer;
  readonly #take: (chunk: Buffer, nowMs: number) => void;
  #waiting: Buffer | undefined;
  #allowedBytes = BURST_BYTES;
  #allowedAtMs = 0;

  constructor(pacer: InputPacer, take: (chunk: Buffer, nowMs: number) => void) {
    this.#pacer = pacer;
    this.#take = take;
  }

  /** While this is above 0, the owner does not read from the socket. */
  get waitingBytes(): number {
    return this.#waiting?.length ?? 0;
  }

  /** Passes the chunk on, now or in its turn. */
  offer(chunk: Buffer): void {
    const nowMs = this.#pacer.now();
    if (this.#waiting !== undefined) this.#waiting = Buffer.concat([this.#waiting, chunk]);
    else if (this.#pacer.hasTime) this.#pass(chunk, nowMs);
    else if (!this.#isLittle(chunk, nowMs)) {
      this.#waiting = chunk;
      this.#pacer.wait(this);
    } else if (acceptBursts.isActive) {
      this.#waiting = chunk;
      acceptBursts.after(() => {
        this.flush();
      });
    } else this.#pass(chunk, nowMs);
  }

  /** Passes on what waits, in its turn or because the socket has ended. */
  flush(): void {
    const chunk = this.#waiting;
    this.#waiting = undefined;
    if (chunk !== undefined) this.#pass(chunk, this.#pacer.now());
  }

  #isLittle({ length }: Buffer, nowMs: number): boolean {
    const earnedBytes = (nowMs - this.#allowedAtMs) * BYTES_PER_MS;
    this.#allowedBytes = Math.min(BURST_BYTES, this.#allowedBytes + earnedBytes);
    this.#allowedAtMs = nowMs;
    if (length > this.#allowedBytes) return false;
    this.#allowedBytes -= length;
    return true;
  }

  #pass(chunk: Buffer, nowMs: number): void {
    this.#take(chunk, nowMs);
    this.#pacer.spend(this.#pacer.now() - nowMs);
  }
}

/** Shared by the connections of a transport. */
export class InputPacer {
  readonly now: () => number;
  readonly #next: NextSlice;
  readonly #waiting = new Set<PacedInput>();
  #usedMs = 0;

  constructor(
    now: () => number = () => performance.now(),
    soon: (callback: () => void) => void = setImmediate,
  ) {
    this.now = now;
    this.#next = new NextSlice({ soon }, this.#slice);
  }

  get hasTime(): boolean {
    return this.#usedMs < INPUT_SLICE_MS && this.#waiting.size === 0;
  }

  spend(tookMs: number): void {
    this.#usedMs += tookMs;
    // The sum is reset early, so that light traffic does not reach the end of a slice over many iterations.
    if (2 * this.#usedMs >= INPUT_SLICE_MS) this.#next.request();
  }

  wait(input: PacedInput): void {
    this.#waiting.add(input);
    this.#next.request();
  }

  readonly #slice = (): void => {
    this.#usedMs = 0;
    for (const input of this.#waiting) {
      if (this.#usedMs >= INPUT_SLICE_MS) break;
      this.#waiting.delete(input);
      input.flush();
    }
    this.#next.end(this.#waiting.size > 0 || 2 * this.#usedMs >= INPUT_SLICE_MS);
  };
}
