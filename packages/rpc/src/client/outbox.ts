/**
 * Combines all output of one event-loop iteration into one write to the socket.
 *
 * A write is a quarter of the cost of a small call. With many calls in flight, their responses arrive in one chunk, and
 * the calls that follow them share one write. A single call waits for no timer: the write is scheduled with
 * `process.nextTick`.
 */
import { realTime } from '../clock.js';
export class Outbox {
  readonly #write: () => void;
  #isDue = false;

  /** `write` writes all pending output. */
  constructor(write: () => void) {
    this.#write = write;
  }

  /** Schedules the write, unless it is already scheduled. */
  schedule(): void {
    if (this.#isDue) return;
    this.#isDue = true;
    realTime.nextTick(() => {
      this.flush();
    });
  }

  /** Writes now, before a socket is ended or destroyed. */
  flush(): void {
    if (!this.#isDue) return;
    this.#isDue = false;
    this.#write();
  }
}
