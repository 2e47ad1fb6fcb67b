// npm run release: takes the steps of a release, which docs/releasing.md describes. package/options.mjs has the arguments.
import { existsSync } from 'node:fs';
import { resolve } from 'node:path';
import { build, install } from '../build.mjs';
import { releaseOptions } from '../package/options.mjs';
import { has } from '../package/programs.mjs';
import { run } from '../package/run.mjs';
import { nodeBin, root, toolchainEnv } from '../toolchain.mjs';
import { checkPackedFrom, OUT, packFiles, signFiles, verifyFiles } from './files.mjs';
import { publishPackages } from './publish.mjs';
import { currentVersion, pendingChangesets, raiseVersion } from './version.mjs';

const options = releaseOptions(process.argv.slice(2));

const git = (...args) => run('git', args, { cwd: root }).trim();
const script = (...args) =>
  run(nodeBin, args, { cwd: root, env: toolchainEnv(), stdio: 'inherit' });
const isModified = () => git('status', '--porcelain') !== '';
/** The files of a dry run on a modified tree get a name that no commit has, so that they cannot be signed. */
const commit = () => `${git('rev-parse', 'HEAD')}${isModified() ? '-modified' : ''}`;
const tagName = () => `v${currentVersion()}`;
const taggedCommit = () => git('for-each-ref', '--format=%(*objectname)', `refs/tags/${tagName()}`);
/** npm runs this script in the root, but a path is meant from where the user typed it. */
const pathOf = (option) => resolve(process.env.INIT_CWD ?? '.', options[option]);

function throwIfFailed(failure) {
  if (failure !== undefined) throw new Error(`${failure.output}\n${failure.problem}.`);
}

const STEPS = {
  version() {
    if (pendingChangesets().length > 0) {
      throwIfFailed(install());
      const version = raiseVersion();
      git('commit', '--quiet', '--all', `--message=Release ${version}`);
    } else if (taggedCommit() !== '') {
      throw new Error(`There is nothing to release: ${tagName()} exists, and no changeset does.`);
    }
    process.stdout.write(`The version is ${currentVersion()}.\n`);
  },
  test() {
    for (const command of ['check', 'all']) script('scripts/test/main.mjs', command);
  },
  pack() {
    throwIfFailed(build());
    packFiles(commit(), options.arch);
  },
  check() {
    script('scripts/package/artifacts.mjs', `--from=${OUT}`);
  },
  sign() {
    checkPackedFrom(commit());
    signFiles(pathOf('key'));
  },
  tag() {
    checkPackedFrom(commit());
    if (taggedCommit() === commit()) return;
    git('tag', '--annotate', `--message=Release ${currentVersion()}`, tagName());
  },
  verify() {
    verifyFiles(pathOf('public-key'));
  },
  publish() {
    publishPackages(options.registry);
  },
};

/** Finds now what would otherwise stop the release after an hour of tests. */
function checkConditions() {
  for (const option of ['key', 'public-key'].filter((name) => options[name] !== undefined)) {
    if (!existsSync(pathOf(option))) throw new Error(`${pathOf(option)} does not exist.`);
    if (!has('minisign')) throw new Error('minisign is not installed.');
  }
  const usesTree = options.steps.some((step) => step !== 'verify' && step !== 'publish');
  if (usesTree && !options['dry-run'] && isModified()) {
    throw new Error('The clone has changes that are not committed. Commit them first.');
  }
}

let current = 'The release';
try {
  checkConditions();
  for (const step of options.steps) {
    current = `The step ${step}`;
    const startMs = performance.now();
    STEPS[step]();
    process.stdout.write(`ok   ${step} (${Math.round((performance.now() - startMs) / 1000)} s)\n`);
  }
} catch (error) {
  process.stderr.write(`${current} failed. ${error.message}\n`);
  process.exitCode = 1;
}
