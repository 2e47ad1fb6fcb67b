/**
 * The short form of the careless operator: two fixed plans that need no other program and no root. `npm run operator` runs the long form.
 * Promises: durable, repaired
 */
import { test } from 'vitest';
import { runPlan } from './campaign.js';
import { parsePlan } from './plan.js';

test.concurrent.for([
  ['static-list,autopilot,quotas', 'remove-waiting:m1,recover,wipe-all-running:m1,recover'],
  ['strict-founding,users,backup', 'kill:m2,run-advice,recover'],
] as const)(
  'with %s, the steps %s break no promise',
  { timeout: 600_000 },
  async ([features, steps], { expect, signal }) => {
    const plan = parsePlan(features, steps);
    const { report, counts } = await runPlan(plan, { signal });
    expect(report).toBe('');
    expect(plan.steps.filter(({ action }) => !counts.has(`action: ${action}`))).toEqual([]);
  },
);
