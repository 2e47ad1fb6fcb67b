/** Goal: contenders alternate, and each section compares the right two. Method: a measurement that returns a number for each contender. */
import { expect, test } from 'vitest';
import { runContest } from './contenders.js';
import type { Contest } from './contenders.js';

const contest: Omit<Contest<'cost'>, 'measure'> = {
  section: 'work',
  rows: [['cost', 'the cost', 's']],
  headline: 'cost',
  options: { rounds: 2, commitWindow: '5ms', baseline: '/other/etcd' },
  say: () => undefined,
};

test('the commit window is compared with etcd, and ours with the baseline', async () => {
  const order: string[] = [];
  const rows = await runContest({
    ...contest,
    measure: (contender, round) => {
      order.push(contender);
      return Promise.resolve({
        cost: { ours: 10, etcd: 20, window: 30, baseline: 40, bare: 50 }[contender] + round,
      });
    },
  });
  expect(order.join(' ')).toBe('ours etcd window baseline baseline window etcd ours');
  expect(rows.map(({ section, ours, theirs }) => [section, ours.values, theirs.values])).toEqual([
    ['work', [10, 11], [20, 21]],
    ['work, with --commit-window=5ms', [30, 31], [20, 21]],
    ['work, beside the baseline', [10, 11], [40, 41]],
  ]);
});

test('a failure names the contender', async () => {
  const measure: Contest<'cost'>['measure'] = (contender) =>
    contender === 'etcd' ? Promise.reject(new Error('lost a key')) : Promise.resolve({ cost: 1 });
  await expect(runContest({ ...contest, measure })).rejects.toThrow('etcd: lost a key');
});
