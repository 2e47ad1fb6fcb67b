// Compares the promises of docs/guarantees.md with the tests that have passed in a run.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../toolchain.mjs';
import { failure } from './summary.mjs';

/**
 * Returns the paths of each promise's tests, relative to the root. A promise is an item of a list: its name in bold, its meaning, and its tests.
 * @returns {ReadonlyMap<string, readonly string[]>}
 */
export function readPromises() {
  const text = readFileSync(join(root, 'docs', 'guarantees.md'), 'utf8');
  const items = text.matchAll(/^- \*\*([a-z]+)\*\*:(.*?)(?=^- |^$)/gms);
  return new Map(
    [...items].map(([, name, item]) => {
      const tests = [...item.matchAll(/`([^`\s]+\.test\.ts)`/g)].map(([, path]) =>
        /^(apps|tests)\//.test(path) ? path : `packages/${path}`,
      );
      return [name, tests];
    }),
  );
}

/** A promise names files and not single tests, so any test that was skipped could be the one that proves it. */
function problemOf(outcome) {
  if (outcome === undefined) return 'did not run';
  if (outcome.failures.length > 0) return 'failed';
  if (outcome.skips.length > 0) return `skipped a test, because ${outcome.skips[0]}`;
  return outcome.passed === 0 ? 'has no test' : undefined;
}

/**
 * Returns a failure for each promise that has no file in which every test has passed.
 * @param {readonly import('./summary.mjs').Outcome[]} outcomes
 * @param {ReadonlyMap<string, readonly string[]>} [promises]
 * @returns {import('./summary.mjs').Outcome[]}
 */
export function checkPromises(outcomes, promises = readPromises()) {
  const byPath = new Map(outcomes.map((outcome) => [outcome.path, outcome]));
  const failures = [...promises].flatMap(([name, paths]) => {
    const problems = paths.map((path) => problemOf(byPath.get(path)));
    if (problems.includes(undefined)) return [];
    const detail = paths.map((path, at) => `${path} ${problems[at]}`).join('\n');
    return [failure(`the promise "${name}" has no test that passed`, detail)];
  });
  return [{ passed: failures.length === 0 ? 1 : 0, skips: [], failures }];
}
