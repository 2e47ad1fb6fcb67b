/**
 * The careless operator with an encrypted backup: members get the wrong recipients, and a restore needs the key.
 * Promise: secret
 */
import { test } from 'vitest';
import { runPlan } from './campaign.js';
import { parsePlan } from './plan.js';

test(
  'wrong recipients and a restore break no promise',
  { timeout: 900_000 },
  async ({ expect, signal }) => {
    const steps =
      'mix-up-recipients:m2,recover,mix-up-recipients:m3:1,recover,restore-beside-old:m1,recover';
    const { report, counts } = await runPlan(parsePlan('static-list,backup,encryption', steps), {
      signal,
    });
    expect(report).toBe('');
    expect(counts.get('action: mix-up-recipients')).toBe(2);
  },
);
