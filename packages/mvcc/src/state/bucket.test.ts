// Tests that replacing a row by its stamp leaves the same store as `put` and `delete`, which read the old row.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { WritableBucket } from './bucket.js';
import { StoreState } from './store-state.js';
import type { RowStamp } from '../api/tables.js';
import { MemoryBackend } from '../testing/memory-backend.js';

function open(): { table: WritableBucket; state: StoreState } {
  const backend = new MemoryBackend();
  const state = new StoreState();
  backend.begin();
  const table = new WritableBucket(
    { backend, state, guard: () => undefined },
    'table/t',
    (error) => {
      throw error;
    },
  );
  return { table, state };
}

it('keeps the rows and their digest right when it is given stamps', async () => {
  const change = fc.tuple(
    fc.nat(3),
    fc.option(fc.uint8Array(), { nil: undefined, freq: 3 }),
    fc.boolean(),
  );
  await fc.assert(
    fc.property(fc.array(change), (changes) => {
      const stamped = open();
      const stamps = new Map<number, RowStamp>();
      const model = new Map<number, Uint8Array | undefined>();
      for (const [row, value, isKnown] of changes) {
        const before = isKnown ? (stamps.get(row) ?? null) : undefined;
        stamps.set(row, stamped.table.replace(Uint8Array.of(row), value, before));
        model.set(row, value);
      }
      const expected = open();
      for (const [row, value] of model) if (value) expected.table.put(Uint8Array.of(row), value);
      expect([...stamped.table.entries()]).toEqual([...expected.table.entries()]);
      expect(stamped.state.encode()).toEqual(expected.state.encode());
    }),
  );
});
