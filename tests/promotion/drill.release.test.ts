/**
 * The short form of the drill with a follower of etcd, on a real control plane. `main.ts` runs it with 500 pods.
 * Promise: promotable
 */
import { existsSync } from 'node:fs';
import { hasKubernetes } from '@kv/bench/control-plane';
import { freePorts } from '@kv/rpc/testing';
import { expect, it } from 'vitest';
import { ETCD } from './command.js';
import { ROUNDS, runDrill } from './drill.js';

it.skipIf(!hasKubernetes() || !existsSync(ETCD))(
  'brings back a namespace that etcd has compacted away, and then moves the control plane to the follower',
  async () => {
    const lines: string[] = [];
    const log = (line: string): void => void lines.push(line);
    await runDrill({ ports: freePorts, program: ETCD, pods: 2, rounds: ROUNDS, log });
    expect(lines.join('\n')).toMatch(/\+ Deployment app-0\n[^]*Never start the source again/);
  },
  30 * 60_000,
);
