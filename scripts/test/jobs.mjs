// Divides test files and checks into jobs. Each job is one process, with a weight and an expected duration for the scheduler.
import { existsSync, globSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { nodeBin, pnpmScript, root, toolchainEnv } from '../toolchain.mjs';
import { packageDirs, readManifest } from '../workspace-state.mjs';
import { runProcess } from './processes.mjs';
import { outcomeOfCheck, outcomeOfTests } from './report.mjs';
import { SKIP_REASONS, skipExplainer } from './skips.mjs';
import { tierOf } from './tiers.mjs';

/**
 * @typedef {object} Job
 * @property {string} name
 * @property {number} weight The share of the machine that the job reserves. One core has room for a weight of `WEIGHT_PER_CORE`.
 * @property {number} seconds
 * @property {boolean} [isBackground] Whether the job runs beside all others, on the CPU time that they leave. It must wait for no timer.
 * @property {() => Promise<import('./report.mjs').Outcome>} run
 */

/** Most tests wait for disks, sockets or timers part of the time, so two ordinary jobs share a core. */
export const WEIGHT_PER_CORE = 2;
/** These jobs run clusters of daemons, which lose their leader when they are starved. Two cores take two of them and one other job. */
const DAEMON_WEIGHT = 1.5;
/** Files are batched up to this duration, because every vitest process spends seconds on loading the same modules. */
const BATCH_SECONDS = 100;
/** Vitest cannot interrupt a test that blocks its event loop, so each process also has a limit. */
const TEST_LIMIT_SECONDS = 15 * 60;
/** A long job gets at least this multiple of its usual duration, so that a slow machine does not fail it. */
const LIMIT_FACTOR = 4;
const CHECK_LIMIT_SECONDS = 25 * 60;
/** A job in the background may get no CPU time until the last test has ended. */
const BACKGROUND_LIMIT_SECONDS = 75 * 60;
/** One process for everything would need more than 4 GiB, and one for each package would compile the linter's own code again each time. */
const LINT_PROCESSES = 8;

/** The folder for the log and the JSON report of each job. */
export const RESULTS = join(root, 'test-results');

const explainSkip = skipExplainer(SKIP_REASONS);
const explainQuickSkip = skipExplainer(SKIP_REASONS.filter(({ isProgram }) => !isProgram));
const resultFile = (name, extension) => join(RESULTS, name.replace(/\W+/g, '-') + extension);

/** Returns the test files of a package, relative to the repository root. */
export function testFilesOf(dir) {
  const options = { cwd: join(root, dir), exclude: ['**/node_modules', '**/dist'] };
  return globSync('**/*.test.ts', options)
    .map((file) => join(dir, file))
    .sort();
}

/** Returns the environment of a test process. The quick tier does not see etcd or moto, so it behaves alike on every machine. */
function testEnv(isQuick) {
  // The user's settings for etcd would change the programs under test, and npm's settings for this script would change nested npm calls.
  const isForeign = (name) =>
    /^ETCD(CTL|UTL)?_|^KV_(SHARD|QUARTER)$|^npm_(?!config_registry$)/.test(name);
  const env = Object.fromEntries(
    Object.entries(toolchainEnv()).filter(([name]) => !isForeign(name)),
  );
  const nowhere = join(RESULTS, 'not-in-the-quick-tier');
  const hidden = isQuick ? { REF: nowhere, ORACLE: nowhere, MOTO_SERVER: nowhere } : {};
  return { ...env, ...hidden, PATH: `${join(root, 'node_modules', '.bin')}:${env.PATH}` };
}

/**
 * Returns a job that runs `files` of the package in `dir` with vitest. With `isLive` the output goes to the terminal and there is no
 * time limit. `options` are passed on to vitest.
 * @returns {Job}
 */
export function vitestJob({ name, dir, files, isLive = false, options = [] }) {
  const isQuick = files.every((file) => tierOf(file).tier === 'quick');
  const report = resultFile(isLive ? `${name} ${process.pid}` : name, '.json');
  const isFiltered = options.some((option) => /^(-t|--testNamePattern|--bail)/.test(option));
  const explain = isQuick ? explainQuickSkip : explainSkip;
  const hasLimit = !isLive && process.env['KV_LONG'] !== '1';
  const seconds = files.reduce((sum, file) => sum + tierOf(file).seconds, 0);
  return {
    name,
    weight: dir === 'apps/etcd' ? DAEMON_WEIGHT : 1,
    seconds,
    async run() {
      rmSync(report, { force: true });
      const exit = await runProcess({
        command: [
          join(root, dir, 'node_modules', '.bin', 'vitest'),
          'run',
          '--root=.',
          `--config=${join(root, 'vitest.config.ts')}`,
          `--outputFile.json=${report}`,
          ...(isLive ? [] : ['--maxWorkers=1']),
          ...files.map((file) => join(root, file)),
          ...options,
        ],
        cwd: join(root, dir),
        env: testEnv(isQuick && !isLive),
        log: isLive ? undefined : resultFile(name, '.log'),
        limitSeconds: hasLimit ? Math.max(TEST_LIMIT_SECONDS, LIMIT_FACTOR * seconds) : undefined,
      });
      return outcomeOfTests({
        name,
        root,
        files,
        exit,
        isFiltered,
        json: existsSync(report) ? readFileSync(report, 'utf8') : undefined,
        explainSkip: isFiltered ? () => 'the arguments did not select them' : explain,
      });
    },
  };
}

/** Returns the test files of a tier, each with its package and its seconds. */
export function filesOfTier(tier) {
  return packageDirs(root)
    .flatMap((dir) => testFilesOf(dir).map((path) => ({ dir, path, ...tierOf(path) })))
    .filter((file) => file.tier === tier);
}

/** Returns the jobs that run the test files of a tier, or only the `chosen` ones. */
export function testJobs(tier, chosen = filesOfTier(tier)) {
  return packageDirs(root).flatMap((dir) => {
    const files = chosen.filter((file) => file.dir === dir).sort((a, b) => b.seconds - a.seconds);
    const batches = [];
    for (const { path, seconds } of files) {
      let batch = batches.find((each) => each.seconds + seconds <= BATCH_SECONDS);
      if (batch === undefined) batches.push((batch = { files: [], seconds: 0 }));
      batch.files.push(path);
      batch.seconds += seconds;
    }
    return batches.map((batch, n) => {
      const part = batches.length > 1 ? ` ${n + 1}/${batches.length}` : '';
      return vitestJob({ name: `${dir} ${tier}${part}`, dir, files: batch.files });
    });
  });
}

/**
 * Divides jobs or files into `count` parts of about equal duration, and returns the part with this number, counted from 1.
 * @template {{ seconds: number }} Item
 * @param {readonly Item[]} jobs
 * @param {number} number
 * @param {number} count
 * @returns {Item[]}
 */
export function shardOf(jobs, number, count) {
  const shards = Array.from({ length: count }, () => ({ jobs: [], seconds: 0 }));
  for (const job of jobs.toSorted((a, b) => b.seconds - a.seconds)) {
    const shortest = shards.reduce((best, each) => (each.seconds < best.seconds ? each : best));
    shortest.jobs.push(job);
    shortest.seconds += job.seconds;
  }
  return shards[number - 1].jobs;
}

/**
 * Returns a job that passes if `command` exits with 0.
 * @returns {Job}
 */
export function checkJob({ name, command, seconds, dir = '.', isBackground = false }) {
  return {
    name,
    weight: 1,
    seconds,
    isBackground,
    async run() {
      const exit = await runProcess({
        command,
        cwd: join(root, dir),
        env: toolchainEnv(),
        log: resultFile(name, '.log'),
        limitSeconds: isBackground ? BACKGROUND_LIMIT_SECONDS : CHECK_LIMIT_SECONDS,
        isBackground,
      });
      return outcomeOfCheck(name, exit);
    },
  };
}

/** Returns the jobs that lint the packages, and one for all other files. */
export function lintJobs(isBackground = false) {
  const dirs = packageDirs(root);
  const lint = (name, args, seconds) => {
    // The type checker allocates heavily. A larger young generation lets it spend less time in garbage collection.
    const eslint = [nodeBin, '--max-semi-space-size=128', 'node_modules/eslint/bin/eslint.js'];
    return checkJob({ name: `lint ${name}`, command: [...eslint, ...args], seconds, isBackground });
  };
  const packages = dirs.map((dir) => ({ dir, seconds: 10 + testFilesOf(dir).length }));
  const parts = Array.from({ length: LINT_PROCESSES }, (_, n) => {
    const part = shardOf(packages, n + 1, LINT_PROCESSES).map(({ dir }) => dir);
    return lint(`${n + 1}/${LINT_PROCESSES}`, part, 100);
  });
  const others = ['.', ...dirs.map((dir) => `--ignore-pattern=${dir}/**`)];
  return [...parts, lint('of the other files', others, 10)];
}

/**
 * Returns the checks that are not tests: lint, format, the types of tests and benchmarks, the packed packages, licences and compatibility.
 * With `isBackground`, those that only compute, and read nothing that a test writes, run in the background.
 */
export function checkJobs(isBackground = false) {
  const computing = (check) => checkJob({ ...check, isBackground });
  const pnpm = (...args) => [nodeBin, pnpmScript, ...args];
  const script = (name) => [nodeBin, join(root, 'scripts', 'package', name)];
  const ofPackage = (dir) => [
    computing({ name: `types of ${dir}`, command: pnpm('run', 'types'), seconds: 5, dir }),
    // Packing the client writes to a folder that the slow tests also use, so these run before them.
    ...(readManifest(root, dir).private === true
      ? []
      : [checkJob({ name: `tarball of ${dir}`, command: script('lint.mjs'), seconds: 10, dir })]),
  ];
  return [
    ...lintJobs(isBackground),
    computing({ name: 'format', command: pnpm('run', 'format'), seconds: 200 }),
    checkJob({ name: 'archive and image', command: script('check.mjs'), seconds: 60 }),
    checkJob({ name: 'licences', command: [nodeBin, 'scripts/check-licences.mjs'], seconds: 5 }),
    computing({
      name: 'types of released versions',
      command: [nodeBin, 'compatibility/types.mjs', 'check', '.'],
      seconds: 70,
    }),
    checkJob({
      name: 'data of released versions',
      command: ['compatibility/data.sh', 'check', '.'],
      seconds: 200,
    }),
    ...packageDirs(root).flatMap(ofPackage),
  ];
}
