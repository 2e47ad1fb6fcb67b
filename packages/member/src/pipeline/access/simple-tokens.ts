/**
 * Simple tokens: random tokens that each member keeps in memory (etcd v3.7.1 server/auth/simple_token.go). A token has
 * the form `<letters>.<index>`, where the index is that of the login's log entry. A member that has not applied that
 * entry yet waits for it, so a fresh token is valid on every member.
 *
 * Each member expires a token that has not been used on that member for the TTL, and no token survives a restart. When
 * the memory for tokens is used up, the user who has the most tokens loses one that has not been used recently.
 */
import type { AuthOperation, AuthState } from '@kv/auth';
import type { Clock, Random } from '@kv/base';
import type { MemoryBudget } from '@kv/load';
import { toIndex } from '@kv/raft';
import type { Caller } from '../../requests/caller.js';
import type { AppliedIndex } from '../../replication/applied-index.js';
import type { Login } from '../../requests/outcome.js';
import { Allowance } from './allowance.js';
import {
  NOTHING_TO_CANCEL,
  type Cancel,
  type TokenListener,
  type Tokens,
  type ValidToken,
} from './tokens.js';

const LETTERS = 'abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ';
/** The number of random letters in a token, which gives more than 128 bits of entropy. */
const PREFIX_LETTERS = 24;
/**
 * The number of letters in a token issued by etcd. Such a token names the log entry before the login, because etcd
 * takes the index from its store before it has applied the login. Our tokens name the login's own entry, so their
 * length tells which rule applies.
 */
const ETCD_PREFIX_LETTERS = 16;
const OWN_TOKEN = new RegExp(String.raw`^((?:Bearer )?[a-zA-Z]{${PREFIX_LETTERS}})\.(\d{1,15})$`);
const TOKEN = /^([^.]*)\.(\d{1,15})$/;
/**
 * The number of stored tokens that each login checks for expiry. It must be more than one, or tokens could expire
 * faster than they are removed.
 */
const CHECKED_PER_LOGIN = 2;
const HELD_BYTES_MAX: number = 32 * 1024 * 1024;
/** The estimated memory of a token's objects and table entries, excluding its strings. */
const ENTRY_BYTES = 256;

export interface SimpleTokensParts {
  readonly auth: Pick<AuthState, 'revision'>;
  readonly clock: Pick<Clock, 'monotonicMs' | 'wallMs' | 'after' | 'soon'>;
  /** The source of the tokens' letters. It must be cryptographically secure. */
  readonly random: Random;
  readonly appliedIndex: Pick<AppliedIndex, 'index' | 'whenReached'>;
  readonly budget: MemoryBudget;
  readonly ttlMs: number;
  /**
   * The longest wait for the log entry that a token names. A limit is needed because a client can put any index into a
   * token.
   */
  readonly waitMs: number;
}

/** Returns the secret part of a new token. */
export function randomLetters(random: Random): string {
  const letter = (): string => LETTERS.charAt(random(LETTERS.length));
  return Array.from({ length: PREFIX_LETTERS }, letter).join('');
}

class StoredToken implements ValidToken {
  readonly user: string;
  readonly prefix: string;
  readonly index: number;
  /** Whether the token has been used since the eviction last examined it. */
  wasUsed = false;
  readonly #parts: Pick<SimpleTokensParts, 'auth' | 'clock' | 'ttlMs'>;
  #expiresMs: number;
  #caller: Caller;

  constructor(parts: SimpleTokensParts, { user, tokenPrefix, index }: Login) {
    const { auth, clock, ttlMs } = parts;
    this.#parts = parts;
    this.user = user;
    this.prefix = tokenPrefix;
    this.index = index;
    this.#expiresMs = clock.monotonicMs() + ttlMs;
    this.#caller = { user, authRevision: auth.revision };
  }

  get bytes(): number {
    return ENTRY_BYTES + 2 * (this.user.length + this.prefix.length);
  }

  isExpired(nowMs: number): boolean {
    return this.#expiresMs <= nowMs;
  }

  /** Invalidates the token at once, also for caches that still refer to it. */
  end(): void {
    this.#expiresMs = -Infinity;
  }

  use(): Caller | undefined {
    const { auth, clock, ttlMs } = this.#parts;
    const nowMs = clock.monotonicMs();
    if (this.isExpired(nowMs)) return undefined;
    this.#expiresMs = nowMs + ttlMs;
    this.wasUsed = true;
    const authRevision = auth.revision;
    if (this.#caller.authRevision !== authRevision) {
      this.#caller = { user: this.user, authRevision };
    }
    return this.#caller;
  }
}

export class SimpleTokens implements Tokens {
  readonly #parts: SimpleTokensParts;
  /**
   * All tokens, keyed by the log index in the token, which is not secret. The token that has gone longest without an
   * expiry check comes first.
   */
  readonly #held = new Map<number, StoredToken>();
  readonly #byUser = new Map<string, Set<StoredToken>>();
  readonly #allowance: Allowance;
  /**
   * The auth revision up to which this table has processed all changes of users, by invalidating the affected tokens.
   */
  #authRevision: number;

  constructor(parts: SimpleTokensParts) {
    this.#parts = parts;
    this.#allowance = new Allowance('tokens', HELD_BYTES_MAX, parts.budget);
    this.#authRevision = parts.auth.revision;
  }

  newPrefix(): string {
    return randomLetters(this.#parts.random);
  }

  issue({ tokenPrefix, index }: Login): Promise<string> {
    return Promise.resolve(`${tokenPrefix}.${index}`);
  }

  /** Stores the token of a login whose entry has been applied, no matter which member received the login. */
  loggedIn(login: Login): void {
    // The login was served by a member that issues signed tokens, so there is no simple token to store.
    if (login.tokenPrefix === '') return;
    this.#dropExpired();
    const held = new StoredToken(this.#parts, login);
    while (!this.#allowance.take(held.bytes)) if (!this.#evictFor(held.user)) return;
    this.#held.set(held.index, held);
    this.#byUser.set(held.user, (this.#byUser.get(held.user) ?? new Set<StoredToken>()).add(held));
  }

  /**
   * Invalidates a user's tokens when the user is deleted or the password changes, and all tokens when authentication is
   * disabled.
   */
  authChanged(operation: AuthOperation): void {
    this.#authRevision = this.#parts.auth.revision;
    if (operation.type === 'disable') this.#endAll(this.#held.values());
    else if (operation.type === 'userDelete' || operation.type === 'userChangePassword') {
      this.#endAll(this.#byUser.get(operation.name) ?? []);
    }
  }

  /**
   * Called after a snapshot has replaced the users. A snapshot does not show which changes it skips, so all tokens are
   * invalidated if the auth revision has changed.
   */
  restored(): void {
    const { revision } = this.#parts.auth;
    if (revision !== this.#authRevision) this.#endAll(this.#held.values());
    this.#authRevision = revision;
  }

  #endAll(tokens: Iterable<StoredToken>): void {
    for (const held of tokens) this.#end(held);
  }

  find(token: string, then: TokenListener): Cancel {
    const [, prefix, digits] = TOKEN.exec(token) ?? [];
    const index = toIndex(Number(digits) + (prefix?.length === ETCD_PREFIX_LETTERS ? 1 : 0));
    const { appliedIndex, clock, waitMs } = this.#parts;
    if (prefix === undefined || index <= appliedIndex.index) {
      then(prefix === undefined ? undefined : this.#find(index, prefix));
      return NOTHING_TO_CANCEL;
    }
    let isWanted = true;
    const stop = appliedIndex.whenReached(index, () => {
      timer.cancel();
      // Defer the lookup: the applied index advances first, and the login's token is stored later in the same
      // event-loop iteration.
      clock.soon(() => {
        if (isWanted) then(this.#find(index, prefix));
      });
    });
    const timer = clock.after(waitMs, () => {
      stop();
      then(undefined);
    });
    return () => {
      isWanted = false;
      timer.cancel();
      stop();
    };
  }

  #find(index: number, prefix: string): ValidToken | undefined {
    const held = this.#held.get(index);
    return held !== undefined && isSame(held.prefix, prefix) ? held : undefined;
  }

  /**
   * Checks a few tokens for expiry, round robin. The table is not ordered by expiry time, so using a token only has to
   * update that time.
   */
  #dropExpired(): void {
    const nowMs = this.#parts.clock.monotonicMs();
    for (let checked = 0; checked < CHECKED_PER_LOGIN; checked++) {
      const [first] = this.#held;
      if (first === undefined) return;
      const [index, held] = first;
      if (held.isExpired(nowMs)) this.#end(held);
      else if (this.#held.delete(index)) this.#held.set(index, held);
    }
  }

  /** Evicts one token to make room for a token of `user`. Returns false if there is no token to evict. */
  #evictFor(user: string): boolean {
    let tokens = this.#byUser.get(user) ?? new Set();
    // A user who holds more tokens than the average loses one of their own. Only otherwise is it necessary to search
    // for the user with the most.
    if (tokens.size * this.#byUser.size <= this.#held.size) {
      for (const other of this.#byUser.values()) if (other.size > tokens.size) tokens = other;
    }
    // Second-chance eviction: a token that was used since it was last examined moves to the back instead of being
    // evicted.
    for (const held of tokens) {
      if (!held.wasUsed) {
        this.#end(held);
        return true;
      }
      held.wasUsed = false;
      tokens.delete(held);
      tokens.add(held);
    }
    return false;
  }

  #end(held: StoredToken): void {
    held.end();
    this.#held.delete(held.index);
    const ofUser = this.#byUser.get(held.user);
    ofUser?.delete(held);
    if (ofUser?.size === 0) this.#byUser.delete(held.user);
    this.#allowance.release(held.bytes);
  }
}

/**
 * Translates a token into the form that an etcd member accepts, which names the log entry before the login. Only simple
 * tokens issued by our members change.
 */
export function tokenForEtcd(token: string): string {
  const [, prefix, digits] = OWN_TOKEN.exec(token) ?? [];
  return prefix === undefined ? token : `${prefix}.${Number(digits) - 1}`;
}

/**
 * Compares two strings in constant time, so that the response time does not reveal how many letters of a guessed token
 * were right.
 */
function isSame(secret: string, given: string): boolean {
  if (secret.length !== given.length) return false;
  let difference = 0;
  for (let at = 0; at < secret.length; at++) {
    difference |= secret.charCodeAt(at) ^ given.charCodeAt(at);
  }
  return difference === 0;
}
