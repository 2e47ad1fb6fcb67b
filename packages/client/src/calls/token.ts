/**
 * The token of an authenticated client. It is fetched when first needed, and renewed before it expires or when the
 * server rejects it. Only one login is in flight at a time.
 */
import { findWireErrorKey, hasWireText, type WireErrorKey } from '@kv/proto/errors';
import type { CompleteClock } from './clock.js';
import { claimsOf } from './jwt.js';
import type { AuthOptions } from './options.js';

/** Requests a token from the server. Resolves with undefined if authentication is disabled. */
export type Authenticate = (
  auth: AuthOptions,
  signal: AbortSignal,
  endpoint?: string,
) => Promise<string | undefined>;

/** The errors with which the server rejects a token that a renewal can replace. */
const RENEWABLE: ReadonlySet<WireErrorKey | undefined> = new Set([
  'invalidAuthToken',
  'authOldRevision',
  'userEmpty',
] as const);

export function isRenewable(details: string): boolean {
  return (
    RENEWABLE.has(findWireErrorKey(details)) || hasWireText(details, 'untranslatedOldRevision')
  );
}

/** A token is renewed when this fraction of its lifetime is left, but at most `RENEWAL_MS_MAX` before it expires. */
const RENEWAL_PART = 0.1;
const RENEWAL_MS_MAX = 30_000;

export class TokenSource {
  readonly #auth: AuthOptions | undefined;
  readonly #authenticate: Authenticate;
  readonly #signal: AbortSignal;
  readonly #clock: CompleteClock;
  #token: string | undefined;
  #isFetched: boolean;
  #inFlight: Promise<string | undefined> | undefined;
  /** These times are on the monotonic clock. They are Infinity if the token has no known expiry. */
  #renewAtMs = Infinity;
  #endsAtMs = Infinity;

  /** `fixed` is a token that is never renewed. `signal` aborts every login. */
  constructor(
    auth: AuthOptions | undefined,
    fixed: string | undefined,
    authenticate: Authenticate,
    signal: AbortSignal,
    clock: CompleteClock,
  ) {
    // etcd's client does the same: without a password there is nothing to authenticate with.
    this.#auth = auth !== undefined && auth.user !== '' && auth.password !== '' ? auth : undefined;
    this.#token = fixed;
    this.#isFetched = this.#auth === undefined;
    this.#authenticate = authenticate;
    this.#signal = signal;
    this.#clock = clock;
  }

  get canRenew(): boolean {
    return this.#auth !== undefined;
  }

  /** The name of the user. It is undefined if only the server knows it, as with a client certificate. */
  get user(): string | undefined {
    if (this.#auth !== undefined) return this.#auth.user;
    return this.#token === undefined ? undefined : claimsOf(this.#token)?.user;
  }

  /** The token that was fetched last, even if it has expired. */
  get newest(): string | undefined {
    return this.#token;
  }

  /**
   * Returns the token to send, or undefined if none is needed. If a token must be fetched first, it returns a promise,
   * which rejects if the login fails. A token that is about to expire stays in use while it is renewed.
   */
  current(): Promise<string | undefined> | string | undefined {
    if (!this.#isFetched) return this.renew(undefined);
    if (this.#renewAtMs === Infinity) return this.#token;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#renewAtMs) return this.#token;
    const renewal = this.renew(this.#token);
    if (nowMs >= this.#endsAtMs) return renewal;
    renewal.catch(() => {
      // No caller depends on this renewal yet. When the token expires, the next call tries again and gets the error.
      this.#renewAtMs = this.#endsAtMs;
    });
    return this.#token;
  }

  /**
   * Resolves with a replacement for the token `refused`, fetching one unless that has already happened. Callers share
   * the login, so it continues if one of them stops waiting. `endpoint` names the member at which to log in.
   */
  async renew(refused: string | undefined, endpoint?: string): Promise<string | undefined> {
    if (this.#auth === undefined || (this.#isFetched && this.#token !== refused))
      return this.#token;
    this.#inFlight ??= this.#fetch(this.#auth, endpoint).finally(() => {
      this.#inFlight = undefined;
    });
    return this.#inFlight;
  }

  async #fetch(auth: AuthOptions, endpoint?: string): Promise<string | undefined> {
    const token = await this.#authenticate(auth, this.#signal, endpoint);
    this.#token = token;
    this.#isFetched = true;
    this.#noteEnd(token);
    return token;
  }

  /**
   * Schedules the renewal. If the token seems to have expired already, the clocks of client and server disagree, so it
   * is used until the server rejects it.
   */
  #noteEnd(token: string | undefined): void {
    this.#renewAtMs = Infinity;
    this.#endsAtMs = Infinity;
    const endsAtSeconds = token === undefined ? undefined : claimsOf(token)?.expiresAtSeconds;
    if (endsAtSeconds === undefined) return;
    const lifeMs = endsAtSeconds * 1_000 - this.#clock.wallMs();
    if (lifeMs <= 0) return;
    this.#endsAtMs = this.#clock.monotonicMs() + lifeMs;
    this.#renewAtMs = this.#endsAtMs - Math.min(RENEWAL_MS_MAX, lifeMs * RENEWAL_PART);
  }
}
