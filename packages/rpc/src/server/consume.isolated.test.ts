// Tests that `consume` ends its iterator as a loop does, and that it keeps no item alive while it waits.
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { consume } from './consume.js';

function numbers() {
  const seen = { used: [] as number[], hasEnded: false };
  async function* items(): AsyncGenerator<number> {
    try {
      for (const n of [1, 2, 3]) yield await Promise.resolve(n);
    } finally {
      seen.hasEnded = true;
    }
  }
  const use = (n: number): Promise<void> => Promise.resolve(void seen.used.push(n));
  return { seen, items: items(), use };
}

it('uses every item in order', async () => {
  const { seen, items, use } = numbers();
  await consume(items, use);
  expect(seen).toEqual({ used: [1, 2, 3], hasEnded: true });
});

it('ends the iterator when it is done early', async () => {
  const { seen, items, use } = numbers();
  await consume(items, use, () => seen.used.length === 2);
  expect(seen).toEqual({ used: [1, 2], hasEnded: true });
});

it('ends the iterator when an item cannot be used', async () => {
  const { seen, items } = numbers();
  await expect(consume(items, () => Promise.reject(new Error('gone')))).rejects.toThrow('gone');
  expect(seen.hasEnded).toBe(true);
});

it('lets go of an item while it waits for the next', async () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  let end: (result: IteratorResult<object>) => void = () => undefined;
  const ended = new Promise<IteratorResult<object>>((resolve) => (end = resolve));
  const waiting = [{}];
  const first = new WeakRef(waiting[0] as object);
  const next = (): Promise<IteratorResult<object>> => {
    const value = waiting.pop();
    return value === undefined ? ended : Promise.resolve({ value });
  };
  const consumed = consume({ [Symbol.asyncIterator]: () => ({ next }) }, () => Promise.resolve());
  await nextTurn();
  collect();
  expect(first.deref()).toBeUndefined();
  end({ done: true, value: undefined });
  await consumed;
});
