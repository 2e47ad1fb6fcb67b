/** Goal: every shape is measured on new and on warm processes, and warm ones have run each kind of request. Method: a generator that only counts. */
import { expect, it } from 'vitest';
import type { Contender } from '../contenders.js';
import type { LoadGenerator } from '../generators.js';
import type { Side } from '../side.js';
import { compareOnNewProcesses, shapeWorkloads, warmUp } from './shapes.js';

const shapes = [1, 100, 5000].map((connections) => ({ connections, streams: 1 }));

function recorder(): { log: string[]; generator: LoadGenerator; open: (name: Contender) => Side } {
  const log: string[] = [];
  const note = (line: string): Promise<number> => Promise.resolve(log.push(line));
  const run =
    (verb: string): LoadGenerator['put'] =>
    async ({ name }, { connections }, requests) => {
      await note(`${name}: ${requests} ${verb}s over ${connections}`);
      return { perSecond: name === 'ours' ? 200 : 100 };
    };
  const open = (name: Contender): Side =>
    ({
      name,
      start: () => note(`start ${name}`),
      processorMicros: () => 0,
      [Symbol.asyncDispose]: () => note(`stop ${name}`),
    }) as unknown as Side;
  return { log, generator: { name: 'counting', put: run('put'), get: run('get') }, open };
}

it('warms every side with a lone client and with many, for puts and for reads', async () => {
  const { log, generator, open } = recorder();
  await warmUp(shapeWorkloads(shapes, generator, 3, 'warm'), [open('ours')], 1.5);
  expect(log).toEqual([
    'ours: 15000 puts over 1',
    'ours: 15000 puts over 5000',
    'ours: 15000 gets over 1',
    'ours: 15000 gets over 5000',
  ]);
});

it('starts new processes for each round, and sends them the same requests without a warm-up', async () => {
  const { log, generator, open } = recorder();
  const [lone] = shapeWorkloads(shapes, generator, 3, 'new');
  if (lone === undefined) throw new Error('there is no workload');
  const contenders = ['ours', 'etcd', 'baseline'] as const;
  const rows = await compareOnNewProcesses(lone, {
    contenders,
    open,
    rounds: 2,
    seconds: 1,
    say: () => undefined,
  });
  expect(log).toEqual(
    [...contenders, ...contenders.toReversed()].flatMap((name) => [
      `start ${name}`,
      `${name}: 1000 puts over 1`,
      `stop ${name}`,
    ]),
  );
  expect(rows).toMatchObject([
    { section: 'puts on new processes, 3 members', ours: { values: [200, 200] } },
    {
      section: 'puts on new processes, 3 members, beside the baseline',
      theirs: { values: [100, 100] },
    },
  ]);
});
