/**
 * Lets only so many watches of a client open their streams at a time. After a restart of a proxy all come back at once, and a proxy that makes a
 * connection for each would keep every other call waiting behind them.
 */
import type { Clock } from '../calls/clock.js';

/** Streams that have been opened and not answered yet. */
const OPENING_MAX = 64;
/** One that is not answered for so long makes room for others: its member may hang. Milliseconds. */
const ANSWER_MS_MAX = 1_000;

class Turnstile {
  #inside = 0;
  readonly #waiting: (() => void)[] = [];

  /** Resolves with what must be called when the stream is answered, or over; more often does no harm. */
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

/** The one of a client. */
export function turnstileOf(client: object): Turnstile {
  const known = turnstiles.get(client);
  if (known !== undefined) return known;
  const made = new Turnstile();
  turnstiles.set(client, made);
  return made;
}
