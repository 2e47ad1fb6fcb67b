/** How a lifecycle simulation ends when the product breaks a promise. */
import type { ViolationKind } from '../index.js';

/**
 * - `state`: a member serves another state than the model's.
 * - `history`: a store wrote into a backup history that it does not descend from.
 * - `retention`: a member deleted backup files that it had to keep.
 * - `restore-point`: a restore chose another point than the one that was asked for.
 * - `restore-time`: the state that was restored for a time is not the state of that time.
 * - `undetected-damage`: a command succeeded on damaged input.
 * - `secrecy`: a member with recipients wrote plain text to the backup, or a command read the backup without its key.
 * - `side-effect`: a command changed something that it had to leave alone.
 * - `output`: a command printed something untrue, or refused without naming the cause.
 * - `needless-refusal`: a command refused although nothing was wrong.
 * - `progress`: a cluster did not elect a leader, answer or back up in time.
 * - `member-exited`: a member exited or did not start, and no fault explains it.
 */
export type Check =
  | 'state'
  | 'history'
  | 'retention'
  | 'restore-point'
  | 'restore-time'
  | 'undetected-damage'
  | 'secrecy'
  | 'side-effect'
  | 'output'
  | 'needless-refusal'
  | 'progress'
  | 'member-exited';

export class Violation extends Error {
  override readonly name: string = 'Violation';
  readonly check: Check;

  constructor(check: Check, message: string, options?: ErrorOptions) {
    super(`${check}: ${message}`, options);
    this.check = check;
  }

  /** Decides the exit code of the command. */
  get kind(): ViolationKind {
    if (this.check === 'member-exited') return 'crash';
    const isLiveness = this.check === 'progress' || this.check === 'needless-refusal';
    return isLiveness ? 'liveness' : 'correctness';
  }
}

/** Throws a violation of `check` unless the promise holds. */
export function demand(holds: boolean, check: Check, message: string): asserts holds {
  if (!holds) throw new Violation(check, message);
}
