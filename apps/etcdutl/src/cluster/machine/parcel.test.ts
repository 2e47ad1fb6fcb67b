/** Goal: a member's folder arrives whole, and its keys are neither readable on the way nor written to a file. Method: pack, seal and unpack one. */
import { randomBytes } from 'node:crypto';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { need, needs, temporaryDirectory } from '@kv/harness';
import { afterAll, describe, expect, it } from 'vitest';
import { snapshotPathOf } from '../model/member-copy.js';
import { readNamedFile, settingsInPlace } from './copied-settings.js';
import { practiceMachine } from './laptop/machines.js';
import { readMemberCopy } from './member-copy.js';
import { packCopy, unpackCopy } from './parcel.js';
import { newOneTimeKey, seal } from './sealed.js';

const directory = temporaryDirectory();
afterAll(() => {
  directory.remove();
});

const [folder, spool] = [join(directory.path, 'm1'), join(directory.path, 'spool')];
const snapshot = randomBytes(200_000);
const FILES = {
  'member.json': JSON.stringify({
    ...{ format: 1, name: 'm1', clusterId: 'a', version: 1, dataId: 'd' },
    ...{ clientUrl: '', peerUrl: '', metricsUrl: '' },
    secrets: ['restore.key', 'restore-1.db'],
    snapshot: { name: 'restore-1.db', bytes: snapshot.length },
  }),
  'etcd.env':
    'ETCD_NAME=m1\nETCD_PEER_KEY_FILE=/etc/etcd/member.key\nA=/etc/etcd/restore.key\nB=/etc/etcd/restore-1.db\n',
  'member.key': 'the key of the member',
  'restore.key': 'the key of the backup',
  'restore-1.db': snapshot,
};
mkdirSync(folder);
for (const [name, content] of Object.entries(FILES)) writeFileSync(join(folder, name), content);

async function sealedFor(recipient: string, isForPlan: boolean): Promise<string[]> {
  const lines: string[] = [];
  for await (const line of seal(packCopy(readMemberCopy(folder), isForPlan), recipient))
    lines.push(line);
  return lines;
}

describe('a sealed folder', needs(need.linux()), () => {
  it('arrives with its snapshot, and leaves no file', async () => {
    const key = await newOneTimeKey();
    const lines = await sealedFor(key.recipient, false);
    const wire = Buffer.concat(lines.map((line) => Buffer.from(line, 'base64')));
    expect(wire.includes(Buffer.from(FILES['member.key']).toString('base64'))).toBe(false);
    await using received = await unpackCopy(key.open(lines), 'm1', spool);
    const { copy } = received;
    expect(copy.files).toEqual(readMemberCopy(folder).files);
    expect(readFileSync(snapshotPathOf(copy) ?? '').equals(snapshot)).toBe(true);
    expect(readdirSync(spool)).toEqual([]);
    const settings = settingsInPlace(copy, practiceMachine(directory.path, 'm1').places);
    const path = settings.get('ETCD_PEER_KEY_FILE') ?? '';
    expect(readNamedFile(settings, path)?.toString()).toBe(FILES['member.key']);
  });

  it('has no one-time secret if it is for a plan', async () => {
    const key = await newOneTimeKey();
    await using received = await unpackCopy(
      key.open(await sealedFor(key.recipient, true)),
      'm1',
      spool,
    );
    const { copy } = received;
    expect([
      copy.files.get('restore.key')?.toString(),
      copy.snapshot,
      snapshotPathOf(copy),
    ]).toEqual(['withheld\n', 'restore-1.db', undefined]);
  });

  it('is refused if the connection ends early, or by another key', async () => {
    const [key, other] = [await newOneTimeKey(), await newOneTimeKey()];
    const lines = await sealedFor(key.recipient, false);
    await expect(unpackCopy(key.open(lines.slice(0, -1)), 'm1', spool)).rejects.toMatchObject({
      code: 'damaged',
    });
    await expect(unpackCopy(other.open(lines), 'm1', spool)).rejects.toMatchObject({
      code: 'wrongKey',
    });
  });
});
