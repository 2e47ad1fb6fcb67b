/**
 * Goal: whatever interrupts an offline operation, either its source is as it was or its result is committed, and the same command then
 * finishes. Method: the operation is interrupted before one of its steps by an I/O error, a kill, or a power loss that drops what was not
 * synced. The seed picks a part of the steps and kinds, and `KV_EFFORT=23` tries them all.
 * Promise: interruptible
 */
import { runSeed, scaled } from '@kv/harness/campaign';
import { SimulatedKill, withStepHook, type Step } from '@kv/mvcc/offline';
import { VolatileTree } from '@kv/mvcc/offline/testing';
import { afterAll, describe, expect, it } from 'vitest';
import type { Answer } from './testing/directories.js';
import {
  expectRecovery,
  prepare,
  removeScenarios,
  reset,
  root,
  runScenario,
  scenarios,
  type Scenario,
} from './testing/scenarios.js';

const faults = ['error', 'kill', 'power loss', 'power loss that keeps names'] as const;
type Fault = (typeof faults)[number];

afterAll(removeScenarios);

async function interrupt(scenario: Scenario, at: number, fault: Fault): Promise<Answer> {
  using tree = new VolatileTree(root);
  let count = 0;
  const hook = (step: Step): void => {
    if (count++ !== at) {
      tree.observe(step);
      return;
    }
    if (fault !== 'error') throw new SimulatedKill();
    throw Object.assign(new Error('EIO: i/o error'), { code: 'EIO', syscall: step.call });
  };
  const answer = await withStepHook(hook, () => runScenario(scenario));
  // Also when the command has succeeded: what it has reported must be durable.
  if (fault.startsWith('power')) tree.losePower(fault === 'power loss' ? 'all' : 'contents');
  return answer;
}

describe.each(scenarios)('$name', (scenario) => {
  it('survives an interruption before its steps', { timeout: scaled(900_000) }, async () => {
    await prepare(scenario);
    const handlers = process.listenerCount('SIGTERM');
    const steps: Step[] = [];
    const whole = await withStepHook(
      (step) => steps.push(step),
      () => runScenario(scenario),
    );
    expect(whole.code, whole.stderr).toBe(0);
    await scenario.expectResult();

    const commit = steps.findIndex(({ to }) => to?.endsWith('plan.json') === true);
    for (let at = 0; at <= steps.length; at += 1) {
      // The steps around the commit are covered more densely than those that only build.
      const stride = at < commit ? 23 : 7;
      for (const [kind, fault] of faults.entries()) {
        if ((at * faults.length + kind + runSeed) % stride >= scaled(1)) continue;
        reset();
        const first = await interrupt(scenario, at, fault);
        await expectRecovery(scenario, first, fault === 'error').catch((cause: unknown) => {
          throw new Error(`${fault} before step ${at}, ${JSON.stringify(steps[at])}`, { cause });
        });
      }
    }
    expect(process.listenerCount('SIGTERM')).toBe(handlers);
  });
});
