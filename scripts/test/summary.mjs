// Turns the outcomes of tests and checks into the last lines of a run, which name everything that failed.
import { stripVTControlCharacters } from 'node:util';

/**
 * @typedef {object} Outcome
 * @property {string} [path] The test file, relative to the root. A check has none.
 * @property {number} [seconds] How long the tests of that file took.
 * @property {number} passed
 * @property {string[]} skips The reason of each skip.
 * @property {{ name: string, detail: string }[]} failures
 */

const DETAIL_LINES_MAX = 20;

const linesOf = (text) => stripVTControlCharacters(text).trim().split('\n');

export const failure = (name, detail = '') => ({
  name,
  detail: linesOf(detail).slice(0, DETAIL_LINES_MAX).join('\n'),
});

/**
 * Returns the outcome of a check, such as the linter, whose exit code alone decides. A check that cannot run on this machine exits with 0,
 * and prints a line `skipped: REASON`.
 * @param {string} name
 * @param {{ problem: string | undefined, output?: string }} exit
 * @returns {Outcome}
 */
export function outcomeOfCheck(name, { problem, output = '' }) {
  if (problem === undefined) {
    const skips = output.match(/(?<=^skipped: ).+/gm) ?? [];
    return { passed: skips.length === 0 ? 1 : 0, skips, failures: [] };
  }
  const tail = linesOf(output).slice(-DETAIL_LINES_MAX).join('\n');
  return { passed: 0, skips: [], failures: [failure(`${name}: ${problem}`, tail)] };
}

/** @param {Outcome['failures']} failures */
export function detailsOf(failures) {
  return failures
    .filter(({ detail }) => detail !== '')
    .map(({ name, detail }) => `--- ${name}\n${detail.replace(/^/gm, '  ')}\n`)
    .join('');
}

/** @param {readonly Outcome[]} outcomes */
export function countOf(outcomes) {
  const passed = outcomes.reduce((sum, outcome) => sum + outcome.passed, 0);
  return `${passed} passed, ${outcomes.flatMap((outcome) => outcome.failures).length} failed`;
}

/**
 * Returns the end of a run's output: the skips by reason, the name of each failure, and the totals.
 * @param {readonly Outcome[]} outcomes
 */
export function summaryOf(outcomes) {
  const failures = outcomes.flatMap((outcome) => outcome.failures);
  const skips = Map.groupBy(
    outcomes.flatMap((outcome) => outcome.skips),
    (reason) => reason,
  );
  return [
    ...[...skips].map(([reason, { length }]) => `skipped ${length}: ${reason}`).sort(),
    ...failures.map(({ name }) => `FAIL ${name}`),
    countOf(outcomes),
    '',
  ].join('\n');
}
