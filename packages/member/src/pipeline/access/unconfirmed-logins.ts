/**
 * The logins on a member that has stepped aside or withdrawn. Such a member cannot ask a quorum, but its administrator must still be able
 * to examine it and to save a snapshot. It checks the password against its own copy of the users, although the cluster may have replaced that
 * password since.
 *
 * The token is therefore neither a simple nor a signed one: no other member accepts it, and this member forgets it when it returns to the
 * cluster. Until then, `admission.ts` limits it to the methods that are declared with `examinesMember`.
 */
import type { AuthState } from '@kv/auth';
import type { Clock, Random } from '@kv/base';
import { randomLetters } from './simple-tokens.js';
import { bareToken, NOTHING_TO_CANCEL, type Tokens, type ValidToken } from './tokens.js';

/** The token has no dot, so etcd and all releases refuse it at once, whichever kind of token they use. */
const PREFIX = 'unconfirmed-';

/** Beyond this number, the oldest token is dropped, and its client logs in again. */
const TOKENS_MAX = 256;

export interface UnconfirmedLoginsParts {
  readonly auth: Pick<AuthState, 'revision'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** It must be cryptographically secure. */
  readonly random: Random;
  /** A token expires when it has not been used for this long. */
  readonly ttlMs: number;
}

export class UnconfirmedLogins {
  readonly #parts: UnconfirmedLoginsParts;
  readonly #tokens = new Map<string, ValidToken>();
  #isOn = false;

  constructor(parts: UnconfirmedLoginsParts) {
    this.#parts = parts;
  }

  /** Whether the member logs users in by itself. */
  get isOn(): boolean {
    return this.#isOn;
  }

  setOn(isOn: boolean): void {
    this.#isOn = isOn;
    if (!isOn) this.#tokens.clear();
  }

  /** Returns a new token. Any change of users or roles invalidates it. */
  issue(user: string): string {
    const { auth, clock, random, ttlMs } = this.#parts;
    const [oldest = ''] = this.#tokens.keys();
    if (this.#tokens.size === TOKENS_MAX) this.#tokens.delete(oldest);
    const token = PREFIX + randomLetters(random);
    const caller = { user, authRevision: auth.revision };
    let usedMs = clock.monotonicMs();
    this.#tokens.set(token, {
      use: () => {
        const nowMs = clock.monotonicMs();
        const isOutdated = nowMs >= usedMs + ttlMs || auth.revision !== caller.authRevision;
        if (isOutdated) this.#tokens.delete(token);
        usedMs = nowMs;
        return this.#tokens.has(token) ? caller : undefined;
      },
    });
    return token;
  }

  /** Whether the token, with or without the `Bearer` prefix, is from such a login. */
  has(token: string | undefined): boolean {
    return token !== undefined && this.#tokens.has(bareToken(token));
  }

  /** Returns a verifier for these tokens and those of `confirmed`. */
  besides(confirmed: Tokens): Pick<Tokens, 'find'> {
    return {
      find: (token, then) => {
        if (!token.startsWith(PREFIX)) return confirmed.find(token, then);
        then(this.#tokens.get(token));
        return NOTHING_TO_CANCEL;
      },
    };
  }
}
