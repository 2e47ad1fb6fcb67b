/** Provides the programs that guides use: ours from the archive, the system's tools without Node, and what a page says that it needs. */
import { execFileSync, spawnSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join, resolve } from 'node:path';
import {
  etcdFolder,
  need,
  packedFolder,
  ROOT,
  succeed,
  tarballsIn,
  type SkipReason,
} from '@kv/harness';
import { installLibraries, LIBRARY_TOOLS } from './libraries.js';
import type { Need } from './page.js';

/** A folder with `bin/`, such as the checkout, that replaces the packed archive. */
const PROGRAMS = process.env['KV_GUIDE_PROGRAMS'];
/** A reader may lack these programs, so a guide must not find them by accident. */
const HIDDEN =
  /^(age|age-keygen|node|nodejs|npm|npx|jq|etcd|etcdctl|etcdutl|promtool|helm|kube-apiserver|kubectl|traefik)$/;

function find(program: string): string {
  return resolve(
    execFileSync('sh', ['-c', 'command -v "$0"', program], { encoding: 'utf8' }).trim(),
  );
}

/** Returns why our programs cannot be provided. Packing takes libraries from Debian's packages. */
export function archiveSkipReason(): SkipReason {
  return PROGRAMS === undefined ? need.programs('apt-get', 'dpkg-deb') : undefined;
}

/** Packs the archive for this processor and unpacks it in `folder`. Returns the archive's folder; the tar file is beside it. */
export async function provideArchive(folder: string): Promise<string> {
  if (PROGRAMS !== undefined) return resolve(ROOT, PROGRAMS);
  const flags = ['--only=archive', `--arch=${process.arch}`, '--no-compress', `--out=${folder}`];
  await succeed(process.execPath, [join(ROOT, 'scripts/package/main.mjs'), ...flags]);
  const tar = readdirSync(folder).find((name) => name.endsWith('.tar')) ?? '';
  await succeed('tar', ['-xf', tar], { cwd: folder });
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
  /** Commands that run in the guide's shell, before its first block. */
  readonly script?: string;
}

/** Packs the embedded store and the client, and installs them in an empty folder. A guide cannot do that, because it has no network. */
async function installEmbedded(folder: string): Promise<string> {
  const cwd = mkdtempSync(join(folder, 'application-'));
  writeFileSync(join(cwd, 'package.json'), '{}\n');
  const tarballs = tarballsIn(await packedFolder('embedded'), 'kv-embedded', 'kv-client');
  await succeed('npm', ['install', '--no-audit', '--no-fund', ...tarballs], {
    cwd,
  });
  return cwd;
}

interface Provider {
  readonly skipReason: () => SkipReason;
  /** Files that it creates go into `folder`. */
  readonly provide: (folder: string) => Provision | Promise<Provision>;
}

const onPath = (...names: readonly string[]): Provider => ({
  skipReason: () => need.programs(...names),
  provide: () => ({ programs: names.map(find) }),
});

/** The commands with which install.md starts the practice cluster. */
export const START_PRACTICE_CLUSTER = `export KVCTL_CLUSTER_DIR="$PWD/practice"
kvutl cluster run practice --background`;

const MOTO_SERVER = process.env['MOTO_SERVER'] ?? 'moto_server';

export const PROVIDERS: Readonly<Record<Need, Provider>> = {
  age: onPath('age', 'age-keygen'),
  archive: {
    skipReason: () => need.available('the packed archive', PROGRAMS === undefined),
    provide: () => ({}),
  },
  cluster: {
    skipReason: () => undefined,
    provide: () => ({ script: START_PRACTICE_CLUSTER }),
  },
  embedded: {
    skipReason: () => undefined,
    provide: async (folder) => ({
      env: { INSTALLED: await installEmbedded(folder) },
      programs: [process.execPath],
    }),
  },
  etcd: {
    skipReason: () => need.etcd(),
    provide: () => ({ env: { REF: resolve(etcdFolder()) } }),
  },
  helm: onPath('helm'),
  'kube-apiserver': onPath('kube-apiserver', 'kubectl'),
  libraries: {
    skipReason: () => need.programs(...LIBRARY_TOOLS),
    provide: async (folder) => ({
      ...(await installLibraries(folder)),
      programs: [process.execPath, find('go'), find('java')],
    }),
  },
  moto: {
    skipReason: () => need.available('moto', spawnSync(MOTO_SERVER, ['--help']).status === 0),
    provide: () => ({ env: { MOTO_SERVER: find(MOTO_SERVER) } }),
  },
  promtool: onPath('promtool'),
  traefik: onPath('traefik'),
};
