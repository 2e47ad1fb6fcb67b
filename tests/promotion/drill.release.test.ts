/**
 * The short form of the drill with a follower of etcd, on a real control plane. `main.ts` runs it with 500 pods.
 * Promise: promotable
 */
import { etcdPath, need, needs } from '@kv/harness';
import { needControlPlane } from '@kv/harness/kubernetes';
import { expect, it } from 'vitest';
import { ROUNDS, runDrill } from './drill.js';

it(
  'brings back a namespace that etcd has compacted away, and then moves the control plane to the follower',
  { ...needs(needControlPlane(), need.etcd()), timeout: 30 * 60_000 },
  async () => {
    const lines: string[] = [];
    const log = (line: string): void => void lines.push(line);
    await runDrill({ program: etcdPath(), pods: 2, rounds: ROUNDS, log });
    expect(lines.join('\n')).toMatch(/\+ Deployment app-0\n[^]*Never start the source again/);
  },
);
