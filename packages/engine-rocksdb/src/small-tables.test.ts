import { expect, it } from 'vitest';
import { SmallTables } from './small-tables.js';

const keyOf = (id: number): Uint8Array => Uint8Array.of(id >> 8, id & 255);

/** Writes the ids `from` to `to`, one in each write, and returns the ranges that were merged. */
function write(tables: SmallTables, from: number, to: number, bytes: number): unknown[] {
  const value = new Uint8Array(bytes);
  const merged: unknown[] = [];
  for (let id = from; id <= to; id++) {
    tables.add([{ key: keyOf(id), value }]);
    merged.push(tables.take());
  }
  return merged.filter((range) => range !== undefined);
}

const range = (start: number, end: number): unknown => ({ start: keyOf(start), end: keyOf(end) });

it('merges small tables again until they have 4 MiB', () => {
  const merged = write(new SmallTables(undefined), 1, 200, 40_000);
  expect(merged).toEqual([range(1, 64), range(1, 128), range(129, 192)]);
});

it('leaves large tables alone', () => {
  expect(write(new SmallTables(undefined), 1, 200, 1024 * 1024)).toEqual([]);
});

it('never reaches back into older tables, of which an old key was deleted', () => {
  const tables = new SmallTables(keyOf(100));
  tables.add([
    { key: keyOf(101), value: new Uint8Array(1) },
    { key: keyOf(7), value: undefined },
  ]);
  expect(write(tables, 102, 170, 10)).toEqual([range(102, 165)]);
});
