/**
 * Shows the progress of long work on one terminal line, which is redrawn and finally erased. It prints nothing unless
 * standard error is a terminal.
 */
import type { ByteString } from '@kv/cli';
import type { Io } from '../io.js';

const INTERVAL_MS = 100;
const CLEAR_LINE = '\r\x1b[K';

export class Progress implements Disposable {
  readonly #io: Pick<Io, 'stderr' | 'drawsProgress'>;
  #what: ByteString = '';
  #total = 0;
  #done = 0;
  #drawnAtMs = -Infinity;
  #isDrawn = false;

  constructor(io: Pick<Io, 'stderr' | 'drawsProgress'>) {
    this.#io = io;
  }

  /** Begins the next part of the work, which has `total` steps. */
  begin(what: ByteString, total: number): void {
    this.#what = what;
    this.#total = total;
    this.#done = 0;
  }

  /** Records that `count` more steps are done. */
  add(count: number): void {
    this.#done += count;
    if (!this.#io.drawsProgress) return;
    const nowMs = performance.now();
    if (nowMs - this.#drawnAtMs < INTERVAL_MS) return;
    this.#drawnAtMs = nowMs;
    this.#isDrawn = true;
    // Steps that are repeated count again, so the percentage is capped.
    const percent = Math.min(99, Math.floor((100 * this.#done) / Math.max(1, this.#total)));
    this.#io.stderr(`${CLEAR_LINE}${this.#what}: ${percent}%`);
  }

  /** Erases the line. Call it before printing anything else. It is safe to call this again. */
  clear(): void {
    if (this.#isDrawn) this.#io.stderr(CLEAR_LINE);
    this.#isDrawn = false;
  }

  [Symbol.dispose](): void {
    this.clear();
  }
}
