/** What is still said to the cluster when a client closes: leases are given up, so that nobody waits for them to run out. */
import type { UnaryMethod } from '@kv/proto';
import type { Clock, Timer } from './clock.js';

/** Longest time that closing waits for the answers, milliseconds. */
const FAREWELL_MS_MAX = 1_000;

/** A call that works while the client closes. */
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

  /** Returns how to take it back. */
  add(farewell: Farewell): () => void {
    this.#all.add(farewell);
    return () => {
      this.#all.delete(farewell);
    };
  }

  /** All at once. Never rejects. By the client's time, and no longer than that by the machine's: a test may let the former stand still. */
  async say(call: LastCall, clock: Clock): Promise<void> {
    const timers: Timer[] = [];
    const limit = new Promise<void>((resolve) => {
      timers.push(clock.after(FAREWELL_MS_MAX, resolve));
      const timer = setTimeout(resolve, FAREWELL_MS_MAX);
      timers.push({
        cancel: () => {
          clearTimeout(timer);
        },
      });
    });
    const said = Promise.allSettled([...this.#all].map((farewell) => farewell(call)));
    this.#all.clear();
    await Promise.race([said, limit]);
    for (const timer of timers) timer.cancel();
  }
}
