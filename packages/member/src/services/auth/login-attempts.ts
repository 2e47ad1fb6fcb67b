/**
 * Limits password guessing to a few different wrong passwords per minute for each pair of user and client address.
 * Repeating a password is no new guess, so a client with an outdated password does not lock out the others behind its
 * NAT or load balancer. A password counts as wrong from the moment its login begins, because otherwise a thousand
 * concurrent guesses would all start before the first one was counted. Clients on the same machine are exempt.
 */
import { createHash } from 'node:crypto';
import type { Clock, Logger } from '@kv/base';
import { hostOf, type MemoryBudget } from '@kv/load';
import { Allowance } from '../../pipeline/access/allowance.js';

const GUESSES_MAX = 10;
const WINDOW_MS = 60_000;
const LOG_INTERVAL_MS = 10_000;
/** The memory charged for a pair of user and address, and for each of its guesses. Only digests are kept, so sizes do not vary. */
const PAIR_BYTES = 160;
const GUESS_BYTES = 96;
/** Enough for 10,000 pairs that are locked out. */
const TABLE_BYTES_MAX: number = 10_000 * (PAIR_BYTES + GUESSES_MAX * GUESS_BYTES);
const LOOPBACK = /^(?:127\.|\[::1\]|\[::ffff:127\.|unix$)/;

export interface LoginAttempt {
  readonly user: string;
  readonly password: string;
  /** The client's address. Its port is ignored. */
  readonly address: string;
  readonly userExists: boolean;
  /**
   * Whether a quorum has confirmed the users. The other attempts have a count of their own, so that what only an
   * outdated member has refused locks nobody out after that member has returned to the cluster.
   */
  readonly isConfirmed: boolean;
}

/** Reports that a login attempt had the right password, so that it no longer counts as a guess. */
export type Succeeded = () => void;

const NOTHING_TO_FORGET: Succeeded = () => undefined;

const digestOf = (prefix: string, text: string): string =>
  createHash('sha256').update(prefix).update(text).digest('base64');

export class LoginAttempts {
  readonly #clock: Pick<Clock, 'monotonicMs'>;
  readonly #logger: Logger;
  readonly #ofUsers: Guesses;
  /**
   * Failed logins for names that are not users. They have their own table, so that a flood of invented names cannot
   * evict the count of guesses for a real user, nor hide that user's lockout in the log.
   */
  readonly #ofUnknownNames: Guesses;

  constructor(clock: Pick<Clock, 'monotonicMs'>, logger: Logger, budget?: MemoryBudget) {
    this.#clock = clock;
    this.#logger = logger;
    this.#ofUsers = new Guesses(budget);
    this.#ofUnknownNames = new Guesses(budget);
  }

  /** Counts a login attempt. Returns undefined if the attempt must be refused because of too many guesses. */
  begin(attempt: LoginAttempt): Succeeded | undefined {
    const { user, password, address, userExists, isConfirmed } = attempt;
    if (LOOPBACK.test(address)) return NOTHING_TO_FORGET;
    const guesses = userExists ? this.#ofUsers : this.#ofUnknownNames;
    const nowMs = this.#clock.monotonicMs();
    guesses.expire(nowMs - WINDOW_MS);
    const pair = digestOf(`${hostOf(address)} ${String(isConfirmed)} `, user);
    const recent = guesses.of(pair).filter(({ atMs }) => nowMs - atMs < WINDOW_MS);
    // A repeated password is refused here too. Otherwise, while another client's right password is being checked, a
    // guesser who is locked out could try any number of passwords, and only the right one would be let through.
    if (recent.length >= GUESSES_MAX) {
      this.#logLockout(attempt, guesses, nowMs);
      return undefined;
    }
    const digest = digestOf(pair, password);
    if (!recent.some((guess) => guess.digest === digest))
      guesses.set(pair, [...recent, { digest, atMs: nowMs }]);
    return () => {
      guesses.set(
        pair,
        guesses.of(pair).filter((guess) => guess.digest !== digest),
      );
    };
  }

  #logLockout({ user, address, userExists }: LoginAttempt, table: Guesses, nowMs: number): void {
    if (nowMs - table.loggedMs < LOG_INTERVAL_MS) return;
    table.loggedMs = nowMs;
    this.#logger.log('warn', 'refusing logins after too many wrong passwords', {
      // A name that is no user's may be a password that was typed into the wrong field.
      'user-name': userExists ? user : undefined,
      remote: hostOf(address),
      hint: `this address has tried ${GUESSES_MAX} different passwords for the user within a minute; its logins work again when that minute has passed`,
    });
  }
}

/** A password whose login has not succeeded, and when it was first tried. */
interface Guess {
  readonly digest: string;
  readonly atMs: number;
}

const bytesOf = (guesses: readonly Guess[]): number => PAIR_BYTES + guesses.length * GUESS_BYTES;

/** The guesses of each pair of user and address. The pair with the most recent change comes last. */
class Guesses {
  /** When a lockout in this table was last logged. */
  loggedMs = -Infinity;
  readonly #byPair = new Map<string, readonly Guess[]>();
  readonly #allowance: Allowance;

  constructor(budget: MemoryBudget | undefined) {
    this.#allowance = new Allowance('failed logins', TABLE_BYTES_MAX, budget);
  }

  of(pair: string): readonly Guess[] {
    return this.#byPair.get(pair) ?? [];
  }

  set(pair: string, guesses: readonly Guess[]): void {
    this.#delete(pair);
    if (guesses.length === 0) return;
    while (!this.#allowance.take(bytesOf(guesses))) {
      const [oldest] = this.#byPair.keys();
      if (oldest === undefined) return;
      this.#delete(oldest);
    }
    this.#byPair.set(pair, guesses);
  }

  expire(untilMs: number): void {
    for (const [pair, guesses] of this.#byPair) {
      if (guesses.some(({ atMs }) => atMs > untilMs)) return;
      this.#delete(pair);
    }
  }

  #delete(pair: string): void {
    const guesses = this.#byPair.get(pair);
    if (guesses === undefined) return;
    this.#byPair.delete(pair);
    this.#allowance.release(bytesOf(guesses));
  }
}
