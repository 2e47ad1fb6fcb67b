/** Tells what is wrong with a member's backup. */
import type { Backup } from './facts.js';

type Problem =
  | 'write-failed'
  | 'outdated'
  | 'verification-failed'
  | 'check-failed'
  | 'no-recipient'
  | 'no-space';

export const hasProblem = ({ problems }: Backup, problem: Problem): boolean =>
  problems?.includes(problem) === true;
