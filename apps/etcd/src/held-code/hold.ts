/** Opens every file of the installation that a member may need after its start. `scripts/bundle-daemon.mjs` writes the archive. */
import { existsSync, openSync, readSync, readdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { HeldCode, stampOf, type Addon, type Extent, type Original } from './loader.js';

/** The archive begins with the extent of its index, as JSON that is padded to this length. */
const HEADER_BYTES = 64;

export const originalOf = (path: string): Original => ({ path, stamp: stampOf(path) });

type Packages = Readonly<Record<'etcd' | 'server' | 'engine' | 'mvcc', string>>;

function findPackages(): Packages {
  const etcd = new URL('../../', import.meta.url).href;
  // The package `@kv/etcd` has the others in its lib/, and the archive has them beside it. In a clone, they are found by name.
  const packed = ['lib/', '../']
    .map((path) => new URL(path, etcd))
    .find((folder) => existsSync(new URL('server/dist/', folder)));
  const find = (name: string, from: string): string =>
    packed === undefined
      ? new URL('.', pathToFileURL(createRequire(from).resolve(`@kv/${name}/package.json`))).href
      : new URL(`${name}/`, packed).href;
  const server = find('server', etcd);
  const engine = find('engine', server);
  return { etcd, server, engine, mvcc: find('mvcc', engine) };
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
  const vendored = './vendor/better-sqlite3/lib/index.js';
  const name = existsSync(new URL(vendored, mvcc)) ? vendored : 'better-sqlite3';
  return loadedAddon((bindingOf(name, mvcc) as { getBinding(): unknown }).getBinding());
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
      // The users of this one also work without it.
      'fs-native-extensions': optional(() =>
        loadedAddon(bindingOf('fs-native-extensions', packages.mvcc)),
      ),
    },
    node,
    libraries: holdLibraries(packages.etcd),
  });
}
