/**
 * Divides an event-loop iteration. Each kind of client work has a time slice, and what does not fit waits for the next iteration. Raft
 * and timers have no slice: they run in every iteration, so they wait at most for the sum of the slices.
 */
import { acceptBursts } from './accept-bursts.js';

/** The slice for parsing the input of HTTP/2 connections. */
export const INPUT_SLICE_MS = 4;
/** The slice for gRPC handlers. Requests that run on arrival may take this long, and so may queued work. */
export const SLICE_MS = 4;
/** The longer slice that replaces `SLICE_MS` during a bulk load. */
export const BULK_SLICE_MS = 16;
/** The slice for lease renewals and health checks. No other work can use this time, and they get no more than it. */
export const URGENT_SLICE_MS = 1;
/** The slice for each of the four kinds of HTTP work. */
export const HTTP_SLICE_MS = 2;

/** Starts the slices of one scheduler: at most one in an iteration, after its socket events and after any burst of new connections. */
export class NextSlice {
  readonly #loop: { soon(callback: () => void): void };
  readonly #start: () => void;
  #isDue = false;

  /** `serve` does the work of one slice, and then calls `end`. */
  constructor(loop: { soon(callback: () => void): void }, serve: () => void) {
    this.#loop = loop;
    this.#start = () => {
      acceptBursts.after(serve);
    };
  }

  /** Schedules a slice, unless one is scheduled or running. */
  request(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    this.#loop.soon(this.#start);
  }

  /** Schedules the next slice only now, so that it runs after the Raft loop, which the work of this slice may have woken. */
  end(hasMore: boolean): void {
    this.#isDue = false;
    if (hasMore) this.request();
  }
}
