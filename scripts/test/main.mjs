// The test runner. It builds the workspace, runs tests, and ends with "N passed, N failed". It never reuses an earlier result.
//   main.mjs quick|slow|all [PACKAGE [FILE...] [VITEST_OPTION...]]   one tier or all three, of the workspace or of one package
//   main.mjs here [FILE...] [VITEST_OPTION...]                      the quick and slow tiers of the package in the working directory
//   main.mjs quarter                                                one quarter of the release tier, by the commit or by KV_QUARTER=1..4
//   main.mjs verify [COMMAND...]                                    the checks, each COMMAND as one more check, quick, slow and the quarter
//   main.mjs check [NAME...]                                        the checks alone, or those with a NAME in their name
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
import { filesOfTier, RESULTS, shardOf, WEIGHT_PER_CORE } from './jobs.mjs';
import { interruptProcesses, schedule } from './processes.mjs';
import { outcomeOfCheck, summaryOf } from './report.mjs';
import { chooseQuarter, currentCommit, QUARTERS } from './rotation.mjs';
import { tierOf } from './tiers.mjs';

const TIERS_OF_COMMAND = {
  quick: ['quick'],
  slow: ['slow'],
  here: ['quick', 'slow'],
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

/** Lines that are printed before the first job and again before the summary, because CI may keep only the end of a long log. */
const notes = [];

function quarterJobs() {
  let quarter;
  try {
    quarter = chooseQuarter(process.env['KV_QUARTER'], currentCommit());
  } catch (error) {
    refuse(error.message);
  }
  const all = filesOfTier('release');
  const files = shardOf(all, quarter.number, QUARTERS);
  notes.push(
    `release tier: quarter ${quarter.number} of ${QUARTERS}, because ${quarter.reason}. It has ${files.length} of the ${all.length} files.`,
    `To run only this quarter: KV_QUARTER=${quarter.number} npm run test:quarter`,
  );
  return testJobs('release', files);
}

function namedChecks(names) {
  const all = checkJobs();
  const named = names.flatMap((part) => {
    const found = all.filter(({ name }) => name.includes(part));
    return found.length > 0 ? found : refuse(`No check has "${part}" in its name.`);
  });
  return names.length === 0 ? all : [...new Set(named)];
}

/** Returns the jobs in phases. A phase starts when the previous one has finished. Jobs in the background belong to no phase. */
function plan(command, args) {
  if (command === 'lint') return [lintJobs()];
  if (command === 'check') return [namedChecks(args)];
  if (command === 'quarter') {
    return args.length === 0 ? [quarterJobs()] : refuse('Choose the quarter with KV_QUARTER.');
  }
  if (command === 'verify') {
    const more = args.map((line) =>
      checkJob({ name: line, command: ['sh', '-c', line], seconds: 300 }),
    );
    // The slow tier and the quarter come second, because a COMMAND may install programs that they need.
    return [
      [...checkJobs(true), ...more, ...testJobs('quick')],
      [...testJobs('slow'), ...quarterJobs()],
    ];
  }
  const tiers = TIERS_OF_COMMAND[command] ?? refuse(`Unknown command: ${command}`);
  if (command === 'here') return [[packageJob(relative(root, process.cwd()), tiers, args)]];
  if (args.length === 0) return [ownShard(tiers.flatMap((tier) => testJobs(tier)))];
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
if (['slow', 'quarter', 'verify', 'all'].includes(command)) process.env['KV_CLIENTS'] ??= '1';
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

function printNotes() {
  for (const note of notes) process.stdout.write(`${note}\n`);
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
  printNotes();
  const cores = Math.min(availableParallelism(), CORES_MAX);
  // Clusters of daemons spend much of their time waiting, but another job at their priority would starve them when they have work.
  const inBackground = phases.flat().filter((job) => job.isBackground);
  const background = schedule(inBackground, cores, runJob);
  for (const jobs of phases) {
    const inForeground = jobs.filter((job) => !job.isBackground);
    await schedule(inForeground, WEIGHT_PER_CORE * cores, runJob);
  }
  await background;
  printNotes();
} else {
  process.stderr.write(buildFailure.output);
  outcomes.push(outcomeOfCheck('build', buildFailure));
}
process.stdout.write(summaryOf(outcomes));
process.exitCode = outcomes.some(({ failures }) => failures.length > 0) ? 1 : 0;
