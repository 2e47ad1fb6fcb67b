/** Locates the programs under test: this checkout's, our releases', and etcd's. A path is returned whether or not the program exists. */
import { spawnSync } from 'node:child_process';
import { existsSync, globSync } from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join } from 'node:path';

export { TOO_OLD_RELEASE } from '../../../scripts/releases.mjs';

export const ROOT: string = join(import.meta.dirname, '..', '..', '..');
/** The folder with the launchers that users run. */
export const BIN: string = join(ROOT, 'bin');
export const DAEMON: string = join(ROOT, 'apps/etcd/dist/main.js');
export const KVCTL: string = join(ROOT, 'apps/etcdctl/dist/main.js');
export const KVUTL: string = join(ROOT, 'apps/etcdutl/dist/main.js');

/** The version of etcd that we are compared with. */
export const REFERENCE_VERSION = '3.7.1';

export type EtcdProgram = 'etcd' | 'etcdctl' | 'etcdutl' | 'benchmark' | 'bbolt';

/** The reference is in the folder `$REF`, by default `~/ref`. Other versions are in subfolders such as `v3.5.17`. */
export function etcdFolder(version: string = REFERENCE_VERSION): string {
  const folder = process.env['REF'] ?? join(homedir(), 'ref');
  return version === REFERENCE_VERSION ? folder : join(folder, `v${version}`);
}

/** The version `3.4` is Debian's server, which `.ci/prepare` unpacks. */
export function etcdPath(name: EtcdProgram = 'etcd', version?: string): string {
  if (version !== '3.4') return join(etcdFolder(version), name);
  return process.env['ETCD_34'] ?? join(ROOT, '.toolchain/etcd-3.4/usr/bin/etcd');
}

/** Returns the installed versions of etcd other than the reference. */
export function otherEtcdVersions(): readonly string[] {
  return globSync('v*/etcd', { cwd: etcdFolder() })
    .map((path) => dirname(path).slice(1))
    .sort();
}

/** The exit code of `released.mjs` when this machine cannot build a release, as in a shallow clone. */
const NOT_AVAILABLE = 3;
const releaseFolders = new Map<string | undefined, string>();

/** Returns the checkout of one of our releases, by default the latest. The first call on a machine builds it, in about a minute. */
export function releaseFolder(commit?: string): string {
  const folder = releaseFolders.get(commit) ?? buildRelease(commit);
  releaseFolders.set(commit, folder);
  return folder;
}

function buildRelease(commit: string | undefined): string {
  const args = [join(ROOT, 'scripts/released.mjs'), ...(commit === undefined ? [] : [commit])];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, {
    encoding: 'utf8',
    maxBuffer: Infinity,
  });
  if (status === NOT_AVAILABLE) return join(ROOT, 'node_modules/.released/not-available');
  if (status !== 0) throw new Error(`the release was not built: ${stderr}`);
  return stdout.trim();
}

export function releasePath(name: 'etcd' | 'kvutl' = 'etcd', commit?: string): string {
  return join(releaseFolder(commit), 'bin', name);
}

/** Returns the words that run a program. A script runs on the Node of this process. */
export function commandOf(program: string): readonly [string, ...string[]] {
  return /\.m?[jt]s$/.test(program) ? [process.execPath, program] : [program];
}

/**
 * Returns the variable that turns on Node's compile cache, which saves a third of the CPU time that our programs spend on loading. Node
 * writes the cache only on a normal exit, and most tests kill their daemons, so a run of `--help` fills it.
 */
export function withCompileCache(): Readonly<Record<string, string>> {
  const env = { NODE_COMPILE_CACHE: join(ROOT, 'node_modules/.cache/compiled') };
  if (!existsSync(env.NODE_COMPILE_CACHE)) spawnSync(process.execPath, [DAEMON, '--help'], { env });
  return env;
}
