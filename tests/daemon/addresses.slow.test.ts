/**
 * Goal: the less common forms of etcd's listen and peer URLs work, and a cluster logs the lines that parsers of etcd's log match. Method: real
 * processes on Unix sockets and on a port that serves clients with and without TLS.
 */
import { once } from 'node:events';
import { get } from 'node:https';
import type { IncomingMessage } from 'node:http';
import { text } from 'node:stream/consumers';
import { Cluster, Member } from '@kv/harness';
import { expect, it } from 'vitest';
import { testFolder } from '../support/per-test.js';

it.each(['unix', 'unixs'])(
  "members on %s:// form a cluster, and log elections and lost streams in etcd's words",
  async (scheme) => {
    // A member is ready once the cluster has committed its client URLs.
    await using cluster = await Cluster.start({
      cwd: testFolder(),
      args: ['--peer-auto-tls'],
      members: [
        { dataDir: 'a', peerUrl: `${scheme}://localhost:1` },
        { dataDir: 'b', peerUrl: `${scheme}://localhost:2/ignored` },
      ],
    });
    const [a, b] = [cluster.member(0).process, cluster.member(1).process];
    await Promise.all([a.listenedToBy(1), b.listenedToBy(1)]);
    const messages = [...a.lines, ...b.lines].map(({ msg }) => msg).join('\n');
    expect(messages).toMatch(/^[\da-f]+ became leader at term \d+$/m);
    expect(messages).toMatch(/^raft\.node: [\da-f]+ elected leader [\da-f]+ at term \d+$/m);

    await b.end();
    const lost = await a.line('lost TCP streaming connection with remote peer');
    expect(lost['stream-reader-type'] ?? lost['stream-writer-type']).toMatch(/^stream M/);
    expect(lost['local-member-id']).toMatch(/^[\da-f]+$/);
  },
  120_000,
);

it.each([0, 1])(
  'one port serves clients with and without TLS (--io-threads=%i)',
  async (threads) => {
    await using member = await Member.create();
    const address = member.endpoint;
    member.listenClientUrl = `http://${address},https://${address}`;
    await member.start('--auto-tls', `--io-threads=${threads}`);
    expect((await fetch(`http://${address}/kv/k`, { method: 'PUT', body: 'v' })).ok).toBe(true);
    const request = get(`https://${address}/kv/k`, { rejectUnauthorized: false, agent: false });
    const [response] = (await once(request, 'response')) as [IncomingMessage];
    expect(await text(response)).toBe('v');
  },
  120_000,
);
