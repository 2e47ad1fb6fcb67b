/** The cases of the peer checks that real processes cannot produce on demand. The network is a table of responses. */
import { silentLogger } from '@kv/base';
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

/** `isLost` gets the number of each request, counted from 1. */
function reach(
  version: string | undefined,
  clusterId = '7',
  isLost: (number: number) => boolean = () => false,
  isDowngrading = false,
): Promise<void> {
  let requests = 0;
  const bodies: Readonly<Record<string, string>> = {
    '/members': '[{"id":1,"peerURLs":["http://a:1"]}]',
    '/version': JSON.stringify({ etcdserver: '3.9.0', etcdcluster: version }),
    '/downgrade/enabled': String(isDowngrading),
  };
  const get = (url: string): Promise<{ status: number; clusterId: string; body: Buffer }> =>
    version === undefined || isLost(++requests)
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

it.each([2, 3, 4])('asks again if request %i is lost', async (lost) => {
  await expect(reach('3.7.0', '7', (number) => number === lost)).resolves.toBeUndefined();
  await expect(reach('3.8.0', '7', (number) => number === lost, true)).resolves.toBeUndefined();
});

it('waits, and does not report a wrong version, while no request for the version is answered', async () => {
  const reaching = reach('3.7.0', '7', (number) => number > 1);
  await expect(reaching).rejects.toMatchObject({
    outcome: 'refused',
    message: expect.stringContaining('does not respond') as string,
  });
});

it("does not take a proxy's error for another process at its own peer URL", async () => {
  const get = () =>
    Promise.resolve({ status: 502, clusterId: '', body: Buffer.from('Bad Gateway') });
  const checks = peerChecks({ network: { get }, logger: silentLogger, probeText: 'own' });
  await expect(checks.reachSelf('http://b:1')).rejects.toMatchObject({ outcome: 'unknown' });
});
