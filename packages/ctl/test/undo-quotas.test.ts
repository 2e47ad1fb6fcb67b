/** Goal: a plan whose result fits its quota is written to the end. Method: a model of the store that refuses writes as a quota does. */
import { KvError } from '@kv/client/raw';
import { quotaExceededError, writeRateError } from '@kv/proto/quota-errors';
import { expect, it } from 'vitest';
import { applyPlan } from '../src/changes/apply.js';
import type { Step, WriteResult } from '../src/changes/store.js';
import { ModelStore } from './model-store.js';

const CONTENT = { value: 'v', lease: 0n };
const refusal = ({ message }: { message: string }): KvError =>
  new KvError('unrecognized', message, { outcome: 'definite', details: message });

class Tenant extends ModelStore {
  keysMax = Infinity;
  rateRefusals = 0;

  override write(steps: readonly Step[]): Promise<WriteResult> {
    if (this.rateRefusals-- > 0) return Promise.reject(refusal(writeRateError('/', 1)));
    const growth = steps.reduce((sum, { after }) => sum + (after === undefined ? -1 : 1), 0);
    return growth > 0 && this.at().size + growth > this.keysMax
      ? Promise.reject(refusal(quotaExceededError('/', this.keysMax, 'keys')))
      : super.write(steps);
  }
}

/** Fills the store, and returns a plan that replaces each of its keys. Two of three steps at its start are creations. */
function replacing(store: Tenant): Step[] {
  const keys = Array.from({ length: 600 }, (_, n) => `/${String(n).padStart(3, '0')}`);
  const isOld = (n: number): boolean => (n < 300 ? n % 3 === 0 : n % 3 !== 0);
  store.commit(keys.filter((_, n) => isOld(n)).map((key) => [key, CONTENT]));
  return keys.map((key, n) =>
    isOld(n)
      ? { key, guard: store.revision, before: CONTENT, after: undefined }
      : { key, guard: 0n, before: undefined, after: CONTENT },
  );
}

it('deletes first in a full prefix, in batches that a saved plan can record', async () => {
  const store = Object.assign(new Tenant(), { keysMax: 300 });
  const steps = replacing(store);
  const recorded: Step[] = [];
  const outcome = await applyPlan(store, steps, {
    policy: 'fail',
    onBatch: ({ settled }) => {
      const [first, last] = [settled[0], settled.at(-1)].map((step) => steps.indexOf(step as Step));
      recorded.push(...steps.slice(first, Number(last) + 1));
    },
  });
  expect(outcome).toEqual({ written: 600, left: [], uncertain: [], remaining: 0 });
  expect(recorded.map(({ key }) => key).sort()).toEqual(steps.map(({ key }) => key));
  expect([...store.at().keys()].sort()).toEqual(steps.flatMap((s) => (s.after ? s.key : [])));
});

it('stops with true counts if the result does not fit', async () => {
  const store = Object.assign(new Tenant(), { keysMax: 100 });
  const { written, remaining, failure } = await applyPlan(store, replacing(store), {
    policy: 'fail',
  });
  expect([written, remaining, store.at().size]).toEqual([400, 200, 100]);
  expect(String(failure?.error)).toContain('prefix quota exceeded');
});

it('waits for the rate, and can be interrupted meanwhile', async () => {
  const store = Object.assign(new Tenant(), { rateRefusals: 5 });
  const steps = replacing(store);
  const signal = { aborted: false };
  let pauses = 0;
  const pause = (): Promise<void> => {
    signal.aborted = ++pauses === 2;
    return Promise.resolve();
  };
  const run = () => applyPlan(store, steps, { policy: 'fail', signal, pause });
  expect(await run()).toEqual({ written: 0, left: [], uncertain: [], remaining: 600 });
  expect([(await run()).written, pauses]).toEqual([600, 5]);
});
