/**
 * Rations the lookups of the C library, which are needed on other systems than Linux, and for sources such as mDNS.
 *
 * Node runs only two of them at a time, and cannot cancel one. A member dials an unreachable peer several times a second, so with a name server
 * that does not answer for that peer, the lookups of all other peers would wait behind an ever longer queue. Therefore all callers share the
 * lookup of a name that is in progress, and the names whose last lookup was slow take turns, which leaves one of Node's two slots free.
 */
import type { Addresses } from './name-resolver.js';

interface Clock {
  monotonicMs(): number;
}

/** The system's resolver gives up on a name server after a second at the earliest. */
const SLOW_MS = 900;

export class HostLookups {
  readonly #lookUp: (host: string) => Promise<Addresses>;
  readonly #clock: Clock;
  readonly #running = new Map<string, Promise<Addresses>>();
  readonly #slowHosts = new Set<string>();
  /** Settles when the last lookup of a slow name has ended. */
  #slowTurn: Promise<unknown> = Promise.resolve();

  constructor(lookUp: (host: string) => Promise<Addresses>, clock: Clock) {
    this.#lookUp = lookUp;
    this.#clock = clock;
  }

  /** Resolves with at least one address, or rejects with the resolver's error. Nothing is cached, because a peer's address can change. */
  addressesOf(host: string): Promise<Addresses> {
    const running = this.#running.get(host);
    if (running !== undefined) return running;
    const isSlow = this.#slowHosts.has(host);
    const started = isSlow ? this.#slowTurn.then(() => this.#timed(host)) : this.#timed(host);
    const result = started.finally(() => this.#running.delete(host));
    if (isSlow) this.#slowTurn = result.catch(() => undefined);
    this.#running.set(host, result);
    return result;
  }

  async #timed(host: string): Promise<Addresses> {
    const startMs = this.#clock.monotonicMs();
    try {
      const addresses = await this.#lookUp(host);
      // A name that has an answer may only have waited behind others.
      this.#slowHosts.delete(host);
      return addresses;
    } catch (error) {
      if (this.#clock.monotonicMs() - startMs >= SLOW_MS) this.#slowHosts.add(host);
      else this.#slowHosts.delete(host);
      throw error;
    }
  }
}
