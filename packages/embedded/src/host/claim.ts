/**
 * Records which data directories this thread has open, from the moment that an open begins. Of two simultaneous opens, exactly the first
 * then succeeds, and the second starts no thread. Other threads and processes are kept out by the store's own lock.
 */
import { realpathSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { EmbeddedError } from '../shared/embedded-error.js';

/** The set is global, so that the ESM and CommonJS builds of this package, and other installs of it, share it. */
const CLAIMED: unique symbol = Symbol.for('@kv/embedded.claimed');

/** Resolves the symbolic links in the part of an absolute path that exists. */
function realPathOf(path: string): string {
  try {
    return realpathSync.native(path);
  } catch {
    return dirname(path) === path ? path : join(realPathOf(dirname(path)), basename(path));
  }
}

/** Returns the function that gives the claim up. Throws `inUse` if the directory is already claimed. */
export function claim(dataDir: string): () => void {
  const shared = globalThis as unknown as Record<symbol, Set<string> | undefined>;
  const claimed = (shared[CLAIMED] ??= new Set());
  const path = realPathOf(dataDir);
  if (claimed.has(path)) {
    throw new EmbeddedError(
      'inUse',
      `data directory ${dataDir} is in use by this process: share the client that has it open, or await its close() first. If a development server reloads this module, keep the client in globalThis`,
    );
  }
  claimed.add(path);
  return () => claimed.delete(path);
}
