// The packages for apt and dnf, which nfpm makes from the archive's folder. They have no scripts, no unit, and no file in /var.
// So they can be installed beside etcd's own packages, a package manager never restarts a member, and a removal cannot delete its data.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { root } from '../toolchain.mjs';
import { readManifest } from '../workspace-state.mjs';
import { has } from './programs.mjs';
import { architectures, run } from './run.mjs';

/** The unit in deploy/ expects the programs here. */
const PREFIX = '/opt/kv';
/** The names etcd, etcdctl and etcdutl in /usr/bin belong to etcd's packages. */
const LINKS = ['kvctl', 'kvutl'];

/** nfpm cannot leave an rpm uncompressed, but level 0 of gzip only stores. */
const FORMATS = {
  deb: { manager: 'apt', depends: ['libc6 (>= 2.34)', 'libstdc++6'], uncompressed: 'none' },
  rpm: { manager: 'dnf', depends: ['glibc >= 2.34', 'libstdc++'], uncompressed: 'gzip:0' },
};

export const SYSTEM_PACKAGES = Object.keys(FORMATS);

export function findNfpm() {
  const found = ['nfpm', join(root, '.toolchain/nfpm/bin/nfpm')].find(has);
  if (found !== undefined) return found;
  throw new Error(
    'The .deb and the .rpm need nfpm (https://nfpm.goreleaser.com). Put it on the PATH, or run `.ci/prepare release`, which builds it with Go.',
  );
}

/** Writes a package of the format `kind`. `work` is a folder for temporary files. */
export function writeSystemPackage({ target, kind, folder, work, arch, seconds, compress }) {
  const { manager, depends, uncompressed } = FORMATS[kind];
  const { version, description, license } = readManifest(root, '.');
  // "kvutl cluster apply --archive" does not replace a folder that has this file.
  const marker = join(work, 'installed-by');
  writeFileSync(marker, manager);
  // nfpm applies `mtime` only to folders and links, and takes the time of a file from the disk.
  run('find', [folder, marker, '-type', 'f', '-exec', 'touch', `--date=@${seconds}`, '{}', '+']);
  const config = {
    name: 'kv',
    version,
    arch: architectures[arch],
    description,
    license,
    maintainer: 'The kv authors',
    section: 'database',
    mtime: new Date(seconds * 1000).toISOString(),
    depends,
    contents: [
      { src: folder, dst: PREFIX, type: 'tree' },
      { src: marker, dst: `${PREFIX}/lib/installed-by`, file_info: { mode: 0o644 } },
      // apt runs needrestart, which would restart a member whose programs it has just replaced.
      {
        src: join(folder, 'deploy', 'needrestart.conf'),
        dst: '/etc/needrestart/conf.d/kv.conf',
        type: 'config',
        packager: 'deb',
        file_info: { mode: 0o644 },
      },
      ...LINKS.map((name) => ({
        src: `${PREFIX}/bin/${name}`,
        dst: `/usr/bin/${name}`,
        type: 'symlink',
        file_info: { mode: 0o777 },
      })),
    ],
    [kind]: {
      compression: compress ? 'zstd' : uncompressed,
      // The default is this machine's name, which would make two builds of one commit differ.
      ...(kind === 'rpm' && { buildhost: 'localhost' }),
    },
  };
  // nfpm reads YAML, of which JSON is a subset.
  const path = join(work, 'nfpm.yaml');
  writeFileSync(path, JSON.stringify(config));
  run(findNfpm(), ['package', `--config=${path}`, `--packager=${kind}`, `--target=${target}`]);
}
