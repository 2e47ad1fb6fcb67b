/** Goal: names that get no answer occupy one lookup at most. Method: a resolver whose lookups end when the test says so. */
import { setImmediate as nextIteration } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { HostLookups } from './host-lookups.js';

function bench() {
  let nowMs = 0;
  const open = new Map<string, (isFound: boolean) => void>();
  const asked: string[] = [];
  const lookups = new HostLookups(
    (host) =>
      new Promise((resolve, reject) => {
        asked.push(host);
        open.set(host, (isFound) => {
          if (isFound) resolve([{ address: '10.0.0.1', family: 4 }]);
          else reject(new Error('EAI_AGAIN'));
        });
      }),
    { monotonicMs: () => nowMs },
  );
  const ask = (host: string): Promise<unknown> =>
    lookups.addressesOf(host).then(([first]) => first?.address, String);
  const end = async (host: string, isFound: boolean): Promise<void> => {
    nowMs += isFound ? 1 : 10_000;
    open.get(host)?.(isFound);
    open.delete(host);
    await nextIteration();
  };
  return { ask, end, asked, running: () => [...open.keys()] };
}

it('shares the lookup that is in progress, and asks again afterwards', async () => {
  const { ask, end, asked } = bench();
  const results = Promise.all([ask('a'), ask('a'), ask('a')]);
  await end('a', true);
  expect(await results).toEqual(['10.0.0.1', '10.0.0.1', '10.0.0.1']);
  void ask('a');
  expect(asked).toEqual(['a', 'a']);
});

it('lets names that timed out take turns, until they get an answer', async () => {
  const { ask, end, running } = bench();
  const failures = Promise.all([ask('dead1'), ask('dead2')]);
  await end('dead1', false);
  await end('dead2', false);
  expect(await failures).toEqual(['Error: EAI_AGAIN', 'Error: EAI_AGAIN']);
  for (const host of ['dead1', 'dead2', 'live']) void ask(host);
  await nextIteration();
  expect(running()).toEqual(['live', 'dead1']);
  await end('dead1', true);
  void ask('dead1');
  expect(running()).toEqual(['live', 'dead2', 'dead1']);
});
