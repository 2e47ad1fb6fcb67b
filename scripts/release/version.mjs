// The version has one source, the package.json in the root. This module raises it, and writes its copies and the changelog.
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { run } from '../package/run.mjs';
import { nodeBin, pnpmScript, root, toolchainEnv } from '../toolchain.mjs';
import { readManifest } from '../workspace-state.mjs';

/**
 * The forms in which a file names the current version. A bare version is never one of them: it is a statement about that release, such as
 * "members of release 0.3.0 ignore this field", and stays true.
 */
const CURRENT_VERSION = [
  // The name of a release file.
  /(?<=\bkv-(?:[a-z]+-)*)\d+\.\d+\.\d+(?=-linux-|\.tgz)/g,
  // The tag of the image, which begins with the version of etcd.
  /(?<=(?:\betcd:|\bimageTag: )\d+\.\d+\.\d+-)\d+\.\d+\.\d+/g,
  // A constant in code that cannot read its package.json, because applications bundle it.
  /(?<=\bPACKAGE_VERSION = ')\d+\.\d+\.\d+/g,
];
const COPYING_FILES = ['*.md', 'deploy/*', '*/src/*version.ts'];
/** These files name the files of earlier releases. */
const HISTORY = ['CHANGELOG.md', '.changeset', 'compatibility', 'docs/guides/upgrade.md'];

/** The headings of the changelog by the kind of a change. A changeset belongs to the first kind that it names. */
const HEADINGS = { major: 'Breaking changes', minor: 'Features', patch: 'Fixes' };

const read = (path) => readFileSync(join(root, path), 'utf8');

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
 * @returns {string[]}
 */
export function outdatedFiles(version) {
  const paths = [...COPYING_FILES, ...HISTORY.map((path) => `:!${path}`)];
  // Unlike `git ls-files`, this leaves out a file that has been deleted but is still in the index.
  return run('git', ['grep', '-lzE', '[0-9]+[.][0-9]+[.][0-9]+', '--', ...paths], { cwd: root })
    .split('\0')
    .filter((path) => path !== '' && withVersion(read(path), version) !== read(path));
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
    const kind = Object.keys(HEADINGS).find((each) =>
      new RegExp(`:\\s*['"]?${each}\\b`).test(packages),
    );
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
export function pendingChangesets() {
  return globSync('.changeset/*.md', { cwd: root, exclude: ['**/README.md'] })
    .sort()
    .map(read);
}

/** Raises the version in the working tree as the changesets ask, and deletes them. Returns the new version. */
export function raiseVersion() {
  const pnpm = (...args) => run(nodeBin, [pnpmScript, ...args], { cwd: root, env: toolchainEnv() });
  const changesets = pendingChangesets();
  // Changesets raises all packages together, but it does not know the root.
  pnpm('exec', 'changeset', 'version');
  const { version } = readManifest(root, 'apps/etcd');
  if (version === currentVersion()) throw new Error('No changeset asks for a new version.');
  const rewrite = (path, change) => writeFileSync(join(root, path), change(read(path)));
  rewrite('package.json', (text) => text.replace(/(?<="version": ")[^"]+/, version));
  rewrite('CHANGELOG.md', (text) => withSection(text, version, changesets));
  const copying = outdatedFiles(version);
  for (const path of copying) rewrite(path, (text) => withVersion(text, version));
  // A longer version changes the width of tables.
  pnpm('exec', 'prettier', '--write', '--ignore-unknown', ...copying);
  return version;
}
