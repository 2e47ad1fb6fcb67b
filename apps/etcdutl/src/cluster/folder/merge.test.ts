/** Goal: a folder that git has merged loses no change of either side. Method: two copies in memory, joined as an operator would. */
import { expect, it } from 'vitest';
import { applied } from '../../testing/cluster-examples.js';
import { revokedIn } from '../../testing/cluster-links.js';
import type { Command, World } from '../../testing/cluster-world.js';
import type { Description } from '../model/description.js';
import { issue } from './issue.js';
import { revoke } from './revoke.js';
import { set } from './set.js';

/** Leaves the world with the folder after `ours`, and returns the description after `theirs`. */
async function branch(world: World, theirs: Command, ours: Command): Promise<Description> {
  const files = new Map(world.state.files);
  await world.run(theirs);
  const { description } = world;
  world.state = { ...world.state, files };
  await world.run(ours);
  return description;
}

async function withTwoRevocations(): Promise<{ world: World; theirs: Description; all: string[] }> {
  const world = await applied();
  for (const name of ['ann', 'bob']) await world.run((draft) => issue(draft, name));
  const theirs = await branch(
    world,
    (draft) => revoke(draft, 'ann'),
    (draft) => revoke(draft, 'bob'),
  );
  return { world, theirs, all: [theirs, world.description].flatMap(({ revoked = [] }) => revoked) };
}

const describeAs = (world: World, description: Description): unknown =>
  world.state.files.set('cluster.json', JSON.stringify(description));

it.each(['both sides', 'the other side', 'both sides, and the CA is locked away'])(
  'installs both revocations if cluster.json has those of %s',
  async (kept) => {
    const { world, theirs, all } = await withTwoRevocations();
    describeAs(
      world,
      kept === 'the other side' ? theirs : { ...world.description, revoked: all, users: ['root'] },
    );
    if (kept.includes('locked')) world.state.files.delete('ca/1/ca.key');
    expect((await world.status()).problems).toMatchObject([{ code: 'folder-behind' }]);
    expect(await world.run(world.apply())).toContain('were derived again');
    for (const { files } of world.state.machines.values())
      expect(revokedIn(files['revoked.crl']).sort()).toEqual(all.toSorted());
    expect(await world.run(world.apply())).not.toContain('derived again');
  },
);

it('is refused if its files cannot be derived again', async () => {
  const { world, all } = await withTwoRevocations();
  // The folder still lists ann, who therefore needs a new certificate.
  describeAs(world, { ...world.description, revoked: all });
  world.state.files.delete('ca/1/ca.key');
  await expect(world.run(world.apply())).rejects.toThrow('revoked.crl does not fit cluster.json');
});

it('gives the members a setting that only cluster.json has got from the other side', async () => {
  const world = await applied();
  const theirs = await branch(
    world,
    (draft) => set(draft, { ETCD_LOG_LEVEL: 'warn' }),
    (draft) => set(draft, { ETCD_SNAPSHOT_COUNT: '7' }),
  );
  const ours = world.description;
  describeAs(world, { ...ours, settings: { ...theirs.settings, ...ours.settings } });
  await world.run(world.apply());
  expect(world.env('m2')).toMatchObject({ ETCD_LOG_LEVEL: 'warn', ETCD_SNAPSHOT_COUNT: '7' });
});

it.each(['cluster.json', 'm2/member.json', 'm2/etcd.env'])(
  'names the conflict markers in %s',
  async (path) => {
    const world = await applied();
    const [first, ...rest] = world.read(path).split('\n');
    const conflict = [first, '<<<<<<< HEAD', 'a', '=======', 'b', '>>>>>>> theirs', ...rest];
    world.state.files.set(path, conflict.join('\n'));
    await expect(world.run(world.apply())).rejects.toThrow(
      'has the conflict markers of a merge in line 2',
    );
    expect(world.trail).toEqual([]);
  },
);
