/** Goal: a new folder has `--gateway-cert-auth`, and no command gives it to an older folder unasked. Method: each command, in memory. */
import { expect, it } from 'vitest';
import { applied } from '../../testing/cluster-examples.js';
import { CHORES, INIT } from '../../testing/cluster-model.js';
import type { World } from '../../testing/cluster-world.js';
import { parseEnv } from '../model/env-file.js';
import { render } from './render.js';
import { set } from './set.js';

const VARIABLE = 'ETCD_GATEWAY_CERT_AUTH';

/** Returns the distinct values among the members. */
function valuesIn(world: World): (string | undefined)[] {
  const files = world.description.members.map(({ name }) => world.read(`${name}/etcd.env`));
  return [...new Set(files.map((text) => parseEnv(text).get(VARIABLE)))];
}

async function fromBeforeTheSetting(): Promise<World> {
  const world = await applied();
  await world.run((draft) => {
    render(draft, { ...world.description, recipeEdition: undefined });
    draft.write();
    return Promise.resolve([]);
  });
  await world.run(world.apply());
  return world;
}

it.each(Object.entries<(typeof CHORES)[string]>({ ...CHORES, init: () => INIT }))(
  '%s keeps the setting in a new folder, and out of an older one',
  async (_, prepare) => {
    for (const [world, value] of [
      [await applied(), 'true'],
      [await fromBeforeTheSetting(), undefined],
    ] as const) {
      await world.run(prepare(world, 0));
      expect(valuesIn(world)).toEqual([value]);
      await world.run(world.apply({ setsAside: true }));
      expect(valuesIn(world)).toEqual([value]);
    }
  },
);

it('an older folder gets the setting when the operator asks for it, and can drop it again', async () => {
  const world = await fromBeforeTheSetting();
  for (const value of ['true', undefined]) {
    await world.run((draft) => set(draft, { [VARIABLE]: value }));
    expect(valuesIn(world)).toEqual([value]);
  }
});

it('warns only when the setting is turned off', async () => {
  const world = await applied();
  const warnings: boolean[] = [];
  for (const value of ['true', 'false', 'false', undefined]) {
    await world.run(async (draft) => {
      const report = await set(draft, { [VARIABLE]: value });
      warnings.push(report.some((line) => line.includes('Patroni demotes its primary')));
      return report;
    });
  }
  expect(warnings).toEqual([false, true, false, false]);
});
