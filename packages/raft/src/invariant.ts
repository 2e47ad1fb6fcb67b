/**
 * Assertions, whose failure means a bug. They are always on, and never check what a peer, a disk or a client has sent.
 */
import { brandError, brokenFact, InvariantError } from '@kv/wire';

/** Thrown when an invariant does not hold: the process should log it and exit. */
export class InvariantViolation extends InvariantError {
  static {
    brandError(this, '@kv/raft.InvariantViolation');
  }

  readonly data: unknown;

  constructor(fact: string, data: Readonly<Record<string, unknown>>) {
    super(brokenFact(fact, data));
    this.data = data;
  }
}

/** Asserts one fact. `data` is evaluated even when the fact holds: on a hot path, test first and call on failure. */
export function invariant(
  condition: boolean,
  fact: string,
  data: Readonly<Record<string, unknown>> = {},
): asserts condition {
  if (!condition) throw new InvariantViolation(fact, data);
}

/** Closes an exhaustive `switch`. */
export function assertNever(value: never): never {
  throw new InvariantViolation('every case is handled', { value });
}
