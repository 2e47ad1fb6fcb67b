/** Goal: the list behaves like a Set, and a removed link keeps nothing alive. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { LinkedList, type Link } from './linked-list.js';

it('keeps the order of a Set through additions and repeated removals', async () => {
  const steps = fc.array(fc.option(fc.nat(20), { freq: 2 }), { maxLength: 100, size: 'max' });
  await fc.assert(
    fc.property(steps, (removals) => {
      const list = new LinkedList<{ n: number }>();
      const model = new Set<number>();
      const links: Link<{ n: number }>[] = [];
      for (const n of removals) {
        if (n === null) {
          model.add(links.length);
          links.push(list.add({ n: links.length }));
        } else {
          expect(list.remove(links[n])).toBe(model.delete(n));
          expect(links[n] ?? {}).toEqual({});
        }
        expect(list.values().map((value) => value.n)).toEqual([...model]);
        expect(list.isEmpty).toBe(model.size === 0);
      }
    }),
    { seed: 1 },
  );
});
