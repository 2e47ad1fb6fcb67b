/** The short form of the takeovers of Bitnami's chart: etcd 3.5 in the layout of chart 8, with its hook. `main.ts` runs all of them. */
import { existsSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { execute, has } from '@kv/bench/command';
import { hasKubernetes } from '@kv/bench/control-plane';
import { expect, it } from 'vitest';
import { hasHelm } from '../rig/helm.js';
import { canSandbox } from '../rig/sandbox.js';

const hasEtcd = existsSync(
  join(process.env['REF'] ?? join(homedir(), 'ref'), 'v3.5.17', 'etcdctl'),
);
const canRun =
  hasEtcd && hasKubernetes() && hasHelm() && ['apt-get', 'dpkg-deb'].every(has) && canSandbox();

it.skipIf(!canRun)(
  'refuses wrong values, and then takes over three members under load with equal hashes',
  async () => {
    const main = join(import.meta.dirname, 'main.ts');
    const { ok, text } = await execute(process.execPath, [main, '--charts=8', '--short']);
    expect(ok, text).toBe(true);
    expect(text).toMatch(/^ok +chart-8: /m);
  },
  30 * 60_000,
);
