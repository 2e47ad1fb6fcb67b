/**
 * Limits how many expensive requests run at a time. The others wait in the order of their arrival, and hold no
 * resources except their call object.
 */
import type { UnaryCall } from '@kv/rpc';

export class CallLimit {
  readonly #waiting = new Set<() => void>();
  #free: number;
  #isStarting = false;

  constructor(atOnce: number) {
    this.#free = atOnce;
  }

  get hasWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  /**
   * Calls `start` when a slot is free, unless the request is cancelled first. `start` must call `done` exactly once,
   * whether it succeeds or fails.
   */
  run(call: Pick<UnaryCall, 'onCancel'>, start: (done: () => void) => void): void {
    const begin = (): void => {
      start(() => {
        this.#free += 1;
        this.#startWaiting();
      });
    };
    this.#waiting.add(begin);
    call.onCancel(() => this.#waiting.delete(begin));
    this.#startWaiting();
  }

  /**
   * Starts waiting requests while slots are free. It loops instead of recursing, because thousands of waiting requests
   * may each finish synchronously, which would overflow the stack.
   */
  #startWaiting(): void {
    if (this.#isStarting) return;
    this.#isStarting = true;
    try {
      for (const begin of this.#waiting) {
        if (this.#free === 0) return;
        this.#waiting.delete(begin);
        this.#free -= 1;
        begin();
      }
    } finally {
      this.#isStarting = false;
    }
  }
}
