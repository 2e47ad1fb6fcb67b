#!/usr/bin/env node
/**
 * The entry point of `etcd`. It runs a member, runs a proxy, or prints the version, and loads only the modules that
 * this needs.
 */
import { exitOnOldNode } from '@kv/base/node-version';
import { nameProcess } from '@kv/base/process-title';
import { exitOnSignalsAsProcessOne, ignoreStraySignals } from '@kv/cli/signals';

exitOnOldNode('etcd');
ignoreStraySignals();
await exitOnSignalsAsProcessOne(0);
await nameProcess('etcd');
const [word = '', more] = process.argv.slice(2);
if (word === 'gateway' || word === 'grpc-proxy') {
  const problem = (await import('@kv/cli/working-directory')).enterDirectoryOfCommand();
  if (problem !== undefined) {
    process.stderr.write(`Error: ${problem}\n`);
    process.exit(1);
  }
  const { serveProxy } = await import('./proxies.js');
  await serveProxy();
} else if (word === '--version' && more === undefined) {
  const { printVersion } = await import('./version.js');
  printVersion();
} else {
  await import('./node-modules.js');
  const { runMember } = await import('./own-modules.js');
  await runMember();
}
