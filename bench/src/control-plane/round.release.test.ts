/** Goal: a real control plane runs on our members, and a round measures every figure. Method: the shortest round, with two nodes. */
import { freePorts } from '@kv/rpc/testing';
import { expect, test } from 'vitest';
import { PATIENT_FLAGS } from './production-cluster.js';
import { hasKubernetes } from './programs.js';
import { runRound } from './round.js';

test.skipIf(!hasKubernetes())(
  'pods are rolled out before and after a restart of the API server, and the members agree',
  { timeout: 1_200_000 },
  async () => {
    const plan = { nodes: 2, pods: 5, idleSeconds: 0.5, tailSeconds: 0, warmUpRollouts: 0 };
    const figures = await runRound(plan, { ports: freePorts, memberFlags: PATIENT_FLAGS });
    // Half a second may pass without a write, and without a tick of CPU time.
    const { idleCpuSeconds, idleWrites, failedStarts, ...others } = figures;
    expect(Math.min(idleCpuSeconds, idleWrites, failedStarts)).toBeGreaterThanOrEqual(0);
    for (const [name, value] of Object.entries(others)) expect(value, name).toBeGreaterThan(0);
    // A new pod is created, bound and made ready, and an old one is marked and deleted.
    expect(figures.warmRolloutWrites).toBeGreaterThanOrEqual(5 * plan.pods);
  },
);
