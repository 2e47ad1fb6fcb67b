/** The image and the chart under containerd, runc and Kubernetes' own kubelet, with a memory limit. `steps.ts` has the checks. */
import { join } from 'node:path';
import { needs, run } from '@kv/harness';
import { expect, it } from 'vitest';
import { needRuntime } from './command.js';

it(
  'three members at 256 MiB lose no write and are never killed, under load and through restarts and a restore',
  { ...needs(needRuntime()), timeout: 30 * 60_000 },
  async () => {
    const { code, stdout, stderr } = await run(join(import.meta.dirname, 'main.ts'));
    expect(code, stdout + stderr).toBe(0);
    expect(stdout.match(/(?<=^ok +)\S+/gm)).toEqual([
      'install',
      'exceed-limit',
      'load',
      'delete-pod',
      'rolling-restart',
      'restore',
    ]);
  },
);
