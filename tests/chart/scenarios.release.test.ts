/** The short form of the chart's scenarios, with TLS and users, under Kubernetes' own controllers. `main.ts` runs all of them. */
import { join } from 'node:path';
import { execute, has } from '@kv/bench/command';
import { hasKubernetes } from '@kv/bench/control-plane';
import { expect, it } from 'vitest';
import { hasHelm } from './rig/helm.js';
import { canSandbox } from './rig/sandbox.js';

const canRun =
  hasKubernetes() && hasHelm() && ['apt-get', 'dpkg-deb', 'openssl'].every(has) && canSandbox();

it.skipIf(!canRun)(
  'loses no write when the first volume is lost while the others are down, or when the cluster grows and shrinks',
  async () => {
    const short = ['--modes=secure', '--scenarios=lose-first-volume,scale', '--sizes=2'];
    const main = join(import.meta.dirname, 'main.ts');
    const { ok, text } = await execute(process.execPath, [main, ...short]);
    expect(ok, text).toBe(true);
    expect(text.match(/(?<=^ok +)\S+/gm)).toEqual(['lose-first-volume', 'scale']);
  },
  30 * 60_000,
);
