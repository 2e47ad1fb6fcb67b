/** Defers the callbacks to owners until the hub's state is consistent, so that none runs in the middle of matching. */
import { DeferredError } from '@kv/wire';

/** A stream whose owner is to be called. */
export interface ReadyStream {
  signalReady(): void;
}

function signalReady(stream: ReadyStream): void {
  stream.signalReady();
}

export class Signals {
  readonly #onCatchUpNeeded: () => void;
  readonly #ready: ReadyStream[] = [];
  /** The streams before this index have been signalled. */
  #readyHead = 0;
  #isFlushing = false;
  readonly #callbackError = new DeferredError();
  /** Whether `onCatchUpNeeded` has thrown during this flush. The next flush calls it again. */
  #catchUpFailed = false;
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

  /** Runs the callbacks, including those that become due while it runs. If some throw, it throws the first exception at its end. */
  flush(): void {
    if (this.#isFlushing) return;
    this.#isFlushing = true;
    this.#catchUpFailed = false;
    while (this.#callNext());
    this.#isFlushing = false;
    this.#callbackError.rethrow();
  }

  /** Returns false if no callback was due. */
  #callNext(): boolean {
    if (this.#catchUpWanted && !this.#catchUpRuns && !this.#catchUpFailed) {
      this.#catchUpRuns = true;
      this.#catchUpFailed = !this.#callbackError.call(this.#onCatchUpNeeded, undefined);
      if (this.#catchUpFailed) this.#catchUpRuns = false;
      return true;
    }
    const stream = this.#ready[this.#readyHead++];
    if (stream === undefined) {
      this.#ready.length = 0;
      this.#readyHead = 0;
      return false;
    }
    this.#callbackError.call(signalReady, stream);
    return true;
  }
}
