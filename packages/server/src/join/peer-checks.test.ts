/** The cases of the peer checks that real processes cannot produce on demand. The network is a table of responses. */
import { silentLogger } from '@kv/member';
import type { ClusterId, MemberId } from '@kv/member';
import { expect, it } from 'vitest';
import { peerChecks } from './peer-checks.js';

const A = {
  id: 1n as MemberId,
  name: 'a',
  peerUrls: ['http://a:1'],
  clientUrls: [],
  isLearner: false,
};

function reach(version: string | undefined, clusterId = '7'): Promise<void> {
  const bodies: Readonly<Record<string, string>> = {
    '/members': '[{"id":1,"peerURLs":["http://a:1"]}]',
    '/version': JSON.stringify({ etcdserver: '3.9.0', etcdcluster: version }),
    '/downgrade/enabled': 'false',
  };
  const get = (url: string): Promise<{ status: number; clusterId: string; body: Buffer }> =>
    version === undefined
      ? Promise.reject(new Error('no route to host'))
      : Promise.resolve({
          status: 200,
          clusterId,
          body: Buffer.from(bodies[new URL(url).pathname] ?? ''),
        });
  const checks = peerChecks({ network: { get }, logger: silentLogger, probeText: '' });
  return checks.reachCluster({ clusterId: 7n as ClusterId, members: [A] });
}

it('accepts a cluster of an older version', async () => {
  await expect(reach('3.5.0')).resolves.toBeUndefined();
});

it.each([
  ['3.9.0', '7', 'misconfigured', 'its version is 3.9'],
  ['not_decided', '7', 'refused', 'has not decided its version'],
  ['3.7.0', '8', 'unknown', 'belongs to another cluster, 8'],
  [undefined, '7', 'unknown', 'no route to host'],
])('with version %s of cluster %s, the outcome is %s: %s', async (version, id, outcome, text) => {
  await expect(reach(version, id)).rejects.toThrow(text);
  await expect(reach(version, id)).rejects.toMatchObject({ outcome });
});
