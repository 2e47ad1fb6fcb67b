/**
 * Loads the daemon's several hundred modules without Node's resolution of each import, which takes a quarter of the
 * loading time.
 */

/** In older versions of Node, registering a hook changes how CommonJS packages are loaded. */
const NODE_WITH_HOOKS = 26;

/**
 * While `load` runs, each relative import is treated as the exact path of an ES module: no symbolic link is followed,
 * and no package.json is read. That is correct for our modules, and `load` must not load a third-party ES module that
 * has relative imports.
 */
export async function loadOwnModules<T>(load: () => Promise<T>): Promise<T> {
  if (Number.parseInt(process.versions.node, 10) < NODE_WITH_HOOKS) return load();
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
