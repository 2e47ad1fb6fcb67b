// The folder that runs where there is no Node: Node itself, our programs, and the packages of others that they need.
//   bin/      etcd, kvctl, kvutl, and the latter two under the names of etcd's
//   lib/      node, the shared libraries that an empty Debian lacks, node_modules, and a folder for each package of ours
import {
  copyFileSync,
  cpSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { NODE_VERSION, nodeBin, pnpmScript, root } from '../toolchain.mjs';
import { describePacked, writeLibrary } from './library.mjs';
import { architectures, run } from './run.mjs';

/** The bill of materials, in lib/. */
export const BILL = 'sbom.cdx.json';

/** By name: the package of ours that it runs. */
export const programs = {
  etcd: 'etcd',
  kvctl: 'etcdctl',
  kvutl: 'etcdutl',
  etcdctl: 'etcdctl',
  etcdutl: 'etcdutl',
};

function unpackNode(lib, work, arch) {
  mkdirSync(work, { recursive: true });
  const name = `node-linux-${arch}@${NODE_VERSION}`;
  run('npm', ['pack', '--silent', '--pack-destination', work, name], { cwd: work });
  const [archive] = readdirSync(work);
  run('tar', ['-xf', join(work, archive), '-C', work, 'package/bin/node', 'package/LICENSE']);
  cpSync(join(work, 'package', 'bin', 'node'), join(lib, 'node'));
  cpSync(join(work, 'package', 'LICENSE'), join(lib, 'node.LICENSE'));
  rmSync(work, { recursive: true });
}

/** What third-party packages ship for compilers, bundlers, readers of their source and other processors. Licences stay. */
function isUnused(path, arch) {
  const folders =
    /\/((better-sqlite3|classic-level|fs-native-extensions|rocksdb-js)\/(deps|src)|@types|node-addon-api|undici-types|dist-types|build\/esnext|\.bin|\.pnpm)$/;
  if (folders.test(path)) return true;
  // Either prebuilds/linux-x64.node or prebuilds/linux-x64/NAME.node.
  if (path.includes('/prebuilds/')) {
    return !new RegExp(`/prebuilds/linux-${arch}(\\.node$|/|$)`).test(path) || /musl/.test(path);
  }
  if (/^licen[cs]e/i.test(basename(path))) return false;
  return /\.(map|[cm]?ts|md|markdown|gyp|proto)$|\/(\.modules|\.package-lock|\.pnpm-.*)\.(yaml|json)$/i.test(
    path,
  );
}

/** The packages whose code is in the console's bundle. They are not installed, so npm does not list them. Vite names them with their licences. */
function bundledInConsole() {
  const licenses = readFileSync(join(root, 'packages/console/dist/assets/licenses.txt'), 'utf8');
  return [...licenses.matchAll(/^## (\S+) - (\S+)/gm)].map(([, name, version]) => ({
    type: 'library',
    name,
    version,
    purl: `pkg:npm/${name.replace('@', '%40')}@${version}`,
  }));
}

/**
 * What is in the folder and by whom, as CycloneDX: npm's list of the packages in `work`, and what does not come as a package of npm. Without
 * what differs each time.
 */
function billOfMaterials(work, bindings, libraries, arch) {
  // npm would miss what is only for development.
  const manifest = join(work, 'package.json');
  const { name, version, license, dependencies } = JSON.parse(readFileSync(manifest, 'utf8'));
  const all = { ...dependencies, ...bindings };
  writeFileSync(manifest, JSON.stringify({ name, version, license, dependencies: all }));
  const how = ['--omit=dev', '--sbom-format=cyclonedx', '--sbom-type=application'];
  const bill = JSON.parse(run('npm', ['sbom', ...how], { cwd: work }));
  delete bill.serialNumber;
  delete bill.metadata.timestamp;
  const others = libraries.map((library) => ({
    type: 'library',
    ...library,
    purl: `pkg:deb/debian/${library.name}@${library.version}?arch=${architectures[arch]}`,
  }));
  const node = { type: 'platform', name: 'node', version: NODE_VERSION };
  bill.components.push(
    { ...node, purl: `pkg:generic/node@${NODE_VERSION}` },
    ...others,
    ...bundledInConsole(),
  );
  return `${JSON.stringify(bill, null, 2)}\n`;
}

/** The versions that the lockfile names, for another processor than this one, too. */
function installDependencies(lib, libraries, work, arch) {
  mkdirSync(work, { recursive: true });
  const { dirs, bindings } = describePacked();
  const manifests = dirs.map((dir) => join(dir, 'package.json'));
  for (const file of ['package.json', 'pnpm-lock.yaml', 'pnpm-workspace.yaml', ...manifests]) {
    cpSync(join(root, file), join(work, file));
  }
  const platform = ['--os=linux', `--cpu=${arch}`, '--libc=glibc'];
  const how = ['--prod', '--frozen-lockfile', '--ignore-scripts', '--node-linker=hoisted'];
  run(nodeBin, [pnpmScript, 'install', '--silent', ...how, ...platform], { cwd: work });
  const modules = join(work, 'node_modules');
  // These are links to the manifests above. Our packages are in lib/ itself.
  rmSync(join(modules, '@kv'), { recursive: true, force: true });
  writeFileSync(join(lib, BILL), billOfMaterials(work, bindings, libraries, arch));
  cpSync(modules, join(lib, 'node_modules'), {
    recursive: true,
    filter: (path) => !isUnused(path, arch),
  });
  rmSync(work, { recursive: true });
}

/**
 * Makes `folder`. `system` is where Debian's libraries are unpacked, `libraries` their names and versions, and `work` a folder for what is
 * only needed meanwhile.
 */
export function makeProgramFolder({ folder, system, libraries, work, arch }) {
  const lib = join(folder, 'lib');
  writeLibrary(lib, { types: false });
  unpackNode(lib, work, arch);
  installDependencies(lib, libraries, work, arch);
  mkdirSync(join(lib, 'system'));
  const machine = readdirSync(join(system, 'usr', 'lib')).find((name) => /-linux-gnu$/.test(name));
  const libatomic = join(system, 'usr', 'lib', machine, 'libatomic.so.1');
  copyFileSync(libatomic, join(lib, 'system', 'libatomic.so.1'));
  mkdirSync(join(folder, 'bin'));
  const launcher = readFileSync(join(import.meta.dirname, 'launcher.sh'), 'utf8');
  for (const [name, program] of Object.entries(programs)) {
    const text = launcher.replaceAll('PROGRAM', program);
    writeFileSync(join(folder, 'bin', name), text, { mode: 0o755 });
  }
}
