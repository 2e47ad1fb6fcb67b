/**
 * Goal: every restore point of a backup restores exactly what the store held at that point. Method: a member on a fake
 * clock runs a seeded workload with transactions, leases and compactions, and a model remembers the keys at each
 * revision.
 */
import { runSeed, scaled } from '@kv/harness/campaign';
import { MemoryMember, seededRandom } from '@kv/member/testing';
import { CompactionRequest, kvService } from '@kv/proto';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { History, stateOf } from '../test/history.js';
import {
  withRestored,
  backUp,
  historyWriter,
  inMemory,
  removeFolders,
  until,
} from '../test/memory-backup.js';
import type { ContinuousBackup } from './continuous-backup.js';
import { MemoryTarget } from './testing/memory-target.js';

const random = seededRandom(runSeed);
const REVISION_COUNT = scaled(20, 100);

const target = new MemoryTarget();
let memory: MemoryMember;
let history: History;
let backup: ContinuousBackup;
/** The time at which each revision was the current one. */
const times: (readonly [timeMs: number, revision: number])[] = [];

beforeAll(async () => {
  console.log(`KV_SEED=${runSeed}`);
  memory = await MemoryMember.open();
  history = new History(
    historyWriter(() => memory),
    random,
  );
  backup = backUp(
    memory,
    target,
    memory.clock,
    {
      keep: 10,
      intervalMs: 20_000,
      fullIntervalMs: 100_000,
    },
    undefined,
    // The member then folds its listing, as it does with an old backup.
    { recentFiles: 3 },
  );
  await until(memory.clock, () => backup.status().backup !== null, 'a first full backup');
  for (let n = 0; n < 60; n++) {
    await history.write(15);
    if (n % 15 === 7) {
      const request = CompactionRequest.create({ revision: BigInt(history.newest - 40) });
      await memory.call(kvService.compact, request);
    }
    await memory.clock.advance(1000 + random(10_000));
    times.push([memory.clock.wallMs(), history.newest]);
  }
  const newest = String(history.newest);
  await until(memory.clock, () => backup.status().backup?.revision === newest, 'all is there');
});
afterAll(async () => {
  await backup.close();
  await memory.stop();
  removeFolders();
});

it('has several full backups, and the log since the first one', () => {
  const names = [...target.files.keys()];
  expect(names.filter((name) => name.endsWith('.db')).length).toBeGreaterThan(2);
  expect(names.filter((name) => name.endsWith('.log')).length).toBeGreaterThan(20);
});

it(`restores ${REVISION_COUNT} revisions as a model has them`, async () => {
  const revisions = [...history.states.keys()];
  for (let n = 0; n < REVISION_COUNT; n++) {
    const revision = revisions[random(revisions.length)] ?? 0;
    const found = await withRestored(
      target,
      { revision },
      ({ store }) => [store.revision, stateOf(store)],
      inMemory,
    );
    expect(found, `revision ${revision}`).toEqual([revision, history.states.get(revision)]);
  }
});

it('restores the newest revision that was there a second before a time', async () => {
  for (let n = 0; n < scaled(8, 20); n++) {
    // No write follows the last of these times, so the backup ends before it.
    const [timeMs, revision] = times[random(times.length - 1)] ?? [0, 0];
    expect(await withRestored(target, { timeMs }, ({ store }) => store.revision, inMemory)).toBe(
      revision,
    );
  }
});

it('restores the newest state by default', async () => {
  const found = await withRestored(target, undefined, ({ store }) => stateOf(store));
  expect(found).toBe(history.states.get(history.newest));
});

it('lists what can be restored when the requested state is missing', async () => {
  const future = history.newest + 1;
  await expect(withRestored(target, { revision: future }, () => 0)).rejects.toThrow(
    new RegExp(
      `^revision ${future} is not in the backup, which has revisions 1 to ${history.newest} `,
    ),
  );
  const timeMs = Date.parse('1999-01-01T00:00:00Z');
  await expect(withRestored(target, { timeMs }, () => 0)).rejects.toThrow(
    '1999-01-01T00:00:00.000Z',
  );
});
