// The test runner. It builds the workspace, runs tests, and ends with "N passed, N failed". It never reuses an earlier result.
//   main.mjs quick|slow|all [PACKAGE [FILE...] [VITEST_OPTION...]]   one tier or all three, of the workspace or of one package
//   main.mjs here [FILE...] [VITEST_OPTION...]                      the quick and slow tiers of the package in the working directory
//   main.mjs verify [COMMAND...]                                    the checks, each COMMAND as one more check, then quick and slow
//   main.mjs check                                                  the checks alone
//   main.mjs lint                                                   the linter alone
// A FILE is any part of a path. A file that is named runs whichever tier it belongs to.
// With KV_SHARD=2/3, a run of whole tiers takes the second of three parts.
import { rmSync } from 'node:fs';
import { availableParallelism } from 'node:os';
import { relative } from 'node:path';
import { build } from '../build.mjs';
import { root } from '../toolchain.mjs';
import { packageDirs, readManifest } from '../workspace-state.mjs';
import { checkJob, checkJobs, lintJobs, testFilesOf, testJobs, vitestJob } from './jobs.mjs';
import { RESULTS, shardOf, WEIGHT_PER_CORE } from './jobs.mjs';
import { interruptProcesses, schedule } from './processes.mjs';
import { outcomeOfCheck, summaryOf } from './report.mjs';
import { tierOf } from './tiers.mjs';

const TIERS_OF_COMMAND = {
  quick: ['quick'],
  slow: ['slow'],
  here: ['quick', 'slow'],
  verify: ['quick', 'slow'],
  all: ['quick', 'slow', 'release'],
};
/** More cores than this are left unused, because the jobs would then compete for the disk and for memory. */
const CORES_MAX = 8;

function refuse(message) {
  process.stderr.write(`${message}\n`);
  process.exit(2);
}

/** Returns the job for one package. `args` are parts of file paths, followed by options for vitest. */
function packageJob(dir, tiers, args) {
  const firstOption = args.findIndex((argument) => argument.startsWith('-'));
  const filters = firstOption < 0 ? args : args.slice(0, firstOption);
  const all = testFilesOf(dir);
  const named = filters.flatMap((filter) => {
    const found = all.filter((file) => file.includes(filter.replace(/^\.\//, '')));
    return found.length > 0 ? found : refuse(`No test file of ${dir} matches ${filter}.`);
  });
  const files =
    named.length > 0 ? [...new Set(named)] : all.filter((f) => tiers.includes(tierOf(f).tier));
  if (named.length === 0 && files.length < all.length) {
    const others = `${all.length - files.length} of the ${all.length} test files of ${dir}`;
    process.stdout.write(`${others} are in other tiers. To run all: npm run test:all -- ${dir}\n`);
  }
  if (files.length === 0) refuse(`${dir} has no test file in this tier.`);
  return vitestJob({ name: dir, dir, files, isLive: true, options: args.slice(filters.length) });
}

function ownShard(jobs) {
  const shard = process.env['KV_SHARD'] ?? '1/1';
  const [number, count] = /^(\d+)\/(\d+)$/.exec(shard)?.slice(1).map(Number) ?? [];
  if (!(number >= 1 && number <= count)) refuse(`KV_SHARD must look like 2/3, but is ${shard}.`);
  return shardOf(jobs, number, count);
}

/** Returns the jobs in phases. A phase starts when the previous one has finished. */
function plan(command, args) {
  if (command === 'lint') return [lintJobs()];
  if (command === 'check') return [checkJobs()];
  const tiers = TIERS_OF_COMMAND[command] ?? refuse(`Unknown command: ${command}`);
  if (command === 'here') return [[packageJob(relative(root, process.cwd()), tiers, args)]];
  if (command === 'verify') {
    const more = args.map((line) =>
      checkJob({ name: line, command: ['sh', '-c', line], seconds: 300 }),
    );
    // The slow tier comes second, because a COMMAND may install programs that it needs.
    return [[...checkJobs(), ...more, ...testJobs('quick')], testJobs('slow')];
  }
  if (args.length === 0) return [ownShard(tiers.flatMap(testJobs))];
  const [target, ...rest] = args;
  const dirs = packageDirs(root);
  const owner = dirs.find((dir) => `${target}/`.startsWith(`${dir}/`));
  const dir =
    owner ?? dirs.find((each) => [target, `@kv/${target}`].includes(readManifest(root, each).name));
  if (dir === undefined) refuse(`${target} is not a package. The packages: ${dirs.join(', ')}`);
  const isPath = owner !== undefined && target.length > dir.length + 1;
  return [[packageJob(dir, tiers, isPath ? args : rest)]];
}

const [command, ...args] = process.argv.slice(2).filter((argument) => argument !== '--');
if (command === 'all') process.env['KV_LONG'] ??= '1';
if (['slow', 'verify', 'all'].includes(command)) process.env['KV_CLIENTS'] ??= '1';
const phases = plan(command, args);

const outcomes = [];
let isInterrupted = false;

async function runJob(job) {
  if (isInterrupted) return;
  const startMs = performance.now();
  const outcome = await job.run();
  outcomes.push(outcome);
  const seconds = Math.round((performance.now() - startMs) / 1000);
  const verdict = outcome.failures.length === 0 ? 'ok    ' : 'failed';
  process.stdout.write(`${verdict} ${job.name} (${outcome.passed} passed, ${seconds} s)\n`);
  for (const { name } of outcome.failures) process.stdout.write(`         ${name}\n`);
}

const buildFailure = build();
if (buildFailure === undefined) {
  for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) {
    process.on(signal, () => {
      if (!isInterrupted) outcomes.push(outcomeOfCheck('the run', { problem: signal, output: '' }));
      isInterrupted = true;
      interruptProcesses();
    });
  }
  if (phases.flat().length > 1) {
    rmSync(RESULTS, { recursive: true, force: true });
    process.stdout.write(`The output of each job goes to ${relative(root, RESULTS)}/.\n`);
  }
  const capacity = WEIGHT_PER_CORE * Math.min(availableParallelism(), CORES_MAX);
  for (const jobs of phases) await schedule(jobs, capacity, runJob);
} else {
  process.stderr.write(buildFailure.output);
  outcomes.push(outcomeOfCheck('build', buildFailure));
}
process.stdout.write(summaryOf(outcomes));
process.exitCode = outcomes.some(({ failures }) => failures.length > 0) ? 1 : 0;
