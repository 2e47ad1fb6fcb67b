// The steps of a test run. Each calls turbo or vitest once, and returns outcomes for the summary.
import { existsSync, mkdtempDisposableSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { root } from '../toolchain.mjs';
import { runProcess } from './processes.mjs';
import { outcomeOfCheck } from './summary.mjs';

const tool = (name) => join(root, 'node_modules', '.bin', name);
const readJson = (path) => JSON.parse(readFileSync(path, 'utf8'));

export const VITEST = [tool('vitest'), 'run'];
/** The runner has built already. Without `--only`, turbo would restore built files from its cache while another step reads them. */
const TURBO = [
  tool('turbo'),
  'run',
  '--only',
  '--continue=always',
  '--log-order=stream',
  '--log-prefix=task',
];

/** Adds a failure if the process has failed although nothing in it has, as after a crash or a timeout. */
function withExit(name, exit, outcomes) {
  const isExplained =
    exit.problem === undefined || outcomes.some(({ failures }) => failures.length > 0);
  return isExplained ? outcomes : [...outcomes, outcomeOfCheck(name, exit)];
}

/**
 * Runs a command that starts vitest.
 * @returns {Promise<import('./summary.mjs').Outcome[]>}
 */
export async function runTests(command, options) {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'kv-outcomes-'));
  const file = join(folder.path, 'outcomes.json');
  const exit = await runProcess(command, { ...options, env: { KV_OUTCOMES: file } });
  return withExit('the tests', exit, existsSync(file) ? readJson(file) : []);
}

/** Runs tasks of turbo. Each task of each package counts as one check. */
export async function runChecks(tasks, options) {
  // The linter allocates heavily. A larger young generation lets it spend less time in garbage collection.
  const env = tasks.includes('lint') ? { NODE_OPTIONS: '--max-semi-space-size=128' } : {};
  const exit = await runProcess([...TURBO, '--summarize=true', ...tasks], { ...options, env });
  const output = stripVTControlCharacters(exit.output);
  const summary = /^ *Summary: +(.+\.json)/m.exec(output)?.[1];
  if (summary === undefined)
    return [outcomeOfCheck('the checks', { problem: exit.problem ?? 'left no result', output })];
  const outcomes = readJson(summary).tasks.map(({ taskId, execution }) => {
    const prefix = `${taskId.replace('#', ':')}: `;
    const lines = output.split('\n').filter((line) => line.startsWith(prefix));
    return outcomeOfCheck(taskId, {
      problem: execution?.exitCode === 0 ? undefined : 'failed',
      output: lines.map((line) => line.slice(prefix.length)).join('\n'),
    });
  });
  rmSync(summary);
  return withExit('the checks', exit, outcomes);
}
