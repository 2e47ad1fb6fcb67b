#!/usr/bin/env node
/**
 * The entry point of kvutl. A command needs several hundred modules, so it runs from a bundle where it can. It keeps no cache in the user's home,
 * which for the member's user may be the data directory that the command is about to restore.
 */
import { loadBundle, runTool } from '@kv/cli/bundle';
import type * as Command from './command.js';

const BUNDLE = new URL('bundle/kvutl.js', import.meta.url);

if (process.env['KV_CODE_CACHE'] === 'write')
  process.exit((await import('@kv/cli/compile-bundle')).rewriteCache(BUNDLE));
const bundle = loadBundle(BUNDLE, 'installation');
const { runCommand } =
  bundle === undefined
    ? await import('./command.js')
    : (runTool(bundle, new URL('../', import.meta.url)) as typeof Command);
process.exitCode = await runCommand();
