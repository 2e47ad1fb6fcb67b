/** Goal: the setting `small-member` lowers one member's priority, and makes it the last choice of applications. Method: examples, in memory. */
import { expect, it } from 'vitest';
import { MEMBERS, World, type Command } from '../../testing/cluster-world.js';
import { parseEnv } from '../model/env-file.js';
import type { Observation } from '../model/observation.js';
import { describeStatus, statusOf } from '../plan/status.js';
import { init } from './init.js';
import { issue } from './issue.js';
import { remove, replace } from './membership.js';
import { observeDirectly } from './observe.js';
import { load } from './render.js';
import { parseSettings, set } from './set.js';

const marking = (name: string) => parseSettings([`small-member=${name}`], {});
const initWith =
  (name: string, members = MEMBERS): Command =>
  (draft) =>
    init(draft, { members, settings: marking(name) });

async function running(): Promise<World> {
  const world = new World();
  await world.run(initWith('m3'));
  world.install();
  await world.run((draft) => issue(draft, 'app', {}));
  return world;
}

const priorities = (world: World) =>
  ['m1', 'm2', 'm3'].map((name) => world.env(name)['ETCD_LEADER_PRIORITY']);
const FALLBACKS = 'KVCTL_FALLBACK_ENDPOINTS';
const hostsIn = (world: World, path: string, variable = 'ETCDCTL_ENDPOINTS') =>
  parseEnv(world.read(path), path)
    .get(variable)
    ?.match(/\d+(?=:2379)/g)
    ?.join();

it('marks one member at init, which applications get as a fallback', async () => {
  const world = await running();
  expect(priorities(world)).toEqual([undefined, undefined, '-1']);
  expect(world.env('m3')).not.toHaveProperty('ETCD_SMALL_MEMBER');
  expect(hostsIn(world, 'users/app/client.env')).toBe('1,2,3');
  expect(hostsIn(world, 'users/app/client.env', FALLBACKS)).toBe('3');
  expect(hostsIn(world, 'users/root/client.env')).toBe('1,2,3');
  expect(hostsIn(world, 'client.env')).toBe('1,2,3');
  await world.run(initWith('m3'));
  await expect(world.run(initWith('m2'))).rejects.toThrow('another value of small-member');
});

it('moves the mark, and removes it', async () => {
  const world = await running();
  expect(await world.run((draft) => set(draft, marking('m1')))).toContain('endpoints to prefer');
  expect(priorities(world)).toEqual(['-1', undefined, undefined]);
  expect(hostsIn(world, 'users/app/client.env')).toBe('2,3,1');
  expect(hostsIn(world, 'users/app/client.env', FALLBACKS)).toBe('1');
  const unset: Command = (draft) => set(draft, { ETCD_SMALL_MEMBER: undefined });
  expect(await world.run(unset)).toContain('written: small-member is unset.');
  expect(priorities(world)).toEqual([undefined, undefined, undefined]);
  expect(hostsIn(world, 'users/app/client.env')).toBe('1,2,3');
  expect(hostsIn(world, 'users/app/client.env', FALLBACKS)).toBeUndefined();
  await expect(world.run(unset)).rejects.toThrow('small-member cannot be unset');
});

it('keeps the mark on a new machine', async () => {
  const world = await running();
  world.state.running.delete('https://10.0.0.3:2379');
  expect(await world.run((draft) => replace(draft, 'm3=10.0.0.9'))).toContain('new endpoints');
  expect(hostsIn(world, 'users/app/client.env', FALLBACKS)).toBe('9');
  expect(priorities(world)).toEqual([undefined, undefined, '-1']);
  world.install();
  await world.run((draft) => remove(draft, 'm2'));
  expect(hostsIn(world, 'users/app/client.env')).toBe('1,9');
});

it('has the small member last among the endpoints that it prints for applications', async () => {
  const world = await running();
  world.state.running.delete('https://10.0.0.2:2379');
  expect(await world.run((draft) => replace(draft, 'm2=10.0.0.9'))).toMatch(
    /new endpoints: https:\/\/10.0.0.1:2379,https:\/\/10.0.0.9:2379,https:\/\/10.0.0.3:2379$/m,
  );
});

it('refuses a member that does not exist, the only member, and one priority for all', async () => {
  await expect(new World().run(initWith('m4'))).rejects.toThrow('its members are m1, m2, m3');
  await expect(new World().run(initWith('m1', ['m1=10.0.0.1']))).rejects.toThrow('two others');
  const world = await running();
  await expect(world.run((draft) => set(draft, { ETCD_LEADER_PRIORITY: '5' }))).rejects.toThrow(
    'small-member=NAME',
  );
});

it('status shows the priorities, and reports a small member that has led for ten minutes', async () => {
  const world = await running();
  let observation: Observation | undefined;
  await world.run(async (draft) => {
    observation = await observeDirectly(draft, load(draft));
    return [];
  });
  const linesWith = (outrankedMs: number): string => {
    if (observation === undefined) throw new Error('nothing was observed');
    const members = observation.members.map((member) => {
      const leadership =
        member.name === 'm3'
          ? { priority: -1, outrankedMs, heldMs: 0 }
          : { priority: 0, outrankedMs: 0, heldMs: 0 };
      return { ...member, direct: { ...member.direct, leadership } };
    });
    return describeStatus(statusOf({ ...observation, members })).join('\n');
  };
  expect(linesWith(599_000)).toMatch(/PRIORITY[^]*\nm3 +\w+ +-1 /);
  expect(linesWith(599_000)).not.toContain('has led');
  expect(linesWith(600_000)).toContain('Problem: m3 has led for 10 minutes');
});
