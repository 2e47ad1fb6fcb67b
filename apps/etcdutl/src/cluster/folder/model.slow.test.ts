/** Goal: the invariants of the folder's model hold in every situation. Method: more seeds, and an interruption at each step of a change. */
import { fixedThenNewSeeds } from '@kv/harness/campaign';
import { expect, it } from 'vitest';
import { applied } from '../../testing/cluster-examples.js';
import { checkComplete, runModel } from '../../testing/cluster-model.js';
import { runOperators, SITUATIONS } from '../../testing/cluster-operators.js';
import type { World } from '../../testing/cluster-world.js';
import { restore } from '../../testing/cluster-restore.js';
import { replace } from './membership.js';
import { revoke } from './revoke.js';

it('keeps every key', () => runModel(2, 12));

it('reaches every situation, and breaks no invariant', { timeout: 0 }, async () => {
  const reached = new Set<string>();
  for (const seed of fixedThenNewSeeds(3, 6, 5))
    for (const each of await runOperators(seed, 20)) reached.add(each);
  expect(SITUATIONS.filter((each) => !reached.has(each))).toEqual([]);
});

const CHANGES: Readonly<Record<string, (world: World) => Promise<unknown>>> = {
  'an edit and a revocation': (world) => {
    world.edit('m1', 'ETCD_LOG_LEVEL=debug');
    return world.run((draft) => revoke(draft, 'm3'));
  },
  'a replacement': (world) => {
    world.stop('m2');
    return world.run((draft) => replace(draft, 'm2'));
  },
  'a restore': (world) => {
    for (const name of ['m1', 'm2', 'm3']) world.stop(name);
    return world.run((draft) => restore(draft));
  },
};

it.each(Object.entries(CHANGES))(
  'completes %s when apply is repeated after any step',
  async (_, change) => {
    const world = await applied();
    await change(world);
    const apply = world.apply({ setsAside: true });
    const outcome = (): unknown => {
      const { machines, running, revision } = world.state;
      const installed = [...machines.values()].map(({ text, data, setAside, isRestartDue }) => ({
        text,
        data,
        setAside,
        isRestartDue,
      }));
      return { installed, running: new Map(running), revision };
    };
    await world.run(apply);
    const [expected, { trail }] = [outcome(), world];
    expect(trail.length).toBeGreaterThan(8);
    for (const state of trail) {
      world.state = state;
      expect(await world.run(apply)).toContain('All members have the folder, and are ready.');
      expect(outcome()).toEqual(expected);
    }
    checkComplete(world);
  },
);
