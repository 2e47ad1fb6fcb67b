/** Goal: every spelling of a member reaches its machine in the right way. Method: real folders, and a stand-in for ssh that fails. */
import { cpSync, mkdirSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { findCommand, flagSetOf } from '@kv/ctl/grammar';
import { need, needs, temporaryDirectory } from '@kv/harness';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { commandTree } from '../../commands.js';
import { standInSsh } from '../../testing/stand-in-ssh.js';
import { usageOf, type Utility } from '../../utility.js';
import { createCluster } from '../folder/open.js';
import { practiceMarker } from '../machine/laptop/machines.js';
import { localArgumentsOf } from './route.js';
import { oneSelectionOf } from './selection.js';
import { Connection } from './ssh.js';

const { path: base, remove } = temporaryDirectory();
afterAll(remove);

beforeAll(async () => {
  // No machine has these addresses (RFC 5737), and nothing here connects to them.
  await createCluster(join(base, 'prod'), {
    members: ['m1=192.0.2.1', 'm2=192.0.2.2', 'm3=192.0.2.3'],
  });
  for (const name of ['own', 'practice'])
    await createCluster(join(base, name), {
      members: ['m1=127.0.0.1', 'm2=127.0.0.1:2389', 'm3=127.0.0.1:2399'],
    });
  const marker = practiceMarker(join(base, 'practice'));
  mkdirSync(dirname(marker));
  writeFileSync(marker, '');
  cpSync(join(base, 'prod', 'm1'), join(base, 'copy', 'm1'), { recursive: true });
});

const wordsOf = (line: string): string[] =>
  line.split(' ').map((word) => (word.startsWith('/') ? join(base, word) : word));

function parsed(line: string): Utility {
  const { path, args } = findCommand(commandTree, ['cluster', ...wordsOf(line)]);
  const flags = flagSetOf(path);
  flags.parse(args);
  return { flags, args: flags.args } as Utility;
}

it.each([
  ['stop /prod', undefined],
  ['stop /prod m1 m2', undefined],
  ['stop /prod/m1', undefined],
  ['wipe /prod/m1 /prod/m2 --ssh', undefined],
  ['stop /copy/m1 --ssh', undefined],
  ['uninstall /own m1 --host old', undefined],
  ['stop /copy/m1', '/copy/m1'],
  ['stop m1', 'm1'],
  ['stop /own/m1', '/own/m1'],
  ['start /prod m1 --foreground', '/prod/m1'],
  ['start /practice m1 m2', '/practice/m1 /practice/m2'],
  ['start /practice/m1 --ssh', '/practice/m1'],
])('"%s" has these arguments on this machine: %s', async (line, local) => {
  expect(await localArgumentsOf(parsed(line))).toEqual(local && wordsOf(local));
});

it.each(['/prod m2 m1 m2', '/prod/m2 /prod/m1'])('"%s" names two members', (line) => {
  expect(oneSelectionOf(wordsOf(line))).toEqual({ dir: join(base, 'prod'), names: ['m2', 'm1'] });
});

it.each([
  ['/prod m9', 'has no member "m9"; its members are m1, m2, m3'],
  ['/prod ../own/m1', 'has no member'],
  ['m1 /prod', 'first, and then its members'],
])('refuses "%s"', async (line, reason) => {
  await expect(localArgumentsOf(parsed(`stop ${line}`))).rejects.toThrow(reason);
});

it('needs no ssh for the member of this machine', needs(need.posix()), async () => {
  using ssh = standInSsh({ login: 'exit 255' });
  await using connection = new Connection({ destination: 'm1', options: [], isHere: true });
  expect(await connection.run({ script: ['exit 7'] })).toMatchObject({ code: 7 });
  expect(ssh.logins()).toEqual([]);
});

it('lists every command for users under a task, and none of the internal ones', () => {
  const help = usageOf(findCommand(commandTree, ['cluster']).path);
  expect(help).toMatch(/Change the membership:\n {2}add /);
  expect(help).not.toMatch(/Available Commands|^ {2}(agent|describe) /m);
  expect(findCommand(commandTree, ['cluster', 'agent']).path).toHaveLength(3);
});
