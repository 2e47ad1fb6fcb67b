/**
 * Goal: a member with `--autopilot` that has reported ready finds its id and its peers in `cluster.json`, however soon it loses power.
 * Method: add a member to a cluster in memory, and cut its power at the moment when it becomes ready.
 */
import { clusterService, MemberAddRequest } from '@kv/proto';
import { expect, it, onTestFinished } from 'vitest';
import { readClusterFile } from './autopilot/founding-and-repair/cluster-file.js';
import { dataDirOf } from './startup/data-dir.js';
import { MemoryCluster } from './testing/index.js';

it.each([1, 2, 3])('writes cluster.json before it is ready: seed %i', async (seed) => {
  const cluster = await MemoryCluster.open(3, { autopilot: true }, seed);
  onTestFinished(() => cluster.stop());
  await cluster.clock.advance(6000);
  const leader = await cluster.leader();
  const request = MemberAddRequest.create({ peerURLs: [MemoryCluster.peerUrl('d')] });
  await leader.call(clusterService.memberAdd, request);
  const joiner = cluster.joiner('d', ['a', 'b', 'c']);
  await joiner.start();
  const memberId = MemoryCluster.idOf(joiner);
  void joiner.member.ready.then(() => {
    joiner.cutPower({ disk: 'none' });
  });
  await cluster.until(() => !joiner.isOpen, 'd is ready');

  const { memberDir } = dataDirOf(joiner.config.dataDir, joiner.config.walDir);
  const known = readClusterFile(joiner.disk, memberDir);
  expect(known.memberId).toBe(memberId);
  expect(known.clusterIdentity).toBeDefined();
  expect(known.peerUrls).toHaveLength(3);
});
