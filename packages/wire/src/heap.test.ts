import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Heap, NO_SLOT } from './heap.js';

interface Item {
  key: number;
  heapSlot: number;
}

test('items leave in order after any additions, changes and removals', async () => {
  const operation = fc.record({
    type: fc.constantFrom('add', 'add', 'add', 'change', 'remove', 'refill'),
    pick: fc.nat(),
    key: fc.integer({ min: 0, max: 50 }),
  });
  await fc.assert(
    fc.property(fc.array(operation, { maxLength: 200, size: 'max' }), (operations) => {
      const heap = new Heap<Item>((a, b) => a.key < b.key);
      const model: Item[] = [];
      for (const { type, pick, key } of operations) {
        const picked = model[pick % Math.max(1, model.length)];
        if (type === 'add' || picked === undefined) {
          const item = { key, heapSlot: NO_SLOT };
          heap.add(item);
          model.push(item);
        } else if (type === 'change') {
          picked.key = key;
          heap.reorder(picked);
        } else if (type === 'remove') {
          heap.remove(picked);
          model.splice(model.indexOf(picked), 1);
        } else for (const item of heap.clear()) heap.add(item);
      }
      const keys: number[] = [];
      for (let first = heap.peek(); first !== undefined; first = heap.peek()) {
        keys.push(first.key);
        heap.remove(first);
      }
      expect(keys).toEqual(model.map(({ key }) => key).sort((a, b) => a - b));
    }),
  );
});
