/**
 * The last requests of a closing client. They revoke its leases, so that other clients need not wait for them to
 * expire.
 */
import type { UnaryMethod } from '@kv/proto';
import { systemClock, type Clock, type Timer } from './clock.js';

/** How long `close` waits for the responses. */
const FAREWELL_MS_MAX = 1_000;

/** Sends a request although the client is closing. */
export type LastCall = <Request, Response>(
  method: UnaryMethod<Request, Response>,
  request: Request,
) => Promise<Response>;

export type Farewell = (call: LastCall) => Promise<unknown>;

export class Farewells {
  readonly #all = new Set<Farewell>();

  get isEmpty(): boolean {
    return this.#all.size === 0;
  }

  /** Registers a farewell, and returns a function that unregisters it. */
  add(farewell: Farewell): () => void {
    this.#all.add(farewell);
    return () => {
      this.#all.delete(farewell);
    };
  }

  /**
   * Runs all farewells concurrently, and never rejects. The time limit runs on both the client's clock and the real
   * one, because a test may have stopped the client's.
   */
  async say(call: LastCall, clock: Clock): Promise<void> {
    const timers: Timer[] = [];
    const limit = new Promise<void>((resolve) => {
      for (const each of [clock, systemClock]) timers.push(each.after(FAREWELL_MS_MAX, resolve));
    });
    const said = Promise.allSettled([...this.#all].map((farewell) => farewell(call)));
    this.#all.clear();
    await Promise.race([said, limit]);
    for (const timer of timers) timer.cancel();
  }
}
