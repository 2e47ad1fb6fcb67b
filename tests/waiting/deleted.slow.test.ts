/**
 * Goal: a member whose files are deleted while it runs acknowledges no further write, and its data can still be saved.
 * Method: delete or move the directories of real daemons, save snapshots with `kvctl`, and restore them.
 * Promise: kept
 */
import { renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { TestClient } from '../old/client.js';
import { DaemonProcess, memberArgs, temporaryDirectory } from '../old/daemon-process.js';
import { commandOf, eventually, expectFound, shell, succeed } from '../doctor/patient.js';
import { openRepairing } from '../repair/loaded-cluster.js';
import { expectWaiting } from './probes.js';

const SLOW = { timeout: 300_000 };

function newDirectory(): string {
  const directory = temporaryDirectory();
  onTestFinished(() => {
    directory.remove();
  });
  return directory.path;
}

function start(dataDir: string, ...args: readonly string[]): Promise<string> {
  const daemon = new DaemonProcess({ args: memberArgs(dataDir, ...args) });
  onTestFinished(() => daemon.end());
  return daemon.ready();
}

function clientOf(address: string): TestClient {
  const client = new TestClient(address);
  onTestFinished(() => {
    client.close();
  });
  return client;
}

/** Returns the address of a new member that has the snapshot's data. */
async function restore(snapshot: string, dataDir = join(newDirectory(), 'data')): Promise<string> {
  const identity = memberArgs(dataDir).filter((arg) => /^--(data-dir|name|initial-)/.test(arg));
  await succeed(`kvutl snapshot restore ${snapshot} ${identity.join(' ')}`);
  return start(dataDir);
}

it('keeps the last copy when all data directories are deleted under load', SLOW, async () => {
  const folder = newDirectory();
  const { members } = await openRepairing();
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
  for (const { dataDir } of members) rmSync(dataDir, { recursive: true, maxRetries: 3 });
  state = 'deleted';
  for (const { clientUrl } of members) await expectWaiting(clientUrl, 'withdrawn', /was deleted/);
  state = 'ended';
  await Promise.all(writers);
  expect(late).toEqual([]);
  // The way out of a lost quorum begins with stopping the members, so their logs must not point to it.
  const hints = (): readonly unknown[] =>
    members.flatMap(({ process }) =>
      process.lines.flatMap(({ msg, hint }) =>
        msg === 'autopilot waits for the cluster' ? (hint ?? []) : [],
      ),
    );
  await expect.poll(hints).not.toEqual([]);
  for (const hint of hints()) expect(hint).toMatch(/^do not stop this member/);

  for (const { name, clientUrl } of members) {
    await succeed(`kvctl --endpoints=${clientUrl} snapshot save ${folder}/${name}.db`);
  }
  const kvctl = `kvctl --endpoints=${members[0]?.clientUrl ?? ''}`;
  expect(await succeed(`${kvctl} get --consistency=s key/0`)).toBe('key/0\nkey/0\n');
  const report = await expectFound(kvctl, 'wal-deleted');
  expect(JSON.stringify(report)).not.toContain('member remove');
  await succeed(`cd ${folder} && ${commandOf(report, 'wal-deleted')}`);
  const stored = await clientOf(await restore(join(folder, 'rescued.db'))).getAll('key/');
  expect(acknowledged.filter((key) => stored.get(key) !== key)).toEqual([]);
});

it('refuses the very next write after a move, and lets root log in to save', SLOW, async () => {
  const folder = newDirectory();
  const dataDir = join(folder, 'data');
  const address = await start(dataDir);
  const kvctl = `kvctl --endpoints=${address}`;
  const client = clientOf(address);
  await client.put('before', 'kept');
  renameSync(dataDir, `${dataDir}-moved`);
  await expect(client.put('after', 'lost')).rejects.toThrow();
  await expectWaiting(`http://${address}`, 'withdrawn', /was deleted or moved/);
  await succeed(`${kvctl} snapshot save ${folder}/first.db`);

  const restoredDir = join(folder, 'restored');
  const second = await restore(`${folder}/first.db`, restoredDir);
  const guarded = `kvctl --endpoints=${second}`;
  await succeed(`${guarded} user add root:secret && ${guarded} auth enable`);
  rmSync(restoredDir, { recursive: true, maxRetries: 3 });
  await expectWaiting(`http://${second}`, 'withdrawn', /was deleted or moved/);
  for (const user of ['', '--user=root:wrong']) {
    expect((await shell(`${guarded} ${user} snapshot save ${folder}/no.db`)).code).not.toBe(0);
  }
  await succeed(`${guarded} --user=root:secret snapshot save ${folder}/second.db`);
  const third = await restore(`${folder}/second.db`);
  const all = `kvctl --endpoints=${third} --user=root:secret get --prefix ''`;
  expect(await eventually(() => succeed(all))).toBe('before\nkept\n');
});
