// The version has one source, the package.json in the root. This module raises it, and writes its copies and the changelog.
import { globSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { run } from '../package/run.mjs';
import { root, toolchainEnv } from '../toolchain.mjs';
import { readManifest } from '../workspace-state.mjs';
import { throwIfInterrupted } from './interruption.mjs';

/**
 * The forms in which a file names the current version. A bare version is never one of them: it is a statement about that release, such as
 * "members of release 0.3.0 ignore this field", and stays true.
 */
const CURRENT_VERSION = [
  // The name of a release file.
  /(?<=\bkv-(?:[a-z]+-)*)\d+\.\d+\.\d+(?=-(?:linux|darwin|windows)-|\.tgz)/g,
  // The tag of the image, which begins with the version of etcd.
  /(?<=(?:\betcd:|\bimageTag: |\bappVersion: )\d+\.\d+\.\d+-)\d+\.\d+\.\d+/g,
  // The version of the Helm chart.
  /(?<=^version: )\d+\.\d+\.\d+(?=\nappVersion: )/gm,
  // A constant in code that cannot read its package.json, because applications bundle it.
  /(?<=\bPACKAGE_VERSION = ')\d+\.\d+\.\d+/g,
];
const COPYING_FILES = ['*.md', 'deploy/*', '*/src/*version.ts'];
/** These files name the files of earlier releases. */
const HISTORY = ['CHANGELOG.md', '.changeset', 'tests/compatibility', 'docs/guides/upgrade.md'];

/**
 * The headings of the changelog by the kind of a change. A changeset belongs to the first kind that it names. One with an upgrade step
 * comes first instead, so that an operator finds all steps in one list.
 */
const HEADINGS = {
  upgrade: 'Changes with upgrade steps',
  major: 'Breaking changes',
  minor: 'Features',
  patch: 'Fixes',
};
const UPGRADE_STEP = /^\*\*Upgrade:\*\*/m;

const read = (tree, path) => readFileSync(join(tree, path), 'utf8');

/** @returns {string} */
export const currentVersion = () => readManifest(root, '.').version;

/**
 * Returns `text` with `version` wherever it names the current version.
 * @param {string} text
 * @param {string} version
 * @returns {string}
 */
export function withVersion(text, version) {
  return CURRENT_VERSION.reduce((result, pattern) => result.replace(pattern, version), text);
}

/**
 * Returns the files that name another version than `version` as the current one.
 * @param {string} version
 * @param {string} tree The folder of a working tree.
 * @returns {string[]}
 */
export function outdatedFiles(version, tree = root) {
  const paths = [...COPYING_FILES, ...HISTORY.map((path) => `:!${path}`)];
  // Unlike `git ls-files`, this leaves out a file that has been deleted but is still in the index.
  return run('git', ['grep', '-lzE', '[0-9]+[.][0-9]+[.][0-9]+', '--', ...paths], { cwd: tree })
    .split('\0')
    .filter((path) => path !== '' && withVersion(read(tree, path), version) !== read(tree, path));
}

/**
 * Returns the changelog with a new first section, which has one item for each changeset.
 * @param {string} changelog
 * @param {string} version
 * @param {readonly string[]} changesets The contents of their files.
 */
export function withSection(changelog, version, changesets) {
  const items = changesets.flatMap((changeset) => {
    const [, packages = '', text = ''] = /^\s*---\n(.*?)^---\n(.*)/ms.exec(changeset) ?? [];
    const kind = UPGRADE_STEP.test(text)
      ? 'upgrade'
      : Object.keys(HEADINGS).find((each) => new RegExp(`:\\s*['"]?${each}\\b`).test(packages));
    const item = `- ${text.trim().replace(/\n(?!\n)/g, '\n  ')}`;
    return kind === undefined ? [] : [{ kind, item }];
  });
  const parts = Object.entries(HEADINGS).flatMap(([kind, heading]) => {
    const list = items.filter((each) => each.kind === kind).map(({ item }) => item);
    return list.length === 0 ? [] : [`### ${heading}`, list.join('\n')];
  });
  return changelog.replace(/^(?=## )/m, () => `${[`## ${version}`, ...parts].join('\n\n')}\n\n`);
}

/** Returns the contents of the changesets that no release has consumed yet. */
export function pendingChangesets(tree = root) {
  return globSync('.changeset/*.md', { cwd: tree, exclude: ['**/README.md'] })
    .sort()
    .map((path) => read(tree, path));
}

/** Raises the version in a working tree as the changesets ask, and deletes them. Returns the new version. */
function raiseVersion(tree) {
  const tool = (name, ...args) =>
    run(join(root, 'node_modules', '.bin', name), args, { cwd: tree, env: toolchainEnv() });
  const changesets = pendingChangesets(tree);
  // Changesets raises all packages together, but it does not know the root.
  tool('changeset', 'version');
  const { version } = readManifest(tree, 'apps/etcd');
  if (version === currentVersion()) throw new Error('No changeset asks for a new version.');
  const rewrite = (path, change) => writeFileSync(join(tree, path), change(read(tree, path)));
  rewrite('package.json', (text) => text.replace(/(?<="version": ")[^"]+/, version));
  rewrite('CHANGELOG.md', (text) => withSection(text, version, changesets));
  const copying = outdatedFiles(version, tree);
  for (const path of copying) rewrite(path, (text) => withVersion(text, version));
  // A longer version changes the width of tables.
  tool('oxfmt', '--no-error-on-unmatched-pattern', ...copying);
  return version;
}

/**
 * Raises the version in one commit. The commit is made in a temporary working tree, and the clone changes only by the final fast-forward.
 * So a run that fails or is killed has nothing to undo, and the changesets, the only source of the changelog's text, are never lost.
 */
export async function commitVersion() {
  const git = (cwd, ...args) => run('git', args, { cwd }).trim();
  const tree = resolve(root, git(root, 'rev-parse', '--git-path', 'release-version'));
  // A killed run leaves its tree behind. The two flags --force make git reuse the place even if it is still registered and locked.
  rmSync(tree, { recursive: true, force: true });
  git(root, 'worktree', 'add', '--quiet', '--force', '--force', '--detach', tree, 'HEAD');
  try {
    const version = raiseVersion(tree);
    git(tree, 'commit', '--quiet', '--all', `--message=Release ${version}`);
    const merge = ['merge', '--quiet', '--ff-only', git(tree, 'rev-parse', 'HEAD')];
    await throwIfInterrupted();
    // In a session of its own, git gets no signal from the terminal, and finishes even if this process is killed.
    run('git', merge, { cwd: root, detached: true });
  } finally {
    git(root, 'worktree', 'remove', '--force', tree);
  }
}
