/**
 * Goal: stores have equal fingerprints (hashes of their starting state) if and only if they were built from equal
 * contents. Method: vary one detail of the contents at a time.
 */
import { expect, it } from 'vitest';
import { scratch } from '../../test/scratch.js';
import type { Backend } from '../backend/backend.js';
import { SqliteBackend } from '../backend/sqlite/sqlite-backend.js';
import { buildStore, type NewContents, type RecordCursor } from '../copies/build-store.js';
import { RecordEncoder } from '../codec/record.js';
import { findFingerprint } from './fingerprint.js';
import type { Key, LeaseId } from '../model.js';
import { MvccStore } from '../store.js';
import { MemoryBackend } from '../testing/memory-backend.js';

const { path } = scratch();
const utf8 = (text: string): Uint8Array => new TextEncoder().encode(text);

/** Use enough records that the fingerprint has to hash their checksums in more than one block. */
const values = Array.from({ length: 5000 }, (_, n) => `value ${n}`);
const position = {
  consistentIndex: 3,
  term: 1,
  revision: values.length + 1,
  scheduledCompactRevision: -1,
  finishedCompactRevision: -1,
};

function recordsOf(all: readonly string[]): RecordCursor {
  const encoder = new RecordEncoder();
  const cursor = {
    main: 1,
    sub: 0,
    isTombstone: false,
    bytes: utf8(''),
    start: 0,
    end: 0,
    next(): boolean {
      const value = all[cursor.main - 1];
      if (value === undefined) return false;
      const main = ++cursor.main;
      const key = `k${main}` as Key;
      cursor.bytes = encoder.put(1, key, utf8(value), main, 0, main, 1, 0n as LeaseId).keyValue;
      cursor.end = cursor.bytes.length;
      return true;
    },
  };
  return cursor;
}

async function build(
  changes: Partial<NewContents> = {},
  backend: Backend = new MemoryBackend(),
): Promise<{ readonly fingerprint: string | undefined; readonly hash: number }> {
  await buildStore(backend, {
    format: 1,
    rows: [['lease', [utf8('a'), utf8('bc')]]],
    records: recordsOf(values),
    position: () => position,
    isStartingState: true,
    ...changes,
  });
  const store = await MvccStore.open(backend);
  const task = store.hash();
  let hash = task.step();
  while (hash === undefined) hash = task.step();
  const fingerprint = findFingerprint(store);
  await store.close();
  return { fingerprint, hash };
}

it('is the same on every backend and in every release, and does not change Hash', async () => {
  const built = await build();
  // The fingerprint must never change between releases: members that different releases have restored from one snapshot
  // must accept each other.
  expect(built.fingerprint).toMatchInlineSnapshot(`"3-5001-9da05df6338b00dd5c7951ea36e59f7d"`);
  expect(await build({}, await SqliteBackend.open(path(), { isDraft: true }))).toEqual(built);
  expect(await build({ isStartingState: false })).toEqual({ ...built, fingerprint: undefined });
});

it('differs with any record, row or position', async () => {
  const changes: readonly Partial<NewContents>[] = [
    {},
    { records: recordsOf(values.with(0, 'other')) },
    { records: recordsOf(values.with(-1, 'other')) },
    { records: recordsOf(values.with(1, 'value 2').with(2, 'value 1')) },
    { records: recordsOf(values.slice(0, -1)) },
    { rows: [] },
    { rows: [['lease', [utf8('ab'), utf8('c')]]] },
    { rows: [['authUsers', [utf8('a'), utf8('bc')]]] },
    { position: () => ({ ...position, consistentIndex: 5 }) },
    { position: () => ({ ...position, revision: position.revision + 1000 }) },
    { position: () => ({ ...position, scheduledCompactRevision: 2 }) },
  ];
  const found = new Set<string | undefined>();
  for (const change of changes) found.add((await build(change)).fingerprint);
  expect(found.size).toBe(changes.length);
});
