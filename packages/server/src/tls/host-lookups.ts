/**
 * Looks up the host names of peers, so that a name that gets no answer does not delay the others.
 *
 * Node runs only two lookups at a time, and cannot cancel one. A member dials an unreachable peer several times a second, so with a name server
 * that does not answer for that peer, the lookups of all other peers would wait behind an ever longer queue. Therefore all callers share the
 * lookup of a name that is in progress, and the names whose last lookup was slow take turns, which leaves one of Node's two slots free.
 */
import { ADDRCONFIG, type LookupAddress } from 'node:dns';
import { lookup } from 'node:dns/promises';
import type { LookupFunction } from 'node:net';
import { systemClock, type Clock } from '@kv/member/ports';

/** The system's resolver gives up on a name server after a second at the earliest. */
const SLOW_MS = 900;

type Addresses = readonly LookupAddress[];

export class HostLookups {
  readonly #lookUp: (host: string) => Promise<Addresses>;
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #running = new Map<string, Promise<Addresses>>();
  readonly #slowHosts = new Set<string>();
  /** Settles when the last lookup of a slow name has ended. */
  #slowTurn: Promise<unknown> = Promise.resolve();

  constructor(lookUp: (host: string) => Promise<Addresses>, clock: Pick<Clock, 'monotonicMs'>) {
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

/** The process has one instance, because it has one thread pool. The hint is the one with which Node's sockets look names up. */
export const hostLookups: HostLookups = new HostLookups(
  (host) => lookup(host, { all: true, hints: process.platform === 'win32' ? 0 : ADDRCONFIG }),
  systemClock,
);

/** The option `lookup` for a socket that connects to a peer. */
export const lookUpPeer: LookupFunction = (host, options, callback) => {
  hostLookups.addressesOf(host).then(
    (addresses) => {
      const [first] = addresses;
      if (options.all === true || first === undefined) callback(null, [...addresses]);
      else callback(null, first.address, first.family);
    },
    (error: unknown) => {
      callback(error as NodeJS.ErrnoException, []);
    },
  );
};
