/** Finds the other parts of the installation that this kvutl belongs to. */
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { readBuild } from '@kv/base/build';
import { failure } from '../utility.js';

/** The folder that has this package: `apps` in a checkout, and `lib` in the archive and the npm tarball. */
const PACKAGES = resolve(import.meta.dirname, '../../..');

/** The folder that has `bin` and `deploy`, if this is the archive or a checkout. */
export const INSTALLATION: string = resolve(PACKAGES, '..');

/** Returns the entry module of the daemon. The PATH is not searched, because the `etcd` there may be the original. */
export function findDaemon(): string {
  const moduleFolders = createRequire(import.meta.url).resolve.paths('etcd') ?? [];
  const found = [
    join(PACKAGES, 'etcd'),
    ...moduleFolders.map((folder) => join(folder, '@kv', 'etcd')),
  ]
    .map((folder) => join(folder, 'dist', 'main.js'))
    .find((path) => existsSync(path));
  if (found !== undefined) return found;
  throw failure('the daemon is not installed beside kvutl. Install the package @kv/etcd too');
}

/** `apply` writes the hash of the archive into this file of the installation. */
export const ARCHIVE_MARK = 'lib/archive.sha256';

/** Identifies the programs, so that an install notices when they have been replaced. */
export function describePrograms(): string {
  const { version, commit } = readBuild(pathToFileURL(join(findDaemon(), '../../package.json')));
  const mark = join(INSTALLATION, ARCHIVE_MARK);
  const archive = existsSync(mark)
    ? `archive ${readFileSync(mark, 'utf8').slice(0, 8)}`
    : undefined;
  const details = [commit, archive].filter((each) => each !== undefined).join(', ');
  return details === '' ? version : `${version} (${details})`;
}
