/**
 * Goal: a store whose build was interrupted is never accepted as complete. Method: the source of its records throws
 * midway, and the result is opened.
 */
import { expect, it } from 'vitest';
import { scratch } from '../../test/scratch.js';
import { SqliteBackend } from '../backend/sqlite/sqlite-backend.js';
import { buildStore, type RecordCursor } from './build-store.js';
import { RecordEncoder } from '../codec/record.js';
import type { Key, LeaseId } from '../model.js';
import { MvccStore } from '../store.js';

const { path } = scratch();
const bytes = new RecordEncoder().put(
  1,
  'k' as Key,
  Uint8Array.of(1),
  2,
  0,
  2,
  1,
  0n as LeaseId,
).keyValue;

/** Returns a cursor over `count` records, which then throws if `fails` is set, and otherwise ends. */
function records(count: number, fails: boolean): RecordCursor {
  let left = count;
  return {
    main: 2,
    isTombstone: false,
    bytes,
    start: 0,
    end: bytes.length,
    get sub() {
      return count - left;
    },
    next() {
      if (left === 0 && fails) throw new Error('the source is damaged');
      return left-- > 0;
    },
  };
}

const position = {
  consistentIndex: 5,
  term: 1,
  revision: 2,
  scheduledCompactRevision: -1,
  finishedCompactRevision: -1,
};

it.each([true, false])('is refused with the reason, as a draft or not (%s)', async (isDraft) => {
  for (const count of [0, 50_000]) {
    const file = path();
    const contents = {
      format: 1,
      rows: [],
      records: records(count, true),
      position: () => position,
    };
    const backend = await SqliteBackend.open(file, { isDraft });
    await expect(buildStore(backend, contents)).rejects.toThrow('the source is damaged');
    await backend.close();
    await expect(SqliteBackend.open(file).then((found) => MvccStore.open(found))).rejects.toThrow(
      'the restore or import that created it did not finish',
    );

    const whole = await SqliteBackend.open(path(), { isDraft });
    await buildStore(whole, { ...contents, records: records(count, false) });
    const store = await MvccStore.open(whole);
    expect([store.revision, store.counts.revisions]).toEqual([2, count]);
    expect(store.verify()).toEqual([]);
    await store.close();
  }
});
