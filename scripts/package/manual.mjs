// The manual as users get it, in the archive and on the site.
import { join, relative } from 'node:path';
import { slashed } from '../platforms.mjs';
import { root } from '../toolchain.mjs';
import { copyPages, filesOf } from './pages.mjs';

/** The pages, and the files that a user needs beside them. */
const MANUAL = [
  'CHANGELOG.md',
  'LICENSE',
  'NOTICE',
  'README.md',
  'SECURITY.md',
  'deploy',
  'docs',
  ...['README.md', 'local-store', 'replicated-map', 'service'].map((name) => `examples/${name}`),
  ...['raft', 'wal', 'mvcc', 'lease', 'watch', 'server', 'ctl'].map(
    (name) => `packages/${name}/README.md`,
  ),
  'packages/client/README.md',
  'packages/client/docs',
  'packages/client/examples',
  'packages/embedded/README.md',
  'packages/testing/README.md',
  'proto/kv/admin',
];

/**
 * Writes the manual to the folder `target`, and returns the paths of its files there.
 * @param {string} target
 * @param {(path: string) => string} rename Gives a file another path than the one that it has in the repository.
 * @returns {string[]}
 */
export function writeManual(target, rename = (path) => path) {
  const sources = MANUAL.flatMap((path) => filesOf(join(root, path)));
  const paths = sources.map((source) => rename(slashed(relative(root, source))));
  copyPages(new Map(sources.map((source, n) => [source, join(target, paths[n])])));
  return paths;
}
