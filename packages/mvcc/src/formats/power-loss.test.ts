/**
 * Goal: if the power fails at any disk operation while the data format is raised, the next start finds either the old
 * store or the new one, complete, and continues from there.
 *
 * Method: the test raises the format of one store, and saves its files before the transaction, after it, and after the
 * checkpoint. It then recombines the writes in between in every way in which a disk may have kept them:
 *
 *   stage         writes                                   what survives
 *   transaction   frames to the WAL, none synced           any prefix, torn at any sector; any subset
 *   checkpoint    the WAL synced, then pages of the file   the whole WAL; any prefix or subset of the pages
 *
 * The `-shm` file is missing, unchanged, or garbage. A restarted WAL overwrites the frames of the previous one.
 */
import { Buffer } from 'node:buffer';
import { hash } from 'node:crypto';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { effort, runSeed } from '@kv/harness/campaign';
import { describe, expect, it } from 'vitest';
import { contentsOf } from '../../test/database-contents.js';
import {
  after,
  inSectors,
  logWrites,
  pageWrites,
  prefixes,
  someSubsets,
  subsets,
} from '../../test/disk-writes.js';
import type { DiskWrite } from '../../test/disk-writes.js';
import { applyUpTo, lastEntry, raisingEntry } from '../../test/raising-workload.mjs';
import { scratch } from '../../test/scratch.js';
import { SqliteBackend } from '../backend/sqlite/sqlite-backend.js';
import { MvccStore } from '../store.js';
import { DATA_FORMATS, newestFormat } from './formats.js';

const { path } = scratch();

interface Files {
  readonly database: Buffer;
  readonly log: Buffer;
  readonly shared: Buffer;
}

function filesOf(database: string): Files {
  const read = (suffix: string): Buffer =>
    existsSync(database + suffix) ? readFileSync(database + suffix) : Buffer.alloc(0);
  return { database: read(''), log: read('-wal'), shared: read('-shm') };
}

const open = async (database: string): Promise<MvccStore> =>
  MvccStore.open(await SqliteBackend.open(database), { verify: true });

interface Rise {
  readonly before: Files;
  readonly committed: Files;
  readonly checkpointed: Files;
  readonly old: string;
  readonly risen: string;
  readonly last: string;
}

/**
 * Applies all entries to one store and saves its files at each stage. With `startsOver`, the entry that raises the
 * format is the first in a restarted WAL. With `inThread`, the writer thread writes it, as in a cluster.
 */
async function rise(
  from: number,
  to: number,
  startsOver: boolean,
  inThread: boolean,
): Promise<Rise> {
  const database = path();
  const store = await open(database);
  if (inThread) await store.writeInThread();
  if (from > 1) {
    const txn = store.begin();
    store.raiseFormat(from);
    txn.end();
  }
  applyUpTo(store, raisingEntry - (startsOver ? 1 : 2), to);
  await store.checkpoint();
  applyUpTo(store, raisingEntry - 1, to);
  // Taking a snapshot forces the open transaction to commit.
  await (await store.exportImage()).close();
  const before = filesOf(database);
  const old = contentsOf(database);
  applyUpTo(store, raisingEntry, to);
  await (await store.exportImage()).close();
  const committed = filesOf(database);
  const risen = contentsOf(database);
  await store.checkpoint();
  const checkpointed = filesOf(database);
  applyUpTo(store, lastEntry, to);
  await store.close();
  return { before, committed, checkpointed, old, risen, last: contentsOf(database) };
}

/** One possible state of the files after a power loss, and whether it must have the new format. */
interface Left {
  readonly database: Buffer;
  readonly log: Buffer;
  readonly isRisen: boolean;
}

function* leftByTransaction({ before, committed }: Rise, seed: number): Generator<Left> {
  const { header, frames } = logWrites(before.log, committed.log);
  expect(frames.length).toBeGreaterThan(3);
  const left = (log: Buffer): Left => ({
    database: before.database,
    log,
    isRisen: log.equals(committed.log),
  });
  let synced = before.log;
  if (header !== undefined) {
    synced = after(before.log, [header]);
    for (const end of [0, 8, 16, 20, 31, 32]) {
      yield left(after(before.log, [{ position: 0, bytes: header.bytes.subarray(0, end) }]));
    }
  }
  const sectors = inSectors(frames.flat());
  const chosen: DiskWrite[][] = [
    ...prefixes(sectors),
    ...subsets(frames).map((some) => some.flat()),
    ...frames.flatMap((frame) => frame.map((lost) => frames.flat().filter((one) => one !== lost))),
    ...someSubsets(sectors, 20, seed),
  ];
  for (const writes of chosen) yield left(after(synced, writes));
}

function* leftByCheckpoint(
  { before, committed, checkpointed }: Rise,
  seed: number,
): Generator<Left> {
  const { log } = committed;
  const pages = pageWrites(before.database, checkpointed.database);
  expect(pages.length).toBeGreaterThan(3);
  const sectors = inSectors(pages);
  const chosen = [...prefixes(sectors), ...subsets(pages), ...someSubsets(sectors, 20, seed)];
  for (const writes of chosen)
    yield { database: after(before.database, writes), log, isRisen: true };
  // The database file is complete, so the WAL may be missing or restarted.
  const { database } = checkpointed;
  yield { database, log: Buffer.alloc(0), isRisen: true };
  yield { database, log: log.subarray(0, 16), isRisen: true };
}

async function judge(rise: Rise, to: number, left: Left, shared: Buffer): Promise<void> {
  const database = path();
  writeFileSync(database, left.database);
  writeFileSync(`${database}-wal`, left.log);
  if (shared.length > 0) writeFileSync(`${database}-shm`, shared);
  const store = await open(database);
  expect(contentsOf(database)).toBe(left.isRisen ? rise.risen : rise.old);
  applyUpTo(store, lastEntry, to);
  await store.close();
  expect(contentsOf(database)).toBe(rise.last);
  for (const suffix of ['', '-wal', '-shm', '.lock']) rmSync(database + suffix, { force: true });
}

/** The short form opens every 21st state. The stride is odd, so that it still meets each of the four kinds of shared memory. */
const STRIDE = effort === 0 ? 21 : 1;

const steps = DATA_FORMATS.slice(1).map(({ number }) => [number - 1, number] as const);

describe.each(steps)('power fails while the data format rises from %i to %i', (from, to) => {
  it.each<readonly [string, boolean, boolean]>([
    ['goes on', false, false],
    ['starts over', true, false],
    // Only the first step changes the tables.
    ...(from === 1 ? [['starts over in the writer thread', true, true] as const] : []),
  ])(
    'and the log %s: the old store or the new one, complete',
    async (_, startsOver, inThread) => {
      console.log(`power loss: KV_SEED=${runSeed}`);
      const risen = await rise(from, to, startsOver, inThread);
      expect(risen.old).not.toBe(risen.risen);
      const garbage = Buffer.alloc(32_768, 'garbage');
      const shared = [Buffer.alloc(0), risen.before.shared, risen.committed.shared, garbage];
      const seen = new Set<string>();
      let count = 0;
      const counts = { old: 0, risen: 0 };
      for (const left of [
        ...leftByTransaction(risen, runSeed),
        ...leftByCheckpoint(risen, runSeed),
      ]) {
        // V8 hashes a long string by its length alone, so a set of the contents would compare each state with all others.
        const name = `${hash('sha1', left.database)}|${hash('sha1', left.log)}`;
        if (seen.has(name)) continue;
        seen.add(name);
        if (count % STRIDE === 0)
          await judge(risen, to, left, shared[count % shared.length] ?? garbage);
        count++;
        counts[left.isRisen ? 'risen' : 'old']++;
      }
      console.log(`states: ${JSON.stringify(counts)}`);
      expect(Math.min(counts.old, counts.risen)).toBeGreaterThan(30);
    },
    600_000,
  );
});

it('every data format but the first has a step, and is tested above', () => {
  expect(steps.map(([, to]) => to)).toContain(newestFormat);
});
