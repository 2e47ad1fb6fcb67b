/**
 * Limits how many watches of a client open their streams at the same time. After a proxy restarts, all of them
 * reconnect at once. A proxy that opens a connection for each would keep every other call waiting behind them.
 */
import type { Clock } from '../calls/clock.js';

/** The limit on streams that are open but have had no response yet. */
const OPENING_MAX = 64;
/** A stream without a response after this time no longer counts, because its member may hang. */
const ANSWER_MS_MAX = 1_000;

class Turnstile {
  #inside = 0;
  readonly #waiting: (() => void)[] = [];

  /**
   * Waits for a free slot. Call the returned function when the stream has had a response or has ended. Further calls do
   * nothing.
   */
  async enter(clock: Clock): Promise<() => void> {
    if (this.#inside < OPENING_MAX) this.#inside += 1;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    let isInside = true;
    const leave = (): void => {
      if (!isInside) return;
      isInside = false;
      timer.cancel();
      const next = this.#waiting.shift();
      if (next === undefined) this.#inside -= 1;
      else next();
    };
    const timer = clock.after(ANSWER_MS_MAX, leave);
    return leave;
  }
}

const turnstiles = new WeakMap<object, Turnstile>();

/** Returns the client's turnstile. */
export function turnstileOf(client: object): Turnstile {
  const known = turnstiles.get(client);
  if (known !== undefined) return known;
  const made = new Turnstile();
  turnstiles.set(client, made);
  return made;
}
