/** Loads the code of a member: the bundle that the build has made, or else its thousand modules. */
import { fileURLToPath } from 'node:url';
import { loadBundle } from '@kv/cli/bundle';
import { chunkLoader } from './held-code/chunks.js';
import { holdCode, originalOf } from './held-code/hold.js';
import { hasChanged } from './held-code/loader.js';
import type * as Serve from './serve.js';

const BUNDLE = new URL('bundle/start.js', import.meta.url);
const ARCHIVE = new URL('bundle/held-code.bin', import.meta.url);

/**
 * While `load` runs, each relative import is treated as the exact path of an ES module: no symbolic link is followed,
 * and no package.json is read, which saves a quarter of the loading time. That is correct for our modules, and `load` must not load a third-party ES module that
 * has relative imports.
 */
export async function loadOwnModules<T>(load: () => Promise<T>): Promise<T> {
  const hooks = process.getBuiltinModule('node:module').registerHooks({
    resolve(specifier, context, next) {
      const { parentURL, conditions } = context;
      if (!specifier.startsWith('.') || !conditions.includes('import'))
        return next(specifier, context);
      return { url: new URL(specifier, parentURL).href, format: 'module', shortCircuit: true };
    },
  });
  try {
    return await load();
  } finally {
    hooks.deregister();
  }
}

/** `KV_BUNDLE=off` gives stack traces with the names of our modules, and lets a preload change them. Such a member does not hold its code. */
export async function runMember(): Promise<void> {
  if (process.env['KV_CODE_CACHE'] === 'write')
    process.exit((await import('@kv/cli/compile-bundle')).rewriteCache(BUNDLE));
  const archive = originalOf(fileURLToPath(ARCHIVE));
  const node = originalOf(process.execPath);
  const hasInstallationChanged = (): boolean => hasChanged(archive) || hasChanged(node);
  const script = loadBundle(BUNDLE, 'installation')?.script;
  // V8 would reject the code cache after the heap's flags are set. They must be set before the member's modules fill the heap.
  await import('./heap.js');
  if (script === undefined) {
    const { serveMember } = await loadOwnModules(() => import('./serve.js'));
    return serveMember({ hasInstallationChanged });
  }
  const held = holdCode(archive, node);
  const { serveMember } = chunkLoader(held, script)('./serve.js') as typeof Serve;
  if (hasChanged(archive)) {
    process.stderr.write(
      'Error: the installation changed while the member was loading; start it again\n',
    );
    process.exit(1);
  }
  return serveMember({ hasInstallationChanged, readConsole: () => held.readFolder('console') });
}
