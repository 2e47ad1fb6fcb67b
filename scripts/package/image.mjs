// A container image (OCI layout, which Docker reads as well) of the program folder, written directly: it is a few JSON files around tar
// archives, and needs neither root nor a container engine. Its base is Debian's C and C++ libraries, flock, env, and nothing else: no shell, no
// package manager. So the programs begin with the line that names their interpreter.
import { createHash } from 'node:crypto';
import {
  chmodSync,
  cpSync,
  mkdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { programs } from './program-folder.mjs';
import { architectures, archiveFolder } from './run.mjs';

const home = '/usr/local/lib/kv';
/** The working directory of etcd's image, which holds the data of a member without `--data-dir`. */
const workingDirectory = '/var/lib/etcd';

/** How a container starts. Earlier images ran in the root, and the variable lets the programs find files that are still there. */
export const containerConfig = {
  Env: ['PATH=/usr/local/bin:/usr/bin', `KV_WORKING_DIRECTORIES=${workingDirectory}:/`],
  WorkingDir: workingDirectory,
  Cmd: ['etcd'],
  ExposedPorts: { '2379/tcp': {}, '2380/tcp': {} },
};

const users = 'root:x:0:0:root:/:/sbin/nologin\nnobody:x:65534:65534:nobody:/:/sbin/nologin\n';

/**
 * Like launcher.sh, this keeps only the heap's size of NODE_OPTIONS. Node applies the variable before any code runs, so `env` sets it aside,
 * and Node is executed again if it has such an option. Old kernels cut the first line after 127 bytes.
 */
export function imageLauncher(program, folder = home) {
  return `#!/usr/bin/env -S KV_OUTER_NODE_OPTIONS=\${NODE_OPTIONS} NODE_OPTIONS= ${folder}/node --disable-sigusr1
const { env, execPath, execArgv, argv } = process;
const heap = env.KV_OUTER_NODE_OPTIONS.split(/\\s+/).filter((option) => /^"?--max[-_](old|semi)[-_]space[-_]size.*=/.test(option));
if (heap.length > 0 && env.NODE_OPTIONS === '')
  process.execve(execPath, [execPath, ...execArgv, ...argv.slice(1)], { ...env, NODE_OPTIONS: heap.join(' ') });
import('${folder}/${program}/dist/main.js');
`;
}

/**
 * The files of the image, in two layers: `lower` has Debian's libraries already and gets Node, which changes less often than the programs
 * in `upper`.
 */
export function layFiles(folder, lower, upper) {
  const there = join(upper, home);
  mkdirSync(join(lower, home), { recursive: true });
  mkdirSync(there, { recursive: true });
  mkdirSync(join(upper, 'usr/local/bin'), { recursive: true });
  mkdirSync(join(upper, workingDirectory), { recursive: true });
  mkdirSync(join(lower, 'tmp'));
  chmodSync(join(lower, 'tmp'), 0o1777);
  mkdirSync(join(lower, 'etc'), { recursive: true });
  writeFileSync(join(lower, 'etc/passwd'), users);
  cpSync(join(folder, 'lib'), there, { recursive: true });
  rmSync(join(there, 'system'), { recursive: true });
  for (const name of ['node', 'node.LICENSE']) {
    renameSync(join(there, name), join(lower, home, name));
  }
  for (const [name, program] of Object.entries(programs)) {
    writeFileSync(join(upper, 'usr/local/bin', name), imageLauncher(program), { mode: 0o755 });
  }
}

const digestOf = (bytes) => `sha256:${createHash('sha256').update(bytes).digest('hex')}`;

/** Puts content where its digest says, and returns how others refer to it. */
function addBlob(layout, mediaType, bytes) {
  const digest = digestOf(bytes);
  writeFileSync(join(layout, 'blobs/sha256', digest.slice('sha256:'.length)), bytes);
  return { mediaType, digest, size: bytes.length };
}

const oci = 'application/vnd.oci.image';
const json = (value) => Buffer.from(JSON.stringify(value));

/**
 * Writes the image to `target`. `system` holds Debian's libraries, and becomes a part of it. `tag` begins with the version of etcd that we
 * speak: kubeadm chooses the flags by it.
 */
export function writeImage({ target, folder, system, work, arch, tag, seconds }) {
  const upper = join(work, 'upper');
  const layout = join(work, 'layout');
  mkdirSync(join(layout, 'blobs/sha256'), { recursive: true });
  layFiles(folder, system, upper);
  const layers = [system, upper].map((root) => {
    const tar = join(work, 'layer.tar');
    archiveFolder(root, tar, seconds, ['.'], false);
    const bytes = readFileSync(tar);
    const blob = addBlob(layout, `${oci}.layer.v1.tar+gzip`, gzipSync(bytes));
    return { id: digestOf(bytes), blob };
  });
  const created = new Date(seconds * 1000).toISOString();
  const config = {
    created,
    architecture: architectures[arch],
    os: 'linux',
    config: containerConfig,
    rootfs: { type: 'layers', diff_ids: layers.map(({ id }) => id) },
    history: layers.map(() => ({ created, created_by: 'npm run package' })),
  };
  const manifest = {
    schemaVersion: 2,
    mediaType: `${oci}.manifest.v1+json`,
    config: addBlob(layout, `${oci}.config.v1+json`, json(config)),
    layers: layers.map(({ blob }) => blob),
  };
  const name = `localhost/etcd:${tag}`;
  const annotations = {
    'org.opencontainers.image.ref.name': tag,
    'io.containerd.image.name': name,
  };
  const platform = { architecture: architectures[arch], os: 'linux' };
  const entry = { ...addBlob(layout, manifest.mediaType, json(manifest)), platform, annotations };
  const pathOf = ({ digest }) => `blobs/${digest.replace(':', '/')}`;
  const forDocker = {
    Config: pathOf(manifest.config),
    RepoTags: [name],
    Layers: manifest.layers.map(pathOf),
  };
  const files = {
    'oci-layout': { imageLayoutVersion: '1.0.0' },
    'index.json': { schemaVersion: 2, mediaType: `${oci}.index.v1+json`, manifests: [entry] },
    'manifest.json': [forDocker],
  };
  for (const [file, value] of Object.entries(files)) writeFileSync(join(layout, file), json(value));
  archiveFolder(
    layout,
    target,
    seconds,
    ['oci-layout', 'index.json', 'manifest.json', 'blobs'],
    false,
  );
}
