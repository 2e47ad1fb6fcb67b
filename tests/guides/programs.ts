/** Provides the programs that guides use: ours from the archive, the system's tools without Node, and what a page says that it needs. */
import { execFile, spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { homedir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { releasedDaemon } from '../old/released-version.js';
import type { Need } from './page.js';

export const ROOT = fileURLToPath(new URL('../..', import.meta.url));
/** A folder with `bin/`, such as the checkout, that replaces the packed archive. */
const PROGRAMS = process.env['KV_GUIDE_PROGRAMS'];
/** A reader may lack these programs, so a guide must not find them by accident. */
const HIDDEN =
  /^(age|age-keygen|node|nodejs|npm|npx|jq|etcd|etcdctl|etcdutl|promtool|helm|kube-apiserver|kubectl)$/;

const run = promisify(execFile);

function find(program: string): string | undefined {
  const { status, stdout } = spawnSync('sh', ['-c', 'command -v "$0"', program]);
  return status === 0 ? resolve(stdout.toString().trim()) : undefined;
}

/** Whether our programs can be provided. Packing takes libraries from Debian's packages. */
export function canProvideArchive(): boolean {
  return PROGRAMS !== undefined || ['apt-get', 'dpkg-deb'].every((name) => find(name));
}

/** Packs the archive for this processor and unpacks it in `folder`. Returns the archive's folder; the tar file is beside it. */
export async function provideArchive(folder: string): Promise<string> {
  if (PROGRAMS !== undefined) return resolve(ROOT, PROGRAMS);
  const flags = ['--only=archive', `--arch=${process.arch}`, '--no-compress', `--out=${folder}`];
  await run(process.execPath, [join(ROOT, 'scripts/package/main.mjs'), ...flags]);
  const tar = readdirSync(folder).find((name) => name.endsWith('.tar')) ?? '';
  await run('tar', ['-xf', tar], { cwd: folder });
  return join(folder, tar.replace(/\.tar$/, ''));
}

/** Fills the new `folder` with links to the system's programs, except the hidden ones. */
export function linkSystemTools(folder: string): void {
  mkdirSync(folder);
  const links = new Map<string, string>();
  for (const from of ['/sbin', '/usr/sbin', '/bin', '/usr/bin'].filter(existsSync)) {
    for (const name of readdirSync(from)) links.set(name, join(from, name));
  }
  for (const [name, path] of links) {
    if (!HIDDEN.test(name)) symlinkSync(path, join(folder, name));
  }
}

/** What a need adds to the guide's environment. */
export interface Provision {
  readonly env?: Readonly<Record<string, string>>;
  /** The paths of programs to put on the PATH. */
  readonly programs?: readonly string[];
}

/** Packs the embedded store and the client, and installs them in an empty folder. A guide cannot do that, because it has no network. */
async function installEmbedded(folder: string): Promise<string> {
  const out = mkdtempSync(join(folder, 'tarballs-'));
  await run(process.execPath, [
    join(ROOT, 'scripts/package/main.mjs'),
    '--only=embedded',
    `--out=${out}`,
  ]);
  const cwd = mkdtempSync(join(folder, 'application-'));
  writeFileSync(join(cwd, 'package.json'), '{}\n');
  const tarballs = readdirSync(out).map((name) => join(out, name));
  await run('npm', ['install', '--no-audit', '--no-fund', '--prefer-offline', ...tarballs], {
    cwd,
  });
  return cwd;
}

/** Returns undefined if this machine lacks what is needed. Files that it creates go into `folder`. */
export async function provide(need: Need, folder: string): Promise<Provision | undefined> {
  switch (need) {
    case 'age': {
      const programs = ['age', 'age-keygen'].map(find);
      return programs.every((path) => path !== undefined) ? { programs } : undefined;
    }
    case 'archive':
      return PROGRAMS === undefined ? {} : undefined;
    case 'embedded':
      return { env: { INSTALLED: await installEmbedded(folder) }, programs: [process.execPath] };
    case 'etcd': {
      const REF = resolve(process.env['REF'] ?? join(homedir(), 'ref'));
      const isThere = ['etcd', 'etcdctl', 'etcdutl'].every((name) => existsSync(join(REF, name)));
      return isThere ? { env: { REF } } : undefined;
    }
    case 'previous': {
      const daemon = await releasedDaemon();
      return daemon === undefined ? undefined : { env: { PREVIOUS: dirname(daemon) } };
    }
    case 'moto': {
      const MOTO_SERVER = find(process.env['MOTO_SERVER'] ?? 'moto_server');
      const isThere = MOTO_SERVER !== undefined && spawnSync(MOTO_SERVER, ['--help']).status === 0;
      return isThere ? { env: { MOTO_SERVER } } : undefined;
    }
    case 'helm':
    case 'promtool':
    case 'kube-apiserver': {
      const programs = (need === 'kube-apiserver' ? [need, 'kubectl'] : [need]).map(find);
      return programs.every((path) => path !== undefined) ? { programs } : undefined;
    }
  }
}
