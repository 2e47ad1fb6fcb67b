// Chooses test files: those that a command names, and the part of the release tier that a CI run takes.
import { spawnSync } from 'node:child_process';
import { globSync } from 'node:fs';
import { join } from 'node:path';
import { slashed } from '../platforms.mjs';
import { root } from '../toolchain.mjs';
import { packageDirs, readManifest } from '../workspace-state.mjs';
import { shardOf } from './durations.mjs';

const PARTS = 10;

/** Returns the absolute paths of the files that match a glob in these packages. */
export function testFiles(glob, dirs = packageDirs(root)) {
  const patterns = dirs.map((dir) => `${dir}/${glob}`);
  return globSync(patterns, { cwd: root, exclude: ['**/node_modules', '**/dist'] }).map((path) =>
    slashed(join(root, path)),
  );
}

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
  if (dir !== undefined && rest.length === 0)
    return [...testFiles('**/*.test.ts', [dir]), ...ofTier, ...options];
  if (dir === undefined && !/[./]/.test(target))
    throw new Error(`${target} is not a package or a path. The packages: ${dirs.join(', ')}`);

  const all = testFiles('**/*.test.ts', dir === undefined ? dirs : [dir]);
  const named = (dir === undefined ? words : rest).flatMap((part) => {
    const found = all.filter((path) => path === part || path.includes(part, root.length));
    if (found.length === 0) throw new Error(`No test file matches ${part}.`);
    return found;
  });
  return [...named, ...options];
}

/**
 * Returns the number of the part, from 1, and the reason for it. The same commit always gets the same part, so a failure can be repeated.
 * @param {string | undefined} chosen The value of `KV_PART`.
 * @param {string | undefined} commit
 */
export function choosePart(chosen, commit) {
  if (chosen !== undefined && chosen !== '') {
    const number = Number(chosen);
    if (Number.isInteger(number) && number >= 1 && number <= PARTS) {
      return { number, reason: 'KV_PART chose it' };
    }
    throw new Error(`KV_PART must be a number from 1 to ${PARTS}, but is ${chosen}.`);
  }
  if (commit === undefined) return { number: 1, reason: 'there is no commit to choose one' };
  const short = commit.slice(0, 8);
  return { number: (parseInt(short, 16) % PARTS) + 1, reason: `commit ${short} chose it` };
}

/** Returns the files of this run's part, and a note that says how to repeat it. The whole tier does not fit into one CI run. */
export function partOfRun(chosen = process.env['KV_PART']) {
  const { status, stdout } = spawnSync('git', ['rev-parse', 'HEAD'], {
    cwd: root,
    encoding: 'utf8',
  });
  const { number, reason } = choosePart(chosen, status === 0 ? stdout : undefined);
  return {
    files: shardOf(testFiles('**/*.release.test.ts'), number, PARTS),
    note: `This run has part ${number} of the release tier, because ${reason}. To repeat it: KV_PART=${number} npm run test:part`,
  };
}
