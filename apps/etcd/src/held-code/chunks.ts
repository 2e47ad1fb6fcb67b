/** Runs the chunks of the main thread. They are CommonJS scripts, because Node has no way to load an ES module from a code cache of ours. */
import { createRequire } from 'node:module';
import { fileURLToPath } from 'node:url';
import { Script } from 'node:vm';
import type { HeldCode } from './loader.js';

type Require = (specifier: string) => unknown;
type Chunk = (exports: unknown, require: Require, module: object, filename: string) => void;

/** Returns the `require` of the chunks. `start` is the chunk that every member needs, and the others are in the archive. */
export function chunkLoader(held: HeldCode, start: Script): Require {
  const requireInstalled = createRequire(held.urlOf('start.js'));
  const loaded = new Map<string, { exports: unknown }>();
  const require: Require = (specifier) => {
    if (!specifier.startsWith('./')) return requireInstalled(specifier) as unknown;
    const name = specifier.slice('./'.length);
    const known = loaded.get(name);
    if (known !== undefined) return known.exports;
    const filename = fileURLToPath(held.urlOf(name));
    const script = name === 'start.js' ? start : new Script(held.readScript(name), { filename });
    const module = { exports: {} };
    // Chunks may require each other, so one is known before it has finished.
    loaded.set(name, module);
    try {
      (script.runInThisContext() as Chunk)(module.exports, require, module, filename);
    } catch (error) {
      loaded.delete(name);
      throw error;
    }
    return module.exports;
  };
  return require;
}
