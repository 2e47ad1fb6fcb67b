import { ALL_KEYS } from '@kv/ctl/browser';
import { expect, test } from 'vitest';
import { findQueueNames, type KeyPager } from './queue-search.js';

async function search(keys: string[]): Promise<object> {
  keys.sort();
  let pages = 0;
  const page: KeyPager = ({ start }, limit) => {
    pages++;
    const rest = keys.filter((key) => key >= start);
    return Promise.resolve({
      pairs: rest.slice(0, limit).map((key) => ({ key })),
      more: rest.length > limit,
    });
  };
  return { ...(await findQueueNames(page, [ALL_KEYS])), pages };
}

const many = (prefix: string): string[] =>
  Array.from({ length: 50_000 }, (_, at) => `${prefix}${at}`);

test('a queue is found by any of its keys, and an ID with slashes does not change its name', async () => {
  const keys = [
    'a/items/50000/x/items/50000/y',
    'b/c/failures/00010/x',
    'payments/failed/20417/receipt',
    'd/schedules/nightly',
    'e/items/7',
    'f',
  ];
  expect(await search(keys)).toEqual({ names: ['a', 'b/c', 'd'], isWhole: true, pages: 1 });
});

test('a long queue costs one page', async () => {
  const keys = [...many('a/items/50000/'), 'b/items/50000/x'];
  expect(await search(keys)).toEqual({ names: ['a', 'b'], isWhole: true, pages: 2 });
});

test('a large folder without queues is left out, and the result says so', async () => {
  const keys = [...many('/registry/pods/'), 'b/items/50000/x'];
  expect(await search(keys)).toEqual({ names: ['b'], isWhole: false, pages: 5 });
});
