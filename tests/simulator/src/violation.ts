/**
 * The error with which a simulation fails. It gives the kind of failure, the check that failed, and what was observed.
 */

/**
 * The kind of a violation.
 * - `correctness`: a response, a log or a state is wrong.
 * - `liveness`: the cluster makes no progress although faults have stopped.
 * - `crash`: a member exited for a reason that no injected fault explains.
 */
export type ViolationKind = 'correctness' | 'liveness' | 'crash';

/**
 * The exit code of the simulator command for each kind of violation. They are the same as in the simulator of
 * `@kv/raft`.
 */
export const exitCodes: Readonly<Record<ViolationKind, number>> = {
  correctness: 1,
  liveness: 2,
  crash: 3,
};

/**
 * The name of the guarantee that was violated, or of a general failure such as a crash. `defects.ts` plants bugs that
 * these checks must catch.
 */
export type Check =
  | 'log-matching'
  | 'state-machine'
  | 'membership'
  | 'durability'
  | 'linearizability'
  | 'exactly-once'
  | 'definite-error'
  | 'history-read'
  | 'watch-ordered'
  | 'watch-unique'
  | 'watch-reliable'
  | 'watch-atomic'
  | 'watch-resumable'
  | 'watch-bookmarkable'
  | 'watch-content'
  | 'lease-early'
  | 'lease-late'
  | 'lease-answer'
  | 'state-hash'
  | 'progress'
  | 'convergence'
  | 'start'
  | 'member-ended';

export class Violation extends Error {
  override readonly name: string = 'Violation';
  readonly kind: ViolationKind;
  readonly check: Check;

  constructor(kind: ViolationKind, check: Check, message: string, options?: ErrorOptions) {
    super(`${check}: ${message}`, options);
    this.kind = kind;
    this.check = check;
  }
}

/** Throws a correctness violation for the given check unless `holds` is true. */
export function promised(holds: boolean, check: Check, message: () => string): void {
  if (!holds) throw new Violation('correctness', check, message());
}
