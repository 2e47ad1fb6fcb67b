/** Plants each defect, and runs the seeds from 1 to 40 that have the action which exposes it, until one finds it. */
import { expect, test } from 'vitest';
import { ACTIONS } from './actions.js';
import { missingFor, runPlan } from './campaign.js';
import { DEFECTS, DEFECT_NAMES } from './defects.js';
import { Violation } from './ledger.js';
import { planOf } from './plan.js';

test.for(DEFECT_NAMES)(
  'the campaign finds the defect %s',
  { timeout: 1_200_000 },
  async (defect, { signal, skip }) => {
    const { action, promise } = DEFECTS[defect];
    const having = Array.from({ length: 40 }, (_, n) => planOf(n + 1)).filter(({ steps }) =>
      steps.some((step) => step.action === action),
    );
    const plans = having.filter((plan) => missingFor(plan) === undefined);
    if (plans.length === 0 && ACTIONS[action].needsDisks === true)
      skip('a small tmpfs cannot be mounted');
    // The earlier the action comes, the sooner the seed can fail.
    const positionIn = ({ steps }: (typeof having)[number]): number =>
      steps.findIndex((step) => step.action === action);
    let outcome;
    for (const plan of plans.toSorted((a, b) => positionIn(a) - positionIn(b))) {
      // No defect shows after the cluster has been replaced.
      const end = plan.steps.findIndex((step) => ACTIONS[step.action].endsPlan === true);
      const steps = end < 0 ? plan.steps : plan.steps.slice(0, end);
      // The founders of an aged cluster are restored, and one defect needs a real founder.
      const features = plan.features.filter((name) => name !== 'aged');
      outcome = await runPlan({ features, steps }, { defect, signal });
      if (outcome.failure !== undefined) break;
    }
    expect(outcome?.failure instanceof Violation && outcome.failure.promise, outcome?.report).toBe(
      promise,
    );
    expect(outcome?.report).toMatch(
      new RegExp(`^npm run operator -- --features .* --defect ${defect}$`, 'm'),
    );
  },
);
