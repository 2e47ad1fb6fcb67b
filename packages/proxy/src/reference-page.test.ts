/**
 * Goal: `docs/reference/etcd.md` lists the flags of the proxies as they are declared. Method: render that part of the page and compare it
 * with the file. With `KV_UPDATE_DOCS=1` the test rewrites the part first.
 */
import { nameOf } from '@kv/cli';
import { it } from 'vitest';
import { flagTable } from '../../../scripts/test/command-reference.mjs';
import { checkPart } from '../../../scripts/test/reference-page.mjs';
import { commandTree } from './commands.js';

it('the reference page lists the flags of the proxies as they are declared', () => {
  const sections = (commandTree.commands ?? []).flatMap((proxy) =>
    (proxy.commands ?? []).map(
      (command) =>
        `\n### etcd ${nameOf(proxy)} ${nameOf(command)}\n\n${flagTable(command.flags ?? [])}`,
    ),
  );
  checkPart('etcd', 'proxy flags', sections.join(''));
});
