/** The storage engines' measurement, small: that it puts what it says, and reads its figures. */
import { join } from 'node:path';
import { BIN, need, needs } from '@kv/harness';
import { expect, it } from 'vitest';
import { Side } from '../side.js';
import { measureHuge } from './engines.js';

it('puts large values into a member and says what that took', needs(need.linux()), async () => {
  const executable = join(BIN, 'etcd');
  await using side = new Side({
    name: 'sqlite',
    members: 1,
    executable,
    flags: [],
  });
  const figures = await measureHuge(side, 0.005, 30_000);
  expect(figures['GB written']).toBeCloseTo(0.0054, 4);
  expect(figures['puts of 100 kB/s']).toBeGreaterThan(0);
  expect(figures['disk, MiB']).toBeGreaterThan(5);
  expect(figures['peak memory, MiB']).toBeGreaterThan(0);
});
