/** The short form of the takeovers of Bitnami's chart: etcd 3.5 in the layout of chart 8, with its hook. `main.ts` runs all of them. */
import { join } from 'node:path';
import { need, needs, run } from '@kv/harness';
import { expect, it } from 'vitest';
import { needRig } from '../rig/rig.js';

it(
  'refuses wrong values, and then takes over three members under load with equal hashes',
  { ...needs(need.etcd('3.5.17'), needRig()), timeout: 30 * 60_000 },
  async () => {
    const main = join(import.meta.dirname, 'main.ts');
    const { code, stdout, stderr } = await run(main, ['--charts=8', '--short']);
    expect(code, stdout + stderr).toBe(0);
    expect(stdout).toMatch(/^ok +chart-8: /m);
  },
);
