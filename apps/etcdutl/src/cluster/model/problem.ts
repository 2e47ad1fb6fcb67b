/** Why a machine has not done what it was asked. Callers decide by the code, and never by the text. */
import { errorOf } from '@kv/base';
import { ExitError } from '@kv/ctl/internal';
import { Hint } from '../../utility.js';
import { wordFor, type Message, type Reader } from './message.js';

export type ProblemCode =
  /** ssh has not reached the machine, or has lost it. */
  | 'unreachable'
  /** The login has worked, but has not led to a shell of root. */
  | 'no-root'
  | 'no-programs'
  /** The machine's programs lack the request, or respond in a format that this release does not know. */
  | 'too-old'
  | 'too-new'
  | 'not-installed'
  /** The machine has another member than the one that was named. */
  | 'other-member'
  /** The plan of an install has a refusal, so nothing was changed. */
  | 'refused'
  | 'quorum'
  /** The machine has read the member's data, and they cannot be used. */
  | 'damaged'
  | 'exited'
  | 'not-ready'
  | 'failed';

export interface Problem {
  readonly code: ProblemCode;
  readonly message: Message;
  readonly hint?: Message | undefined;
}

/** Its `message` is worded for `reader`, or without one for a shell on the machine. */
export class ClusterError extends ExitError {
  readonly problem: Problem;

  constructor(found: Problem, reader?: Reader) {
    const cause = found.hint && new Hint(wordFor(found.hint, reader));
    super(1, wordFor(found.message, reader), cause && { cause });
    this.problem = found;
  }

  /** `ExitError` recognizes its instances by a brand, which would match every failure. */
  static override [Symbol.hasInstance](value: unknown): boolean {
    return value instanceof ExitError && 'problem' in value;
  }
}

export const problem = (
  code: ProblemCode,
  message: Message | string,
  hint?: Message,
): ClusterError =>
  new ClusterError({ code, message: typeof message === 'string' ? [message] : message, hint });

/** An error without a code of ours has the code `failed`. */
export function problemOf(error: unknown): Problem {
  if (error instanceof ClusterError) return error.problem;
  const { message, cause } = errorOf(error);
  const hint = cause instanceof Hint ? [cause.message] : undefined;
  return { code: 'failed', message: [message], hint };
}
