/**
 * Loads the bundle of a program with the code that V8 has compiled for it earlier. A bundle is a script whose value is one function, because V8
 * can cache all of a script's code at once. `scripts/bundle-tool.mjs` and `scripts/bundle-daemon.mjs` write the bundles.
 */
import type { Script } from 'node:vm';
import { CodeCache } from './code-cache.js';

// As in @kv/ctl: `import` of a Node module would load more than is used.
const fs = process.getBuiltinModule('node:fs');
const { createRequire } = process.getBuiltinModule('node:module');
const { fileURLToPath, pathToFileURL } = process.getBuiltinModule('node:url');
const vm = process.getBuiltinModule('node:vm');

/** The cache that the build has put beside the bundle, or the one that earlier runs have left in the user's cache folder. */
export type CachePlace = 'installation' | 'user';

export interface Bundle {
  readonly script: Script;
  /** Whether V8 has accepted a cache. */
  readonly isCached: boolean;
  /** The dynamic imports that the cache covers. A tool's bundle adds each one that it runs. */
  readonly imported: Set<string>;
  /** Saves the compiled code if this run has used modules that the cache did not cover. */
  updateCache(): void;
}

/**
 * Returns undefined if the build has made no bundle, or with `KV_BUNDLE=off`. V8 accepts a cache only under the flags with which it was
 * made, so call this before any flag is set.
 */
export function loadBundle(url: URL, place: CachePlace): Bundle | undefined {
  const filename = fileURLToPath(url);
  if (process.env['KV_BUNDLE'] === 'off' || !fs.existsSync(filename)) return undefined;
  const source = fs.readFileSync(filename);
  const cache =
    place === 'user' ? CodeCache.ofUser(filename, source) : CodeCache.beside(filename, source);
  const cached = cache?.read();
  const script = new vm.Script(source.toString('latin1'), { filename, cachedData: cached?.code });
  return bundleOf(
    script,
    cache,
    script.cachedDataRejected === false ? cached?.imported : undefined,
  );
}

/** This is a function of its own, so that the result does not keep the bytes of the source and of the cache in memory. */
function bundleOf(script: Script, cache?: CodeCache, covered?: readonly string[]): Bundle {
  const imported = new Set(covered);
  const coveredCount = imported.size;
  return {
    script,
    isCached: covered !== undefined,
    imported,
    updateCache: () => {
      if (imported.size === coveredCount) return;
      try {
        cache?.write({ code: script.createCachedData(), imported: [...imported] });
      } catch {
        // The command has succeeded, and the next one compiles its code again.
      }
    },
  };
}

/** Returns the folder of one of our packages, such as `mvcc`, for the program in the folder `program`. In a clone, `from` depends on it. */
export function findPackage(name: string, program: URL, from: URL = program): URL {
  // The package of a program has the others in its lib/, and the archive has them beside it. In a clone, they are found by name.
  const packed = [`lib/${name}/`, `../${name}/`]
    .map((path) => new URL(path, program))
    .find((folder) => fs.existsSync(new URL('dist/', folder)));
  if (packed !== undefined) return packed;
  return new URL('.', pathToFileURL(createRequire(from).resolve(`@kv/${name}/package.json`)));
}

/** Returns the entry of a native package that our package in the folder `owner` uses. Our npm tarballs have a copy of it there. */
export function findNative(name: string, owner: URL): string {
  const vendored = fileURLToPath(new URL(`vendor/${name}/`, owner));
  return createRequire(owner).resolve(fs.existsSync(vendored) ? vendored : name);
}

/** Runs the bundle of kvctl or kvutl, which is installed in the folder `program`, and returns its exports. */
export function runTool({ script, imported }: Bundle, program: URL): object {
  const host = {
    imported,
    urlOf: (name: string | null, path: string) =>
      new URL(path, name === null ? program : findPackage(name, program)).href,
    findNative: (name: string, owner: string) => findNative(name, findPackage(owner, program)),
    // A script cannot import by itself.
    import: (url: string) => import(url),
  };
  const exports = {};
  (script.runInThisContext() as (exports: object, host: object) => void)(exports, host);
  return exports;
}
