// Goal: the misbehaving-client test reports every lost event, and does not mistake a failed write for one.
import { expect, it } from 'vitest';
import { WriteHistory } from './write-history.js';

/** A history of four writes, of which the second has failed. */
async function written(): Promise<WriteHistory> {
  const history = new WriteHistory();
  const put = (value: number): Promise<void> =>
    value === 2 ? Promise.reject(new Error('timed out')) : Promise.resolve();
  await history.write(put);
  await expect(history.write(put)).rejects.toThrow('timed out');
  await history.write(put);
  await history.write(put);
  return history;
}

it.each([
  ['applied in its turn', [1, 2, 3, 4], []],
  ['never applied', [1, 3, 4], []],
  ['applied late', [1, 3, 2, 4], []],
  ['applied twice', [1, 2, 3, 2, 4], ['the watcher got 2 after 3']],
  ['followed by a lost event', [1, 4], ['the watcher got 4 after 1']],
  ['preceded by a lost event', [2, 3, 4], ['the watcher got 2 after 0']],
  ['followed by a repeated event', [1, 3, 3, 4], ['the watcher got 3 after 3']],
])('judges the events of a failed write that is %s', async (_, events, problems) => {
  const history = await written();
  expect(history.hasWatchedAll).toBe(false);
  expect(events.flatMap((value) => history.watch(value) ?? [])).toEqual(problems);
  expect(history.hasWatchedAll).toBe(true);
});

it('lets a read return only the last acknowledged write or a failed one', async () => {
  const history = await written();
  expect([0, 1, 2, 3, 4].filter((value) => history.mayRead(value))).toEqual([2, 4]);
});
