// Chooses test files: those that a command names, or those of whole tiers, divided into the phases of a run.
import { join } from 'node:path';
import { slashed } from '../platforms.mjs';
import { root } from '../toolchain.mjs';
import { filesBelow, packageDirs, readManifest } from '../workspace-state.mjs';
import { secondsOf, shardOf } from './durations.mjs';

/** The projects of vitest that each command runs. An empty list means all of them. */
export const PROJECTS = { quick: ['quick', 'isolated'], slow: ['slow'], all: [] };

/**
 * The slow and release tests whose paths begin like this only compute: they start no member, and need no other program. They can therefore
 * run beside compilers, and before the other programs are installed.
 */
const SIMULATIONS = [
  'bench/src/kubernetes/workload.',
  'packages/backup/src/continuous-backup.',
  'packages/client/test/docs/reference.',
  'packages/engine-',
  'packages/member/',
  'packages/mvcc/src/',
  'packages/proxy/src/grpc/memory.',
  'packages/server/src/threads/large-responses.',
  'tests/simulator/',
  'packages/snapshot/src/early-copy.',
  'packages/snapshot/src/large-store.',
  'packages/testing/test/models/models.',
  'packages/testing/test/models/stalls/',
  'apps/etcdutl/src/cluster/folder/model.',
  'apps/etcdutl/src/interruptions.',
  'apps/etcdutl/src/places.',
  'apps/etcdutl/src/takeover.',
];

const filesByDir = new Map();

/**
 * Returns the absolute paths of the test files in these packages.
 * @type {(dirs: readonly string[]) => string[]}
 */
const testFiles = (dirs) =>
  dirs.flatMap((dir) => {
    if (!filesByDir.has(dir)) {
      const paths = [...filesBelow(join(root, dir))].filter((path) => path.endsWith('.test.ts'));
      filesByDir.set(dir, paths.map(slashed));
    }
    return filesByDir.get(dir);
  });

/**
 * Turns `[PACKAGE [FILE...]] [VITEST_OPTION...]` into the arguments of vitest. `projects` apply unless files are named.
 * @returns {string[]}
 */
export function chosenByArguments(projects, args) {
  const firstOption = args.findIndex((argument) => argument.startsWith('-'));
  const options = firstOption < 0 ? [] : args.slice(firstOption);
  const words = args
    .slice(0, args.length - options.length)
    .map((word) => slashed(word).replace(/^\.\//, ''));
  const namesProject = options.some((option) => option.startsWith('--project'));
  const ofTier = namesProject ? [] : projects.map((name) => `--project=${name}`);
  if (words.length === 0) return [...ofTier, ...options];

  const [target, ...rest] = words;
  const dirs = packageDirs(root);
  const dir = dirs.find(
    (each) =>
      [each, `${each}/`].includes(target) ||
      [target, `@kv/${target}`].includes(readManifest(root, each).name),
  );
  if (dir !== undefined && rest.length === 0) return [...testFiles([dir]), ...ofTier, ...options];
  if (dir === undefined && !/[./]/.test(target))
    throw new Error(`${target} is not a package or a path. The packages: ${dirs.join(', ')}`);

  const all = testFiles(dir === undefined ? dirs : [dir]);
  const named = (dir === undefined ? words : rest).flatMap((part) => {
    const found = all.filter((path) => path === part || path.includes(part, root.length));
    if (found.length === 0)
      throw new Error(`No test file ${dir === undefined ? '' : `in ${dir} `}matches ${part}.`);
    return found;
  });
  return [...named, ...options];
}

/**
 * Reads `--affected` and `--shard=N/M`. Returns undefined if there is any other argument.
 * @param {readonly string[]} args
 * @returns {{ isAffected: boolean, shard: [number, number] | undefined } | undefined}
 */
export function readScope(args) {
  const isAffected = args.includes('--affected');
  // Vitest would accept `--shard 1/8` too, but would divide the files differently and run them in one phase.
  const option = args.find((argument) => /^--shard(=|$)/.test(argument));
  const [, number, count] = /^--shard=(\d+)\/(\d{1,3})$/.exec(option ?? '')?.map(Number) ?? [];
  if (option !== undefined && !(number >= 1 && number <= count))
    throw new Error(`${option} names no part. The second of three parts is --shard=2/3.`);
  if (args.some((argument) => argument !== '--affected' && argument !== option)) {
    if (isAffected) throw new Error('--affected can only be combined with --shard.');
    return undefined;
  }
  return { isAffected, shard: option === undefined ? undefined : [number, count] };
}

/**
 * Without `--`, npm takes an option for its own, and only puts it into the environment. All tests of the tier would then run.
 * @param {NodeJS.ProcessEnv} env
 */
export function refuseOptionsOfNpm(env) {
  const name = ['affected', 'shard', 'record-durations'].find(
    (each) => `npm_config_${each.replace('-', '_')}` in env,
  );
  if (name !== undefined)
    throw new Error(`npm has kept --${name} for itself. Put -- and a space before it.`);
}

/** @type {(dir: string) => string[]} */
export const quickFilesOf = (dir) =>
  testFiles([dir]).filter((path) => !/\.(slow|release)\.test\.ts$/.test(path));

const sum = (numbers) => numbers.reduce((total, each) => total + each, 0);

/** Most quick files are too short to be recorded, and take about this long. */
const QUICK_FILE_SECONDS = 1;

/**
 * Returns the work of these tiers for each phase: the packages with quick tests, longest first, and the absolute paths of the other files.
 * @param {readonly string[]} tiers
 * @param {{ dirs?: string[], shard?: [number, number] }} [scope]
 * @returns {{ packages: string[], simulations: string[], processes: string[] }}
 */
export function workOf(tiers, { dirs = packageDirs(root), shard = [1, 1] } = {}) {
  const durations = new Map();
  for (const dir of tiers.includes('quick') ? dirs : []) {
    const seconds = quickFilesOf(dir).map((path) => secondsOf(path, QUICK_FILE_SECONDS));
    if (seconds.length > 0) durations.set(dir, sum(seconds));
  }
  for (const tier of tiers.filter((name) => name !== 'quick')) {
    for (const path of testFiles(dirs).filter((each) => each.endsWith(`.${tier}.test.ts`)))
      durations.set(path, secondsOf(path));
  }
  const own = shardOf([...durations.keys()], ...shard, (job) => durations.get(job));
  const files = own.filter((job) => !dirs.includes(job));
  const isSimulation = (path) =>
    SIMULATIONS.some((start) => path.startsWith(slashed(join(root, start))));
  return {
    packages: own.filter((job) => dirs.includes(job)),
    simulations: files.filter(isSimulation),
    processes: files.filter((path) => !isSimulation(path)),
  };
}
