/** Tells what is wrong with a member's backup. */
import type { Backup } from './facts.js';

const VERIFICATION_FAILED = 'the last restore verification failed';
const CHECK_FAILED = 'the last check of the encrypted files failed';

type Problem =
  | 'write-failed'
  | 'outdated'
  | 'verification-failed'
  | 'check-failed'
  | 'no-recipient'
  | 'no-space';

/** Releases up to 0.5.0 report only a text, in which a failure to write has no prefix and comes first. */
const IN_OLD_TEXT: Readonly<Record<Problem, (error: string) => boolean>> = {
  'write-failed': (error) =>
    error !== '' && !error.startsWith(VERIFICATION_FAILED) && !error.startsWith(CHECK_FAILED),
  outdated: (error) => error.includes('the backup is older than --backup-interval'),
  'verification-failed': (error) => error.includes(VERIFICATION_FAILED),
  'check-failed': (error) => error.includes(CHECK_FAILED),
  'no-recipient': (error) => error.includes('has no --backup-recipient'),
  'no-space': (error) => error.includes('ENOSPC'),
};

export const hasProblem = ({ problems, error }: Backup, problem: Problem): boolean =>
  problems?.includes(problem) ?? IN_OLD_TEXT[problem](error);
