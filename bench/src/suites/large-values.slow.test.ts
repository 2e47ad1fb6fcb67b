/** Goal: the suite of large values writes the amount that it is given to each side. Method: a short run with our program on both. */
import { join } from 'node:path';
import { BIN, need, needs } from '@kv/harness';
import { expect, it } from 'vitest';
import { Side } from '../side.js';
import { compareLargeValues } from './large-values.js';

it(
  'puts large values into each side in turn, and says what that took',
  needs(need.linux()),
  async () => {
    const opened: string[] = [];
    const rows = await compareLargeValues({
      options: { rounds: 1, baseline: undefined, gibibytes: 0.005 },
      open: (name, flags) => {
        opened.push(name);
        return new Side({ name, members: 1, executable: join(BIN, 'etcd'), flags });
      },
      say: () => undefined,
    });
    expect(opened).toEqual(['ours', 'etcd']);
    expect(rows[0]?.section).toBe('54 values of 100 kB');
    for (const { name, ours, theirs } of rows) {
      const least = name === 'the data directory' ? 5 : 0;
      expect(Math.min(...ours.values, ...theirs.values), name).toBeGreaterThan(least);
    }
  },
);
