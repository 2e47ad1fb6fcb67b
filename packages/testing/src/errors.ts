/** The errors of a test cluster. Each has a remedy. */
import { brandError, CodedError } from '@kv/wire';

/** Every value of `TestClusterError.code`. */
export type TestClusterErrorCode =
  /** An option is invalid. */
  | 'invalidOption'
  /** A duration is negative or malformed. */
  | 'invalidDuration'
  /** No member has this name, or the client does not belong to this cluster. */
  | 'unknown'
  /** The operation needs a running member and this one is down, or the other way round. */
  | 'wrongState'
  /** No majority agreed on a leader within the time given. */
  | 'noLeader'
  /** The awaited promise did not settle within the given virtual time. */
  | 'timeout'
  /** The snapshot is from a cluster with another number of members. */
  | 'foreignSnapshot'
  /** A member has exited unexpectedly, because of a bug in the store or a disk that the test has damaged. */
  | 'memberFailed'
  /** The cluster was closed. */
  | 'closed';

/** Options of the `TestClusterError` constructor. */
export interface TestClusterErrorOptions extends ErrorOptions {
  readonly remedy: string;
}

/**
 * The error that a `TestCluster` throws. Distinguish cases by `code`. The message ends with the remedy. `instanceof`
 * also works across duplicate installs of this package.
 */
export class TestClusterError extends CodedError<TestClusterErrorCode> {
  static {
    brandError(this, '@kv/testing.TestClusterError');
  }

  /** What to do about the error. */
  readonly remedy: string;

  constructor(code: TestClusterErrorCode, problem: string, options: TestClusterErrorOptions) {
    super(code, `${problem}: ${options.remedy}`, options);
    this.remedy = options.remedy;
  }
}
