/**
 * Shows the progress of long work on one terminal line, which is redrawn and finally erased. It prints nothing unless
 * standard error is a terminal.
 */
import type { ByteString } from '@kv/cli';
import type { Io } from '../io.js';

const INTERVAL_MS = 100;
const CLEAR_LINE = '\r\x1b[K';

type Terminal = Pick<Io, 'stderr' | 'drawsProgress'>;

const drawn = new WeakSet<Terminal>();

/** Erases the line of progress, if there is one. Call it before printing anything else. */
export function clearProgress(io: Terminal): void {
  if (drawn.delete(io)) io.stderr(CLEAR_LINE);
}

export class Progress implements Disposable {
  readonly #io: Terminal;
  #what: ByteString = '';
  #total = 0;
  #done = 0;
  #drawnAtMs = -Infinity;

  constructor(io: Terminal) {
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
    drawn.add(this.#io);
    // Steps that are repeated count again, so the percentage is capped.
    const percent = Math.min(99, Math.floor((100 * this.#done) / Math.max(1, this.#total)));
    this.#io.stderr(`${CLEAR_LINE}${this.#what}: ${percent}%`);
  }

  clear(): void {
    clearProgress(this.#io);
  }

  [Symbol.dispose](): void {
    this.clear();
  }
}
