/** Opens every file of the installation that a member may need after its start. `scripts/bundle-daemon.mjs` writes the archive. */
import { existsSync, openSync, readSync, readdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { findNative, findPackage } from '@kv/cli/bundle';
import { HeldCode, stampOf, type Addon, type Extent, type Original } from './loader.js';

/** The archive begins with the extent of its index, as JSON that is padded to this length. */
const HEADER_BYTES = 64;

export const originalOf = (path: string): Original => ({ path, stamp: stampOf(path) });

type Packages = Readonly<Record<'etcd' | 'server' | 'engine' | 'mvcc', string>>;

function findPackages(): Packages {
  const etcd = new URL('../../', import.meta.url);
  const server = findPackage('server', etcd);
  const engine = findPackage('engine', etcd, server);
  const mvcc = findPackage('mvcc', etcd, engine);
  return { etcd: etcd.href, server: server.href, engine: engine.href, mvcc: mvcc.href };
}

/** Holds the file from which a package has loaded its addon. */
function loadedAddon(exports: unknown): Addon | undefined {
  const module = Object.values(createRequire(import.meta.url).cache).find(
    (each) => each?.filename.endsWith('.node') === true && each.exports === exports,
  );
  return module && { ...originalOf(module.filename), descriptor: openSync(module.filename, 'r') };
}

const bindingOf = (name: string, from: string): unknown =>
  createRequire(createRequire(from).resolve(name))('./binding.js');

function sqliteAddon(mvcc: string): Addon | undefined {
  const binding = bindingOf(findNative('better-sqlite3', new URL(mvcc)), mvcc) as {
    getBinding(): unknown;
  };
  return loadedAddon(binding.getBinding());
}

function bcryptAddon({ etcd, server }: Packages): Addon | undefined {
  const entry = findNative('bcrypt', findPackage('member', new URL(etcd), new URL(server)));
  const load = createRequire(entry)('node-gyp-build') as (folder: string) => unknown;
  return loadedAddon(load(dirname(entry)));
}

function optional<T>(find: () => T): T | undefined {
  try {
    return find();
  } catch {
    return undefined;
  }
}

/** The release archive has the libraries that Node needs, and that a system may lack, in lib/system. */
function holdLibraries(etcd: string): readonly number[] {
  const folder = fileURLToPath(new URL('../system', etcd));
  if (dirname(folder) !== dirname(process.execPath) || !existsSync(folder)) return [];
  return readdirSync(folder).map((name) => openSync(join(folder, name), 'r'));
}

/** The descriptors stay open until the process exits. */
export function holdCode(archive: Original, node: Original): HeldCode {
  const descriptor = openSync(archive.path, 'r');
  const header = Buffer.alloc(HEADER_BYTES);
  readSync(descriptor, header, 0, HEADER_BYTES, 0);
  const packages = findPackages();
  return new HeldCode({
    archive,
    descriptor,
    index: JSON.parse(header.toString()) as Extent,
    base: new URL('.', pathToFileURL(archive.path)).href,
    packages,
    addons: {
      'better-sqlite3': sqliteAddon(packages.mvcc),
      // A member that lacks this one fails only when it gets a password.
      bcrypt: optional(() => bcryptAddon(packages)),
      // The users of this one also work without it.
      'fs-native-extensions': optional(() =>
        loadedAddon(bindingOf('fs-native-extensions', packages.mvcc)),
      ),
    },
    node,
    libraries: holdLibraries(packages.etcd),
  });
}
