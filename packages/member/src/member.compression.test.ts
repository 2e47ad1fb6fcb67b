/**
 * Goal: the dictionary is turned on only together with compression and only if every member can read it, and a member that cannot is
 * refused from then on. Method: whole members in memory, some of which know only the data formats up to 4.
 * Promise: upgradable
 */
import { featuresService } from '@kv/proto/features';
import { afterEach, expect, it } from 'vitest';
import { noPeers } from './ports/peer-transport.js';
import { featuresOfEtcd, featuresUpTo } from './requests/features.js';
import { findExportObstacle } from './startup/export-obstacle.js';
import { MemoryCluster, MemoryMember } from './testing/index.js';
import { recoveredFrom } from './testing/own-entries.js';
import { featuresOf } from './startup/store-features.js';

const COMPRESSION = { name: 'compression' };
const BOTH = ['compression', 'compression-dictionary'];
const SETTLED_MS = 5000;

let stop: () => Promise<void> = () => Promise.resolve();
afterEach(() => stop());

const stateOf = ({ backend }: MemoryMember): unknown => [
  backend.formats.current,
  featuresOf(backend).enabled,
];

it('turns the dictionary on in a new cluster, and keeps it across a restart', async () => {
  const cluster = await MemoryCluster.open(3, { compression: true });
  stop = () => cluster.stop();
  await cluster.clock.advance(SETTLED_MS);
  for (const member of cluster.members) await member.restart();
  await cluster.clock.advance(SETTLED_MS);
  expect(cluster.members.map(stateOf)).toEqual(Array(3).fill([5, BOTH]));
});

it('does without the dictionary beside release 0.3.0, and adds it only when the operator switches compression', async () => {
  const cluster = await MemoryCluster.open(3);
  stop = () => cluster.stop();
  const [older = expect.unreachable()] = cluster.members;
  older.newestFormat = 4;
  for (const member of cluster.members) {
    member.reconfigure({ compression: true });
    await member.restart();
  }
  await cluster.leader();
  await cluster.clock.advance(SETTLED_MS);
  expect(cluster.members.map(stateOf)).toEqual(Array(3).fill([4, ['compression']]));

  older.newestFormat = undefined;
  await older.restart();
  const leader = await cluster.leader();
  await cluster.clock.advance(SETTLED_MS);
  expect(cluster.members.map(stateOf)).toEqual(Array(3).fill([4, ['compression']]));

  await leader.call(featuresService.disable, COMPRESSION);
  await leader.call(featuresService.enable, COMPRESSION);
  await cluster.clock.advance(SETTLED_MS);
  expect(cluster.members.map(stateOf)).toEqual(Array(3).fill([5, BOTH]));
});

it('accepts etcd once compression is disabled, but never again release 0.3.0', async () => {
  let required: readonly string[] = [];
  const requireFeatures = (names: readonly string[]): void => {
    required = names;
  };
  const accepted = (): boolean[] =>
    [featuresOfEtcd, featuresUpTo(4), featuresUpTo(5)].map((known) =>
      required.every((name) => known.includes(name)),
    );
  const peers = () => ({ ...noPeers, requireFeatures });
  const member = await MemoryMember.open({ config: { compression: true }, peers });
  stop = () => member.stop();
  await member.clock.advance(SETTLED_MS);
  expect(accepted()).toEqual([false, false, true]);

  await member.call(featuresService.disable, COMPRESSION);
  await member.clock.advance(SETTLED_MS);
  expect(accepted()).toEqual([true, false, true]);
  await member.restart();
  expect(accepted()).toEqual([true, false, true]);
  expect(stateOf(member)).toEqual([5, []]);
  expect(findExportObstacle(member.backend, recoveredFrom(member.disk).entries)).toBeUndefined();
});
