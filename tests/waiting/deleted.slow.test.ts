/**
 * Goal: a member whose files are deleted while it runs acknowledges no further write, and its data can still be saved.
 * Method: delete or move the directories of real daemons, save snapshots with `kvctl`, and restore them.
 * Promise: kept
 */
import { renameSync } from 'node:fs';
import { eventually, KVUTL, Member, succeed } from '@kv/harness';
import { expect, it, onTestFinished } from 'vitest';
import { commandOf, expectFound, succeedLine } from '../doctor/report.js';
import { openRepairing } from '../repair/loaded-cluster.js';
import { expectWaiting } from './probes.js';

const SLOW = { timeout: 300_000 };

/** Starts a new member that has the snapshot's data. */
async function restore(snapshot: string): Promise<Member> {
  const member = await Member.create();
  onTestFinished(() => member.close());
  await succeed(KVUTL, ['snapshot', 'restore', snapshot, ...member.identityArgs]);
  await member.start();
  return member;
}

it('keeps the last copy when all data directories are deleted under load', SLOW, async () => {
  const cluster = await openRepairing();
  const { members } = cluster;
  const acknowledged: string[] = [];
  const late: string[] = [];
  let state: 'intact' | 'deleted' | 'ended' = 'intact';
  onTestFinished(() => {
    state = 'ended';
  });
  let count = 0;
  const writers = [...members, ...members].map(async ({ client }) => {
    while (state !== 'ended') {
      const [key, list] = [`key/${count++}`, state === 'intact' ? acknowledged : late];
      await client.put(key, key).then(() => list.push(key), String);
    }
  });
  await expect.poll(() => acknowledged.length, { timeout: 60_000 }).toBeGreaterThan(500);
  // The members have also waited for each other at the founding.
  const linesBefore = members.map(({ process }) => process.lines.length);
  for (const member of members) member.deleteData();
  state = 'deleted';
  for (const { clientUrl } of members) await expectWaiting(clientUrl, 'withdrawn', /was deleted/);
  state = 'ended';
  await Promise.all(writers);
  expect(late).toEqual([]);
  // The way out of a lost quorum begins with stopping the members, so their logs must not point to it.
  const hints = (): readonly unknown[] =>
    members.flatMap(({ process }, at) =>
      process.lines
        .slice(linesBefore[at])
        .flatMap(({ msg, hint }) =>
          msg === 'autopilot waits for the cluster' ? (hint ?? []) : [],
        ),
    );
  await expect.poll(hints).not.toEqual([]);
  for (const hint of hints()) expect(hint).toMatch(/^do not stop this member/);

  for (const member of members)
    await member.kvctl('snapshot', 'save', '--consistency=s', cluster.path(`${member.name}.db`));
  const first = cluster.member(0);
  expect(await first.kvctl('get', '--consistency=s', 'key/0')).toBe('key/0\nkey/0\n');
  const report = await expectFound(`kvctl --endpoints=${first.clientUrl}`, 'wal-deleted');
  expect(JSON.stringify(report)).not.toContain('member remove');
  await succeedLine(`cd ${cluster.path()} && ${commandOf(report, 'wal-deleted')}`);
  const rescued = await restore(cluster.path('rescued.db'));
  const stored = await rescued.client.getAll('key/');
  expect(acknowledged.filter((key) => stored.get(key) !== key)).toEqual([]);
});

it('refuses the very next write after a move, and lets root log in to save', SLOW, async () => {
  await using first = await Member.start();
  const { client, dataDir } = first;
  await client.put('before', 'kept');
  renameSync(dataDir, `${dataDir}-moved`);
  await expect(client.put('after', 'lost')).rejects.toThrow();
  await expectWaiting(first.clientUrl, 'withdrawn', /was deleted or moved/);
  await first.kvctl('snapshot', 'save', '--consistency=s', first.path('first.db'));

  const second = await restore(first.path('first.db'));
  await second.kvctl('user', 'add', 'root:secret');
  await second.kvctl('auth', 'enable');
  second.deleteData();
  await expectWaiting(second.clientUrl, 'withdrawn', /was deleted or moved/);
  for (const user of [[], ['--user=root:wrong']]) {
    await expect(
      second.kvctl(...user, 'snapshot', 'save', '--consistency=s', second.path('no.db')),
    ).rejects.toThrow();
  }
  await second.kvctl(
    '--user=root:secret',
    'snapshot',
    'save',
    '--consistency=s',
    second.path('second.db'),
  );
  const third = await restore(second.path('second.db'));
  const all = await eventually(() => third.kvctl('--user=root:secret', 'get', '--prefix', ''));
  expect(all).toBe('before\nkept\n');
});
