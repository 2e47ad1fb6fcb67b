/**
 * Decides when the writer thread is worth its cost. Starting it takes about 100 ms of CPU time and 7 MiB, and it is woken for every
 * transaction. A store that takes a few writes a second is better off without it, above all under a CPU limit. A store that keeps its
 * writer thread decides in the same way whether checkpoints get a thread of their own.
 */

const WINDOW_MS = 1000;
/** A store is busy if it commits this many transactions in one window, or this share of `bytesMin`. */
const BUSY_COMMITS = 100;
const BUSY_SHARE = 1 / 8;

/** Between two calls of `isCalm`, a calm store commits fewer transactions than this, and writes less than this share of `bytesMin`. */
const CALM_COMMITS = 300;
const CALM_SHARE = 1 / 2;

export class WriteLoad {
  readonly #bytesMin: number;
  #bytes = 0;
  #window = { startMs: -Infinity, bytesBefore: 0, commits: 0 };
  #committedBytes = 0;
  #period = { bytesBefore: 0, commits: 0 };

  /** No thread is wanted before `bytesMin` bytes of records have been written. */
  constructor(bytesMin: number) {
    this.#bytesMin = bytesMin;
  }

  written(bytes: number): void {
    this.#bytes += bytes;
  }

  /** Counts a commit, and returns whether the store is busy enough for another thread. */
  committed(nowMs: number): boolean {
    if (nowMs - this.#window.startMs >= WINDOW_MS) {
      this.#window = { startMs: nowMs, bytesBefore: this.#committedBytes, commits: 0 };
    }
    this.#committedBytes = this.#bytes;
    this.#period.commits++;
    const commits = ++this.#window.commits;
    const bytes = this.#bytes - this.#window.bytesBefore;
    const isBusy = commits >= BUSY_COMMITS || bytes >= BUSY_SHARE * this.#bytesMin;
    return isBusy && this.#bytes >= this.#bytesMin;
  }

  /** Returns whether so little was written since the previous call that this thread should stop. */
  isCalm(): boolean {
    const { bytesBefore, commits } = this.#period;
    this.#period = { bytesBefore: this.#bytes, commits: 0 };
    return commits < CALM_COMMITS && this.#bytes - bytesBefore < CALM_SHARE * this.#bytesMin;
  }
}
