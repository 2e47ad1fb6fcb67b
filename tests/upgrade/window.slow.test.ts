/**
 * Goal: the daemon announces its release, and exits before it stores anything if a peer announces one that is too old.
 * Method: a real daemon, and a stand-in for the peer.
 * Promise: upgradable
 */
import { once } from 'node:events';
import { globSync, readFileSync, statSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { Cluster, Member, ROOT } from '@kv/harness';
import { expect, it } from 'vitest';

it('announces its release on the peer port', { timeout: 120_000 }, async () => {
  await using member = await Member.start();
  const { headers } = await fetch(`${member.peerUrl}/members`);
  expect(JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'))).toMatchObject({
    version: headers.get('x-kv-release'),
  });
});

it('founds no cluster with a peer that is too old', { timeout: 120_000 }, async () => {
  await using cluster = await Cluster.create();
  const [a, b] = cluster.three;
  await using peer = createServer((_, response) => {
    response.writeHead(200, { 'x-kv-release': '0.1.0', 'x-etcd-cluster-id': 'cd' });
    response.end(JSON.stringify([{ peerURLs: [a.peerUrl] }]));
  });
  const { hostname, port } = new URL(b.peerUrl);
  await once(peer.listen(Number(port), hostname), 'listening');
  expect(await a.launch().refusal()).toContain(`one of those runs at ${b.peerUrl}`);
  expect(globSync(`${a.dataDir}/**`).filter((path) => statSync(path).isFile())).toEqual([]);
});
