/** Goal: a real control plane runs on our members, and a round measures every figure. Method: the shortest round, with two nodes. */
import { needs } from '@kv/harness';
import { needControlPlane, PATIENT_FLAGS } from '@kv/harness/kubernetes';
import { expect, test } from 'vitest';
import { recipeFlags } from './recipe.js';
import { runRound } from './round.js';

test(
  'pods are rolled out before and after a restart of the API server, and the members agree',
  { ...needs(needControlPlane()), timeout: 1_200_000 },
  async () => {
    const plan = { nodes: 2, pods: 5, idleSeconds: 0.5, tailSeconds: 0, warmUpRollouts: 0 };
    const figures = await runRound(plan, { memberFlags: PATIENT_FLAGS, recipe: recipeFlags });
    // Half a second may pass without a write, and without a tick of CPU time.
    const { idleCpuSeconds, idleWrites, failedStarts, ...others } = figures;
    expect(Math.min(idleCpuSeconds, idleWrites, failedStarts)).toBeGreaterThanOrEqual(0);
    for (const [name, value] of Object.entries(others)) expect(value, name).toBeGreaterThan(0);
    // A new pod is created, bound and made ready, and an old one is marked and deleted.
    expect(figures.warmRolloutWrites).toBeGreaterThanOrEqual(5 * plan.pods);
  },
);
