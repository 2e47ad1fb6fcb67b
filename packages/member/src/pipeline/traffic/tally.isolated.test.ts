/** Goal: the counters of `kvctl top` take bounded memory and bounded work, however large or numerous keys and clients are. */
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { Key } from '@kv/mvcc';
import { expect, it, vi } from 'vitest';
import { metadataOf } from '../../testing/fake-calls.js';
import { FakeClock } from '../../testing/time/fake-clock.js';
import { DEFAULT_GROUPING } from './grouping.js';
import { Tally } from './tally.js';
import { ROWS_MAX } from './top-table.js';
import { SAMPLES_PER_PERIOD, Traffic } from './traffic.js';
import { Viewer } from './viewer.js';

const viewer = new Viewer({ isEnabled: false, isAdmin: () => true, may: () => true }, undefined);

it('keeps neither huge keys nor huge user names alive', () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  const usedBytes = (): number => {
    collect();
    const { heapUsed, external } = process.memoryUsage();
    return heapUsed + external;
  };
  const tally = new Tally({ ...DEFAULT_GROUPING, byKey: true }, viewer);
  const before = usedBytes();
  for (let n = 0; n < 4 * ROWS_MAX; n++) {
    const huge = `${n}${'x'.repeat(100_000)}`;
    const caller = { user: huge, authRevision: 1 };
    const client = { metadata: metadataOf(), peer: { address: `${huge}:1` }, caller };
    tally.add('read', client, { type: 'single', key: huge as Key }, 1, 0);
  }
  usedBytes();
  expect(usedBytes() - before).toBeLessThan(2 * 1024 * 1024);
  expect(tally.total.reads).toBe(4 * ROWS_MAX);
  expect([tally.prefixes.rows.length, tally.clients.rows.length]).toEqual([ROWS_MAX, ROWS_MAX]);
});

it.each([1, 32])('with %i viewers, the work of counting does not grow with the load', async (n) => {
  const clock = new FakeClock();
  const traffic = new Traffic(clock, (bound) => bound >> 1);
  const tally = new Tally(DEFAULT_GROUPING, viewer);
  const add = vi.spyOn(tally, 'add').mockImplementation(() => undefined);
  for (let opened = 0; opened < n; opened++) traffic.open(tally);
  const client = { metadata: metadataOf(), peer: { address: 'h:1' } };
  const samplesOfSecond = async (operations: number): Promise<number> => {
    add.mockClear();
    for (let k = 0; k < operations; k++) traffic.count('read', client, { type: 'all' }, 1, 0);
    await clock.advance(1000);
    return add.mock.calls.length;
  };
  expect(await samplesOfSecond(100_000)).toBeLessThan(13 * SAMPLES_PER_PERIOD);
  expect(await samplesOfSecond(100_000)).toBeLessThan(1.1 * SAMPLES_PER_PERIOD);
  await samplesOfSecond(0);
  await samplesOfSecond(2);
  expect(await samplesOfSecond(10)).toBe(10 * n);
  traffic.close(tally);
  expect(traffic.isOn).toBe(false);
});
