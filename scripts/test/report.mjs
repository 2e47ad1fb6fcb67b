// Turns the results of test processes and checks into the last lines of a run, which name everything that failed.
import { relative } from 'node:path';
import { stripVTControlCharacters } from 'node:util';

/**
 * @typedef {object} Outcome
 * @property {number} passed
 * @property {string[]} skips The reason of each expected skip.
 * @property {{ name: string, detail: string }[]} failures
 */

const DETAIL_LINES_MAX = 20;

const linesOf = (text) => stripVTControlCharacters(text).trim().split('\n');
const headOf = (text) => linesOf(text).slice(0, DETAIL_LINES_MAX).join('\n');
const tailOf = (text) => linesOf(text).slice(-DETAIL_LINES_MAX).join('\n');

/**
 * Returns the outcome of a check, such as the linter, whose exit code alone decides. A check that cannot run on this machine exits with 0,
 * and prints a line `skipped: REASON`.
 * @param {string} name
 * @param {import('./processes.mjs').Exit} exit
 * @returns {Outcome}
 */
export function outcomeOfCheck(name, { problem, output }) {
  if (problem === undefined) {
    const skips = output.match(/(?<=^skipped: ).+/gm) ?? [];
    return { passed: skips.length === 0 ? 1 : 0, skips, failures: [] };
  }
  const failure = { name: `${name}: ${problem}`, detail: tailOf(output) };
  return { passed: 0, skips: [], failures: [failure] };
}

/**
 * Returns the outcome of one vitest process.
 * @param {object} run
 * @param {string} run.name
 * @param {string} run.root The folder that `files` are relative to.
 * @param {readonly string[]} run.files The test files that the process was told to run.
 * @param {import('./processes.mjs').Exit} run.exit
 * @param {string | undefined} run.json The report of vitest's JSON reporter, if the process wrote one.
 * @param {(path: string, name: string) => string | undefined} run.explainSkip
 * @param {boolean} [run.isFiltered] Whether options such as `-t` select among the tests of the files.
 * @returns {Outcome}
 */
export function outcomeOfTests({ name, root, files, exit, json, explainSkip, isFiltered = false }) {
  const outcome = { passed: 0, skips: [], failures: [] };
  const fail = (what, detail = '') => outcome.failures.push({ name: what, detail: headOf(detail) });
  const results = new Map(parseResults(json).map((file) => [relative(root, file.name), file]));
  let isExitExplained = false;
  for (const path of files) {
    const file = results.get(path);
    if (file === undefined) {
      fail(`${path}: left no result`);
      continue;
    }
    const tests = file.assertionResults;
    const hasFailed = file.status === 'failed';
    isExitExplained ||= hasFailed;
    // A file can fail without a failed test: it did not load, or a hook threw. Vitest then reports its tests as skipped.
    if (hasFailed && !tests.some(({ status }) => status === 'failed')) fail(path, file.message);
    else if (tests.length === 0) fail(`${path}: ran no test`);
    for (const { status, fullName, failureMessages } of tests) {
      const test = `${path}: ${fullName}`;
      if (status === 'passed') outcome.passed += 1;
      else if (status === 'failed') fail(test, failureMessages.join('\n'));
      else if (status !== 'skipped') fail(`${test}: did not finish`);
      else {
        const reason = explainSkip(path, fullName);
        if (reason !== undefined) outcome.skips.push(reason);
        else if (!hasFailed) fail(`${test}: skipped without a reason in scripts/test/skips.mjs`);
      }
    }
  }
  // The report does not mention an unhandled rejection, a crashed worker or a timeout. Only the exit and the output show them.
  if (exit.problem !== undefined && !isExitExplained) {
    const errors = exit.output.indexOf('Unhandled Error');
    const detail = errors < 0 ? tailOf(exit.output) : exit.output.slice(errors);
    fail(`${name}: the test process ${exit.problem}`, detail);
  }
  // Vitest exits with 0 when a mistyped pattern makes it skip every test.
  if (isFiltered && outcome.passed === 0 && outcome.failures.length === 0) {
    fail(`${name}: the arguments selected no test that can run here`);
  }
  return outcome;
}

function parseResults(json) {
  try {
    return JSON.parse(json).testResults;
  } catch {
    // The process died before or while it wrote the report.
    return [];
  }
}

/**
 * Returns the end of a run's output: the details of each failure, the skips by reason, the name of each failure, and the totals. The
 * names come last because CI may keep only the end of a long log.
 * @param {readonly Outcome[]} outcomes
 */
export function summaryOf(outcomes) {
  const passed = outcomes.reduce((sum, outcome) => sum + outcome.passed, 0);
  const failures = outcomes.flatMap((outcome) => outcome.failures);
  const skips = Map.groupBy(
    outcomes.flatMap((outcome) => outcome.skips),
    (reason) => reason,
  );
  return [
    ...failures
      .filter(({ detail }) => detail !== '')
      .map(({ name, detail }) => `--- ${name}\n${detail.replace(/^/gm, '  ')}`),
    ...[...skips].map(([reason, { length }]) => `skipped ${length}: ${reason}`).sort(),
    ...failures.map(({ name }) => `FAIL ${name}`),
    `${passed} passed, ${failures.length} failed`,
    '',
  ].join('\n');
}
