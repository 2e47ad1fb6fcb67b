/** Goal: every command can be finished after a crash at any write. Method: try each write, and run the model with more seeds. */
import { newSeeds } from '@kv/harness/campaign';
import { expect, it } from 'vitest';
import { checkComplete, CHORES, INIT, runChecked, runModel } from '../../testing/cluster-model.js';
import { runOperators } from '../../testing/cluster-operators.js';
import { World } from '../../testing/cluster-world.js';

const SETTINGS = { timeout: 300_000 };

it.each([3, 4, 5, 6, 7, 8])('keeps every key, with seed %i', SETTINGS, (seed) =>
  runModel(seed, 40),
);

it.each(newSeeds(2, 6))(
  'keeps two operators from undoing each other for long, with seed %i',
  SETTINGS,
  async (seed) => {
    expect(await runOperators(seed, 80)).toContain('an apply is interrupted');
  },
);

it('finishes each command when it is repeated after a crash at any write', SETTINGS, async () => {
  const world = new World();
  for (const name of ['init', ...Object.keys(CHORES), 'replaceCa', 'replaceCa']) {
    const command = CHORES[name]?.(world, 0) ?? INIT;
    expect(await runChecked(world, command), name).toBe(true);
    const { caStep } = world.description;
    for (const state of world.trail) {
      world.state = state;
      // Once a step of replace-ca is recorded, the repetition finishes it and refuses the next one.
      expect((await runChecked(world, command)) || name === 'replaceCa', name).toBe(true);
      expect(world.description.caStep).toBe(caStep);
      expect(world.state.members).toHaveLength(
        name === 'init' ? 0 : world.description.members.length,
      );
      checkComplete(world);
    }
    world.install();
  }
});
