/** The token of an authenticated client: fetched when first needed, renewed before it expires or when refused; one request at a time. */
import type { Clock } from './clock.js';
import { claimsOf } from './jwt.js';
import type { AuthOptions } from './options.js';

/** Asks the server for a token; undefined when authentication is off there. */
export type Authenticate = (auth: AuthOptions, signal: AbortSignal) => Promise<string | undefined>;

/** With these the server refuses a token that a new one can replace. The last is what a member says of itself, before it is put into etcd's words. */
const RENEWABLE: ReadonlySet<string> = new Set([
  'etcdserver: invalid auth token',
  'etcdserver: revision of auth store is old',
  'etcdserver: user name is empty',
  'auth: revision in header is old',
]);

export function isRenewable(details: string): boolean {
  return RENEWABLE.has(details);
}

/** A token is renewed when this part of its life is left, and at most so many milliseconds before its end. */
const RENEWAL_PART = 0.1;
const RENEWAL_MS_MAX = 30_000;

export class TokenSource {
  readonly #auth: AuthOptions | undefined;
  readonly #authenticate: Authenticate;
  readonly #signal: AbortSignal;
  readonly #clock: Clock;
  #token: string | undefined;
  #isFetched: boolean;
  #inFlight: Promise<string | undefined> | undefined;
  /** By the monotonic clock; Infinity where the token does not say when it ends. */
  #renewAtMs = Infinity;
  #endsAtMs = Infinity;

  /** `fixed` is a token that is used as it is; `signal` ends everything. */
  constructor(
    auth: AuthOptions | undefined,
    fixed: string | undefined,
    authenticate: Authenticate,
    signal: AbortSignal,
    clock: Clock,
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

  /** The name for which the server takes the caller; undefined where only the server knows it, from a certificate. */
  get user(): string | undefined {
    if (this.#auth !== undefined) return this.#auth.user;
    return this.#token === undefined ? undefined : claimsOf(this.#token)?.user;
  }

  /** The one that was fetched last, whether it is still good or not. */
  get newest(): string | undefined {
    return this.#token;
  }

  /**
   * The token to send, undefined where none is needed; a promise where it must be fetched first, which rejects as authentication does. One that
   * ends soon is still used while it is renewed.
   */
  current(): Promise<string | undefined> | string | undefined {
    if (!this.#isFetched) return this.renew(undefined);
    if (this.#renewAtMs === Infinity) return this.#token;
    const nowMs = this.#clock.monotonicMs();
    if (nowMs < this.#renewAtMs) return this.#token;
    const renewal = this.renew(this.#token);
    if (nowMs >= this.#endsAtMs) return renewal;
    renewal.catch(() => {
      // No caller depends on it yet. At the token's end the next one asks again, and gets the reason.
      this.#renewAtMs = this.#endsAtMs;
    });
    return this.#token;
  }

  /** A new token instead of `refused`, or the one that has replaced it already. A caller that stops waiting leaves the request to the others. */
  async renew(refused: string | undefined): Promise<string | undefined> {
    if (this.#auth === undefined || (this.#isFetched && this.#token !== refused))
      return this.#token;
    this.#inFlight ??= this.#fetch(this.#auth).finally(() => {
      this.#inFlight = undefined;
    });
    return this.#inFlight;
  }

  async #fetch(auth: AuthOptions): Promise<string | undefined> {
    const token = await this.#authenticate(auth, this.#signal);
    this.#token = token;
    this.#isFetched = true;
    this.#noteEnd(token);
    return token;
  }

  /** Where the clocks of both machines differ by more than the token's life, its end says nothing: then it is used until it is refused. */
  #noteEnd(token: string | undefined): void {
    this.#renewAtMs = Infinity;
    this.#endsAtMs = Infinity;
    const endsAtSeconds = token === undefined ? undefined : claimsOf(token)?.expiresAtSeconds;
    if (endsAtSeconds === undefined) return;
    const lifeMs = endsAtSeconds * 1_000 - (this.#clock.wallMs?.() ?? Date.now());
    if (lifeMs <= 0) return;
    this.#endsAtMs = this.#clock.monotonicMs() + lifeMs;
    this.#renewAtMs = this.#endsAtMs - Math.min(RENEWAL_MS_MAX, lifeMs * RENEWAL_PART);
  }
}
