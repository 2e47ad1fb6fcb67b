/** Locates the binaries of etcd's releases for the migration tests. */
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { reference } from '../old/cluster-process.js';

/**
 * The etcd release whose binaries are directly in the folder `$REF`. Every other one is in a subfolder such as
 * `v3.5.17`.
 */
export const REFERENCE_RELEASE = '3.7.1';

export const kvutl: string = fileURLToPath(
  new URL('../../apps/etcdutl/dist/main.js', import.meta.url),
);

export const kvctl: string = fileURLToPath(
  new URL('../../apps/etcdctl/dist/main.js', import.meta.url),
);

export function programOf(release: string, name: 'etcd' | 'etcdctl' | 'etcdutl'): string {
  const folder = release === REFERENCE_RELEASE ? '' : `v${release}`;
  return join(dirname(reference ?? ''), folder, name);
}

/** Whether both this release and the reference release are installed. */
export function hasRelease(release: string): boolean {
  return reference !== undefined && existsSync(programOf(release, 'etcd'));
}
