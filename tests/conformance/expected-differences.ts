/**
 * Lists where our daemon intentionally responds differently from etcd 3.7.1, with a pattern for the affected transcript
 * lines and the reason.
 */

export interface ExpectedDifference {
  /** The name of the script in which the difference occurs. */
  readonly script: string;
  /** Matches the lines of etcd's transcript that are allowed to differ. */
  readonly line: RegExp;
  readonly reason: string;
}

export const EXPECTED_DIFFERENCES: readonly ExpectedDifference[] = [
  {
    script: 'elections',
    line: /^lost candidate/,
    reason: 'etcd tells a candidate that it leads although its key was deleted while it waited',
  },
  {
    script: 'elections',
    line: /^campaign again/,
    reason:
      'etcd writes the new value after it has joined the queue, so its header has the revision before that write',
  },
];

/** A transcript line that differs from the reference. */
export interface Difference {
  readonly at: number;
  readonly expected: string;
  readonly actual: string | undefined;
}

/** Returns the lines of a script's transcript that differ from the reference, apart from the expected differences. */
export function findDifferences(
  script: string,
  expected: readonly string[],
  actual: readonly string[],
): readonly Difference[] {
  const excused = EXPECTED_DIFFERENCES.filter((difference) => difference.script === script);
  return expected.flatMap((line, at) =>
    line === actual[at] || excused.some((difference) => difference.line.test(line))
      ? []
      : [{ at, expected: line, actual: actual[at] }],
  );
}
