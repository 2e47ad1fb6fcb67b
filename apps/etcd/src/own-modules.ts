/** Loads the daemon's several hundred modules without a search for each: that is a quarter of what loading them takes. */

/** Before it, hooks change how packages of CommonJS are loaded. */
const NODE_WITH_HOOKS = 26;

/**
 * While `load` runs, a relative import is taken at its word: no link is followed, and no package.json consulted. That holds for ours,
 * and no module of others that imports is loaded with them.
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
