// npm run release: takes the steps of a release, which docs/releasing.md describes. package/options.mjs has the arguments.
import { existsSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { build, install } from '../build.mjs';
import { describePacked } from '../package/library.mjs';
import { releaseOptions } from '../package/options.mjs';
import { bundledInConsole } from '../package/program-folder.mjs';
import { has } from '../package/programs.mjs';
import { run } from '../package/run.mjs';
import { findNfpm } from '../package/system-package.mjs';
import { nodeBin, root, toolchainEnv } from '../toolchain.mjs';
import { readManifest } from '../workspace-state.mjs';
import {
  checkPacked,
  checkPackedFrom,
  isSigned,
  OUT,
  packFiles,
  recordOf,
  signFiles,
  verifyFiles,
} from './files.mjs';
import { catchInterruptions, isInterrupted, throwIfInterrupted } from './interruption.mjs';
import { dependenciesOf, reportOutdated } from './outdated.mjs';
import { publishPackages } from './publish.mjs';
import { commitVersion, currentVersion, pendingChangesets } from './version.mjs';

const options = releaseOptions(process.argv.slice(2));

const git = (...args) => run('git', args, { cwd: root }).trim();
const script = (...args) =>
  run(nodeBin, args, { cwd: root, env: toolchainEnv(), stdio: 'inherit' });
const isModified = () => git('status', '--porcelain') !== '';
/** The files of a dry run on a modified tree get a name that no commit has, so that they cannot be signed. */
const commit = () => `${git('rev-parse', 'HEAD')}${isModified() ? '-modified' : ''}`;
const tagName = () => `v${currentVersion()}`;
/** Is empty if the current version has no tag. */
const taggedCommit = () =>
  git('tag', '--list', tagName()) === '' ? '' : git('rev-parse', `refs/tags/${tagName()}^{commit}`);
/** npm runs this script in the root, but a path is meant from where the user typed it. */
const pathOf = (option) => resolve(process.env.INIT_CWD ?? '.', options[option]);

function throwIfFailed(failure) {
  if (failure !== undefined) throw new Error(`${failure.output}\n${failure.problem}.`);
}

/** A version that has a tag must never be released from another commit. */
function refuseSecondRelease() {
  const tagged = taggedCommit();
  if (tagged === '' || tagged === commit()) return;
  throw new Error(
    `${tagName()} is already the release of commit ${tagged.slice(0, 8)}. To release this commit, add a changeset and run all steps.`,
  );
}

/** Nor must it get a second set of signed files, or a second key. To sign the same files with the same key again does no harm. */
function refuseSecondSignature(signature) {
  if (taggedCommit() === '') return;
  const recorded = git('tag', '--list', '--format=%(contents)', tagName()).split('\n');
  const { files, key } = recordOf(signature);
  if (!recorded.includes(files)) {
    throw new Error(
      `${tagName()} is already the release of other files than those in release/. To release these, add a changeset and run all steps.`,
    );
  }
  if (!recorded.includes(key)) {
    throw new Error(
      `${tagName()} is already signed with another key. Sign with the key that "git show ${tagName()}" names.`,
    );
  }
}

const STEPS = {
  async outdated() {
    // Only the console's build knows which packages are in its bundle.
    throwIfFailed(build());
    await reportOutdated({
      platforms: options.platforms,
      packages: [...dependenciesOf(describePacked().dirs), ...bundledInConsole()],
      allowsOldNode: options['allow-old-node'] === true,
    });
  },
  async version() {
    if (pendingChangesets().length > 0) {
      throwIfFailed(install());
      await commitVersion();
    } else if (taggedCommit() !== '') {
      throw new Error(`There is nothing to release: ${tagName()} exists, and no changeset does.`);
    }
    process.stdout.write(`The version is ${currentVersion()}.\n`);
  },
  test() {
    for (const command of ['check', 'all']) script('scripts/test/main.mjs', command);
  },
  pack() {
    if (!options['dry-run']) refuseSecondRelease();
    throwIfFailed(build());
    packFiles(commit(), options);
  },
  check() {
    checkPacked();
    script('scripts/package/artifacts.mjs', `--from=${OUT}`);
  },
  sign() {
    refuseSecondRelease();
    checkPackedFrom(commit());
    signFiles(pathOf('key'), refuseSecondSignature);
  },
  tag() {
    refuseSecondRelease();
    checkPackedFrom(commit());
    if (!isSigned()) throw new Error('The files are not signed. Run the step sign first.');
    refuseSecondSignature();
    if (taggedCommit() === commit()) return;
    const { files, key } = recordOf();
    const message = `Release ${currentVersion()}\n\n${files}\n${key}`;
    git('tag', '--annotate', `--message=${message}`, tagName());
  },
  verify() {
    verifyFiles(pathOf('public-key'));
  },
  async publish() {
    await publishPackages(options.registry);
  },
};

/** Finds now what would otherwise stop the release after an hour of tests. */
function checkConditions() {
  // npm keeps a flag before `--` for itself, and passes it on to `npm publish`, which would then only pretend.
  if (process.env.npm_config_dry_run === 'true') {
    throw new Error('Put --dry-run after the two dashes: npm run release -- --dry-run');
  }
  for (const option of ['key', 'public-key'].filter((name) => options[name] !== undefined)) {
    if (!existsSync(pathOf(option))) throw new Error(`${pathOf(option)} does not exist.`);
    if (!has('minisign')) throw new Error('minisign is not installed.');
  }
  if (options.key !== undefined && /^.*public key/.test(readFileSync(pathOf('key'), 'utf8'))) {
    throw new Error(`${pathOf('key')} is a public key. --key needs the secret key.`);
  }
  if (options.steps.includes('pack') && isSigned()) {
    throw new Error(
      'release/ holds a signed release, which pack would delete. Move the folder out of the clone first.',
    );
  }
  if (options.steps.some((step) => step !== 'verify' && step !== 'publish')) checkTree();
  if (options.steps.includes('pack') && options.os.includes('linux')) findNfpm();
}

function checkTree() {
  const { version } = readManifest(root, 'apps/etcd');
  if (version !== currentVersion()) {
    const remedy = isModified()
      ? 'Set the changes aside with "git stash"'
      : 'Revert the commit that changed the version';
    throw new Error(
      `The packages have version ${version}, but the root has ${currentVersion()}. Only the step version may change them. ${remedy}, and run the command again.`,
    );
  }
  if (options['dry-run'] || !isModified()) return;
  throw new Error(
    `The clone has changes that are not committed. Commit those that belong to the release, and move other files, such as keys, out of the clone:\n${git('status', '--short')}`,
  );
}

function describeClone() {
  const changes = isModified() ? 'changes that are not committed' : 'no other changes';
  return `The clone is at commit ${git('log', '-1', '--format=%h (%s)')}, with version ${currentVersion()} and ${changes}.`;
}

let current = 'The release';
let remaining = options.steps;
catchInterruptions();
try {
  checkConditions();
  for (const step of options.steps) {
    current = `The step ${step}`;
    await throwIfInterrupted();
    const startMs = performance.now();
    await STEPS[step]();
    remaining = remaining.slice(1);
    process.stdout.write(`ok   ${step} (${Math.round((performance.now() - startMs) / 1000)} s)\n`);
  }
} catch (error) {
  if (await isInterrupted()) {
    // The whole command cannot always be repeated, because pack does not replace signed files.
    const only = remaining.map((step) => `--only=${step}`).join(' ');
    process.stderr.write(
      `${current} was interrupted. ${describeClone()} The step can be run again: to continue, run the command with the steps ${only}\n`,
    );
    process.exitCode = 130;
  } else {
    process.stderr.write(`${current} failed. ${error.message}\n`);
    process.exitCode = 1;
  }
}
