// The steps of a test run. Each calls turbo or vitest once, and returns outcomes for the summary.
import { mkdtempDisposableSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { toolCommand } from '../toolchain.mjs';
import { runProcess } from './processes.mjs';
import { outcomeOfCheck } from './summary.mjs';

const readJson = (path) => JSON.parse(readFileSync(path, 'utf8'));

export const VITEST = [...toolCommand('vitest'), 'run'];
/** The runner has built already. Without `--only`, turbo would restore built files from its cache while another step reads them. */
const TURBO = [
  ...toolCommand('turbo'),
  'run',
  '--only',
  '--summarize=true',
  '--continue=always',
  '--log-order=stream',
  '--log-prefix=task',
];

const hasFailed = ({ failures }) => failures.length > 0;

/** Adds the outcomes of processes that have failed although nothing in them has, as after a crash or a timeout. */
const withCrashes = (outcomes, ofProcesses) =>
  outcomes.some(hasFailed) ? outcomes : [...outcomes, ...ofProcesses.filter(hasFailed)];

/** Returns what the reporters of all vitest processes write while `run` lasts. */
async function collectTests(run) {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'kv-outcomes-'));
  const ofProcesses = await run({ KV_OUTCOMES: folder.path });
  return withCrashes(
    readdirSync(folder.path).flatMap((file) => readJson(join(folder.path, file))),
    ofProcesses,
  );
}

/**
 * Runs a command that starts vitest.
 * @returns {Promise<import('./summary.mjs').Outcome[]>}
 */
export function runTests(command, options) {
  return collectTests(async (env) => [
    outcomeOfCheck('the tests', await runProcess(command, { ...options, env })),
  ]);
}

/** Each package gets its own vitest process. Workers that serve all packages grow beyond a gigabyte, and take longer. */
export function runQuickTests(options) {
  return collectTests((env) => runTasks(['test'], { ...options, env }));
}

/** Runs tasks of turbo. Each task of each package counts as one check. */
export async function runTasks(tasks, options) {
  const exit = await runProcess([...TURBO, ...tasks], options);
  const output = stripVTControlCharacters(exit.output);
  const file = /^ *Summary: +(.+\.json)/m.exec(output)?.[1];
  if (file === undefined)
    return [outcomeOfCheck('turbo', { problem: exit.problem ?? 'left no result', output })];
  const summary = readJson(file);
  rmSync(file);
  return outcomesOfTasks(summary, { ...exit, output });
}

/** @returns {import('./summary.mjs').Outcome[]} */
export function outcomesOfTasks({ tasks, execution: { attempted } }, { problem, output }) {
  const lines = output.split(/\r?\n/);
  const outcomes = tasks.map(({ taskId, execution }) => {
    const prefix = `${taskId.replace('#', ':')}: `;
    const own = lines
      .filter((line) => line.startsWith(prefix))
      .map((line) => line.slice(prefix.length));
    return outcomeOfCheck(taskId, {
      problem: execution?.exitCode === 0 ? undefined : 'failed',
      output: own.join('\n'),
    });
  });
  // Turbo exits with 0 after SIGTERM, and lists only the tasks that have ended.
  const unfinished = tasks.length < attempted ? 'did not finish' : undefined;
  return withCrashes(outcomes, [outcomeOfCheck('turbo', { problem: problem ?? unfinished })]);
}
