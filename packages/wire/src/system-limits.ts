/** Names the limit of the system that an error stands for. Node reports only a code, such as `EAGAIN`, which tells an operator nothing. */

const LIMITS: readonly (readonly [RegExp, string])[] = [
  [
    /\bEMFILE\b|too many open files(?! in system)/i,
    'the process has reached its limit of open files: raise LimitNOFILE or "ulimit -n"',
  ],
  [
    /\bENFILE\b|file table overflow/,
    'the machine has reached its limit of open files: raise the sysctl fs.file-max',
  ],
  [
    // From a read or a write, the same code means only that the call would block.
    /\b(spawn|thread|worker)\b.{0,300}\bEAGAIN\b/i,
    'no further thread or process may be started: raise TasksMax, the pids limit of the container, or "ulimit -u"',
  ],
];

/** Returns the limit and its remedy, if the text of an error shows that one was reached. */
export function systemLimitOf(text: string): string | undefined {
  return LIMITS.find(([pattern]) => pattern.test(text))?.[1];
}

/** Appends the result of {@link systemLimitOf}, unless the text has it already. */
export function withSystemLimit(text: string): string {
  const limit = systemLimitOf(text);
  return limit === undefined || text.includes(limit) ? text : `${text}; ${limit}`;
}
