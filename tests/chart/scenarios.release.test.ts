/** The short form of the chart's scenarios, with TLS and users, under Kubernetes' own controllers. `main.ts` runs all of them. */
import { join } from 'node:path';
import { needs, run } from '@kv/harness';
import { expect, it } from 'vitest';
import { needRig } from './rig/rig.js';

it(
  'loses no write when the first volume is lost while the others are down, or when the cluster grows and shrinks',
  { ...needs(needRig()), timeout: 30 * 60_000 },
  async () => {
    const short = ['--modes=secure', '--scenarios=lose-first-volume,scale', '--sizes=2'];
    const main = join(import.meta.dirname, 'main.ts');
    const { code, stdout, stderr } = await run(main, short);
    expect(code, stdout + stderr).toBe(0);
    expect(stdout.match(/(?<=^ok +)\S+/gm)).toEqual(['lose-first-volume', 'scale']);
  },
);
