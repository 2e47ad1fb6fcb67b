/** Goal: only an intact snapshot counts as evidence of a conflict. Method: snapshots in their encoded form, with and without a changed bit. */
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { silentLogger, utf8 } from '@kv/base';
import type { MsgSnap } from '@kv/raft';
import { expect, it } from 'vitest';
import type { MemberId } from '../../ports/ids.js';
import { decodeSnapshotBody, encodeSnapshotBody } from '../../snapshots/snapshot-body.js';
import { CommitHistory } from './commit-history.js';
import { ConflictGuard } from './conflict-guard.js';

const OWN_HISTORY = '1-1 5-2-666666 9-2';

const newGuard = () =>
  new ConflictGuard({
    self: 1n as MemberId,
    history: CommitHistory.decode(OWN_HISTORY),
    clock: { monotonicMs: () => 0 },
    logger: silentLogger,
    electionTimeoutMs: 1000,
    raft: () => ({ term: 2, leader: 2n as MemberId }),
    connectedSinceMs: () => 0,
    isComparable: () => true,
  });

function snapshotWith(history: string): Promise<Buffer> {
  const confState = {
    voters: [1n, 2n],
    learners: [],
    votersOutgoing: [],
    learnersNext: [],
    autoLeave: false,
  };
  const snapshot = { meta: { index: 20, term: 2, confState }, data: utf8(history) };
  const message = { type: 'MsgSnap', from: 2n, to: 1n, term: 2, snapshot } as unknown as MsgSnap;
  const image = { bytes: 5, chunks: Readable.from([Buffer.from('store')]) };
  return buffer(encodeSnapshotBody(message, image).chunks);
}

async function receive(guard: ConflictGuard, body: Buffer): Promise<string> {
  const { message, chunks } = await decodeSnapshotBody(Readable.from([body]));
  return (await buffer(guard.guardSnapshot(message, chunks))).toString();
}

it('concludes nothing from a history that was damaged on the way', async () => {
  const guard = newGuard();
  const damaged = await snapshotWith(OWN_HISTORY);
  damaged.write('4', damaged.indexOf('666666'));
  await expect(receive(guard, damaged)).rejects.toThrow('SHA-256 differs');
  expect(guard.isDisputed).toBe(false);
  expect(await receive(guard, await snapshotWith(OWN_HISTORY))).toBe('store');
});

it('refuses an intact snapshot with another history, and all later ones from that peer', async () => {
  const guard = newGuard();
  for (const history of ['1-1 5-2-466666 9-2', OWN_HISTORY]) {
    await expect(receive(guard, await snapshotWith(history))).rejects.toThrow('could overwrite');
    expect(guard.isDisputed).toBe(true);
  }
});
