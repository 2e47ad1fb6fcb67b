/**
 * What unary calls and streams have in common: the delivery of messages in both directions, and that a call ends
 * exactly once.
 */
import type { StatusError } from '@kv/client/transport';
import type { ClientSite } from './client-site.js';
import type { CutListener, InProcessEndpoint, Inside } from './in-process-endpoint.js';

export interface ExchangeParts {
  readonly site: ClientSite;
  readonly inProcess: InProcessEndpoint;
  readonly inside: Inside;
  readonly signal: AbortSignal;
  /** The channel's open calls, which end when it closes. */
  readonly open: Set<CutListener>;
}

export class Exchange {
  readonly #parts: ExchangeParts;
  readonly #cleanups: (() => void)[];
  #expected: (() => void) | undefined;
  #over = false;

  /**
   * `failed` is called if the member, the channel or the caller's signal ends the call. It is not called after `end`.
   */
  constructor(parts: ExchangeParts, failed: (reason: Error) => void) {
    const { site, inProcess, signal, open } = parts;
    this.#parts = parts;
    const aborted = (): void => {
      if (this.end()) failed(signal.reason as Error);
    };
    const closed = (error: StatusError): void => {
      if (this.end()) failed(error);
    };
    const leave = inProcess.enter((error) => {
      site.process.soon(() => {
        closed(error);
      });
    });
    open.add(closed);
    signal.addEventListener('abort', aborted, { once: true });
    this.#cleanups = [
      leave,
      (): void => {
        open.delete(closed);
        signal.removeEventListener('abort', aborted);
      },
    ];
  }

  /** Ends the call for the client. Returns false if it had already ended. */
  end(): boolean {
    if (this.#over) return false;
    this.#over = true;
    this.#parts.site.clock.noteActivity();
    this.answered();
    for (const cleanup of this.#cleanups) cleanup();
    return true;
  }

  /** Records that a response is expected, so that virtual time may advance for it. */
  expectAnswer(): void {
    this.#expected ??= this.#parts.site.expect();
  }

  answered(): void {
    this.#expected?.();
    this.#expected = undefined;
  }

  /**
   * Delivers from the client to the member, in order. A paused process sends and receives only after it resumes, and a
   * dead one never does.
   */
  toMember(arrive: () => void): void {
    const { site, inside } = this.#parts;
    site.process.soon(() => {
      inside.process.soon(arrive);
    });
  }

  /** Delivers from the member to the client, in order. Anything that arrives after the end of the call is dropped. */
  toClient(arrive: () => void): void {
    this.#parts.site.process.soon(() => {
      if (this.#over) return;
      this.#parts.site.clock.noteActivity();
      arrive();
    });
  }
}
