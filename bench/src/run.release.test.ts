/** Goal: the suites of small requests, starts, a big store and snapshots yield their rows on both programs. Method: their shortest run. */
import { existsSync } from 'node:fs';
import { etcdPath, need, needs } from '@kv/harness';
import { expect, test } from 'vitest';
import { toolGenerator } from './generators.js';
import { parseOptions } from './options.js';
import { Run } from './run.js';

const reference = { etcd: etcdPath(), benchmark: etcdPath('benchmark'), zooKeeperJars: '' };
const needTool = need.available("etcd's benchmark tool", existsSync(reference.benchmark));

test(
  'a short run has every row, and no problem',
  { ...needs(need.etcd(), needTool), timeout: 900_000 },
  async () => {
    const sizes = '--shapes=2x3 --rounds=1 --seconds=0.1 --keys=1000 --port=22440'.split(' ');
    const parsed = parseOptions(['--only=put 2x3,ready,store,snapshot', ...sizes]);
    if ('problems' in parsed) throw new Error(parsed.problems.join('\n'));
    const generator = toolGenerator(reference.benchmark);
    const run = new Run({ ...parsed, reference, generator, h2load: false, say: () => undefined });
    await run.all();
    expect(run.problems).toEqual([]);
    expect([...new Set(run.rows.map(({ section }) => section))]).toEqual([
      'puts on warm processes',
      'puts on new processes',
      'starting and idling',
      '1,000 keys of 32 B with 256 B',
      'a snapshot of 1,000 keys of 32 B with 256 B',
    ]);
    for (const { name, ours, theirs } of run.rows) {
      expect(Math.min(...ours.values), name).toBeGreaterThan(0);
      // etcd can become ready in less than one tick of CPU time.
      expect(Math.min(...theirs.values), name).toBeGreaterThanOrEqual(0);
    }
  },
);
