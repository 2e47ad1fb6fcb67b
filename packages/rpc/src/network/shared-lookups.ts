/** Lets all callers that want the same name share one lookup, because a member dials an unreachable peer several times a second. */
import type { Addresses } from './name-resolver.js';

type LookUp = (host: string, signal: AbortSignal) => Promise<Addresses>;

interface Running {
  readonly result: Promise<Addresses>;
  readonly cancellation: AbortController;
  callers: number;
}

export class SharedLookups {
  readonly #lookUp: LookUp;
  readonly #running = new Map<string, Running>();

  constructor(lookUp: LookUp) {
    this.#lookUp = lookUp;
  }

  /**
   * Nothing is cached, because an address can change. A caller aborts `signal` when it no longer needs the result. Once all callers have done
   * so, the lookup is cancelled, and no longer keeps the process alive.
   */
  async addressesOf(host: string, signal?: AbortSignal): Promise<Addresses> {
    signal?.throwIfAborted();
    const running = this.#running.get(host) ?? this.#start(host);
    const forget = (): void => {
      if (this.#running.get(host) === running) this.#running.delete(host);
    };
    const leave = (): void => {
      if (--running.callers > 0) return;
      forget();
      running.cancellation.abort();
    };
    running.callers += 1;
    signal?.addEventListener('abort', leave);
    try {
      return await running.result;
    } finally {
      signal?.removeEventListener('abort', leave);
      forget();
    }
  }

  #start(host: string): Running {
    const cancellation = new AbortController();
    const running = { result: this.#lookUp(host, cancellation.signal), cancellation, callers: 0 };
    this.#running.set(host, running);
    return running;
  }
}
