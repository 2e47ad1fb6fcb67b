/** Defers the callbacks to owners until the hub's state is consistent, so that none runs in the middle of matching. */

/** A stream whose owner is to be called. */
export interface ReadyStream {
  signalReady(): void;
}

export class Signals {
  readonly #onCatchUpNeeded: () => void;
  readonly #ready: ReadyStream[] = [];
  /** The streams before this index have been signalled. */
  #readyHead = 0;
  #isFlushing = false;
  #catchUpWanted = false;
  /** The owner knows of catch-up work and has not been told that it ended. */
  #catchUpRuns = false;

  constructor(onCatchUpNeeded: () => void) {
    this.#onCatchUpNeeded = onCatchUpNeeded;
  }

  /** Records that a stream has responses. It is called once, and not again until the owner has taken them all. */
  ready(stream: ReadyStream): void {
    this.#ready.push(stream);
  }

  catchUpNeeded(): void {
    this.#catchUpWanted = true;
  }

  catchUpEnded(): void {
    this.#catchUpWanted = false;
    this.#catchUpRuns = false;
  }

  /** Runs the callbacks, including those that become due while it runs. */
  flush(): void {
    if (this.#isFlushing) return;
    this.#isFlushing = true;
    try {
      while (this.#callNext());
    } finally {
      this.#isFlushing = false;
    }
  }

  /** Returns false if no callback was due. */
  #callNext(): boolean {
    if (this.#catchUpWanted && !this.#catchUpRuns) {
      this.#catchUpRuns = true;
      this.#onCatchUpNeeded();
      return true;
    }
    const stream = this.#ready[this.#readyHead++];
    if (stream === undefined) {
      this.#ready.length = 0;
      this.#readyHead = 0;
      return false;
    }
    stream.signalReady();
    return true;
  }
}
