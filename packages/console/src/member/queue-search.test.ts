import { ALL_KEYS } from '@kv/ctl/browser';
import { expect, test } from 'vitest';
import { findQueueNames, type QueueSource } from './queue-search.js';

async function search(keys: string[], effort = 1): Promise<object> {
  keys.sort();
  let pages = 0;
  const page: QueueSource['page'] = ({ start, end }, limit) => {
    pages++;
    const rest = keys.filter((key) => key >= start && (end === undefined || key < end));
    return Promise.resolve({
      pairs: rest.slice(0, limit).map((key) => ({ key })),
      more: rest.length > limit,
    });
  };
  const isQueue = (name: string): Promise<boolean> => Promise.resolve(name !== 'payments');
  const { items, gaps } = await findQueueNames({ page, isQueue }, [ALL_KEYS], effort);
  return { names: items, isWhole: gaps.length === 0, pages };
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

test('a large folder without queues comes last, and the result says if it was not searched to its end', async () => {
  const keys = [...many('/registry/pods/'), '/registry/pods/z/items/50000/x', 'b/items/50000/x'];
  expect(await search(keys)).toMatchObject({ names: ['b'], isWhole: false });
  expect(await search(keys, 4)).toMatchObject({ names: ['/registry/pods/z', 'b'], isWhole: true });
});
