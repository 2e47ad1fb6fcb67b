/** Finds kvutl. The code that reads snapshots and backups is in a package above this one, so kvctl runs that program. */
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/** Where kvutl is, seen from this file: in the archive and the package `kv`, in the workspace, and in the package `@kv/etcdctl`. */
const KVUTL_PLACES = [
  '../../etcdutl/dist/main.js',
  '../../../apps/etcdutl/dist/main.js',
  '../../../../etcdutl/dist/main.js',
];

/** Prefers the kvutl of this installation, which need not be on the PATH and has the same version. */
export function kvutlCommand(): readonly [program: string, ...args: string[]] {
  const main = KVUTL_PLACES.map((place) => fileURLToPath(new URL(place, import.meta.url))).find(
    existsSync,
  );
  if (main === undefined) return ['kvutl'];
  return [
    process.execPath,
    ...process.execArgv.filter((flag) => flag === '--disable-sigusr1'),
    main,
  ];
}
