/**
 * Caches recent successful password checks. A client logs in on each connection that it opens, and would otherwise cost
 * a slow bcrypt hash each time. The cache holds only an HMAC of the password and its hash, under a random key that
 * never leaves this process. Failed checks are not cached, so that each guess costs the full bcrypt work.
 */
import { createHmac, randomBytes } from 'node:crypto';

/** How long a successful check is cached. It equals the default time after which an unused token expires. */
const KEPT_MS = 300_000;
const KEPT_MAX = 10_000;

interface Check {
  readonly isRight: Promise<boolean>;
  readonly untilMs: number;
}

export class KnownPasswords {
  readonly #key = randomBytes(32);
  readonly #monotonicMs: () => number;
  /**
   * The cached checks by their HMAC, oldest first. Checks that are still running are included, so that concurrent
   * logins with the same password share one.
   */
  readonly #checks = new Map<string, Check>();

  constructor(monotonicMs: () => number) {
    this.#monotonicMs = monotonicMs;
  }

  /**
   * Resolves to whether the password matches the stored bcrypt hash. `verify` is called to do the actual check if the
   * result is not cached.
   */
  isRight(
    password: string | Uint8Array,
    hash: Uint8Array,
    verify: () => Promise<boolean>,
  ): Promise<boolean> {
    const digest = createHmac('sha256', this.#key)
      .update(`${hash.length} `)
      .update(hash)
      .update(password)
      .digest('base64');
    const known = this.#checks.get(digest);
    if (known !== undefined && known.untilMs > this.#monotonicMs()) {
      // The shared check may be rejected from the queue, for example because the client that started it has
      // disconnected. This caller then queues a check of its own.
      return known.isRight.catch(() => this.isRight(password, hash, verify));
    }
    const check = { isRight: verify(), untilMs: this.#monotonicMs() + KEPT_MS };
    this.#keep(digest, check);
    const forget = (): void => {
      if (this.#checks.get(digest) === check) this.#checks.delete(digest);
    };
    check.isRight.then((isRight) => {
      if (!isRight) forget();
    }, forget);
    return check.isRight;
  }

  #keep(digest: string, check: Check): void {
    this.#checks.delete(digest);
    this.#checks.set(digest, check);
    const [oldest] = this.#checks.keys();
    if (this.#checks.size > KEPT_MAX && oldest !== undefined) this.#checks.delete(oldest);
  }
}
