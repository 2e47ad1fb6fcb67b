/**
 * Spreads the cancellation of many calls over several event-loop iterations. When a client disconnects, an I/O thread reports all of its
 * calls in one batch. Cancelling tens of thousands at once would block the main thread for long enough to cause an election.
 */

export const CANCELLATIONS_PER_ITERATION = 128;

interface Cancellable {
  /** Set at once, so that a write does not enter the log while its cancellation waits here. */
  isOrphaned?: boolean;
  cancel(): void;
}

export class Cancellations {
  #waiting: Cancellable[] = [];
  /** How many more calls may be cancelled in this iteration. */
  #allowed = CANCELLATIONS_PER_ITERATION;
  #next: NodeJS.Immediate | undefined;

  add(call: Cancellable): void {
    call.isOrphaned = true;
    this.#next ??= setImmediate(this.#nextIteration);
    if (this.#allowed-- > 0) call.cancel();
    else this.#waiting.push(call);
  }

  /** Each new call cancels a waiting one. Otherwise a client that opens and resets calls quickly could make the list grow without bound. */
  makeRoom(): void {
    this.#waiting.pop()?.cancel();
  }

  flush(): void {
    clearImmediate(this.#next);
    this.#next = undefined;
    for (const call of this.#waiting.splice(0)) call.cancel();
  }

  readonly #nextIteration = (): void => {
    this.#next = undefined;
    this.#allowed = CANCELLATIONS_PER_ITERATION;
    for (const call of this.#waiting.splice(-CANCELLATIONS_PER_ITERATION)) this.add(call);
  };
}
