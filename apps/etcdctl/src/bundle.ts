/** Loads the bundle that `scripts/bundle-kvctl.mjs` makes, with the code that V8 has compiled for it in earlier runs. */
import { CodeCache } from './code-cache.js';

// As in @kv/ctl: `import` of a Node module would load more than is used.
const fs = process.getBuiltinModule('node:fs');
const { fileURLToPath } = process.getBuiltinModule('node:url');
const { Script } = process.getBuiltinModule('node:vm');

/** What the code in the bundle is given. */
interface Host {
  /** It adds the specifier of each dynamic import that it runs. */
  readonly imported: Set<string>;
  /** Returns the URL of the entry point of `@kv/ctl`. */
  readonly findCtl: () => string;
}

export interface Bundle {
  readonly exports: object;
  /** Saves the compiled code if this run has used modules that the cache did not cover. */
  updateCache(): void;
}

/** Returns undefined if the build has made no bundle. */
export function loadBundle(url: URL, findCtl: Host['findCtl']): Bundle | undefined {
  const filename = fileURLToPath(url);
  if (!fs.existsSync(filename)) return undefined;
  const source = fs.readFileSync(filename);
  const cache = CodeCache.open(filename, source);
  const cached = cache?.read();
  const script = new Script(source.toString('latin1'), { filename, cachedData: cached?.code });
  const covered = script.cachedDataRejected === false ? (cached?.imported ?? []) : [];
  const host: Host = { imported: new Set(covered), findCtl };
  const exports = {};
  (script.runInThisContext() as (exports: object, host: Host) => void)(exports, host);
  return {
    exports,
    updateCache: () => {
      if (host.imported.size === covered.length) return;
      cache?.write({ code: script.createCachedData(), imported: [...host.imported] });
    },
  };
}
