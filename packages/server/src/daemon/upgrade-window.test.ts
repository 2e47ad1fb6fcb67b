/** Goal: a start is refused only beside a member of its own cluster whose release is too old. Method: peers that respond as each release does. */
import { OLDEST_RELEASE } from '@kv/base/build';
import type { ClusterId, MemberId } from '@kv/member';
import { expect, it } from 'vitest';
import { checkPeerReleases } from '../preflight/peer-releases.js';
import type { Network } from '../preflight/survey.js';
import { PACKAGE_VERSION } from '../peers/release-version.js';
import { UpgradeWindow } from './upgrade-window.js';

const [OWN, PEER] = ['http://own:2380', 'http://peer:2380'];
const FEATURES = { 'x-kv-features': 'revision-times' };
const CONFIG = {
  initialAdvertisePeerUrls: [OWN],
  initialCluster: [OWN, PEER].map((url) => ({ name: url, peerUrls: [url] })),
};

interface Peer {
  /** The headers of every response, and those of the response to a stream request with the right cluster ID. */
  readonly always?: Record<string, string>;
  readonly ofStream?: Record<string, string>;
  readonly status?: number;
  readonly listed?: string;
  readonly isDown?: boolean;
}

function networkOf(peer: Peer, asked: string[] = []): Network {
  const { always, ofStream, status = 200, listed = OWN, isDown = false } = peer;
  return {
    get(url, _, question) {
      asked.push(url);
      if (isDown) return Promise.reject(new Error('timed out'));
      const isStream = url.includes('/raft/stream/') && question?.clusterId === 0xcdn;
      const headers = { ...always, ...(isStream && ofStream) };
      const body = Buffer.from(JSON.stringify([{ peerURLs: [listed] }, { peerURLs: [PEER] }]));
      return Promise.resolve({ status: isStream ? 404 : status, clusterId: 'cd', headers, body });
    },
  };
}

const storeOf = (clusterId: bigint) => ({
  clusterId: clusterId as ClusterId,
  members: () =>
    [OWN, PEER].map((url, at) => ({
      id: BigInt(at + 1) as MemberId,
      peerUrls: [url],
      name: url,
      clientUrls: [],
      isLearner: false,
    })),
});

it.each<[string, Peer]>([
  ['lists features, but announces no release', { ofStream: FEATURES }],
  ['announces an old release', { always: { 'x-kv-release': '0.7.9' } }],
])('refuses a peer that %s, and names the release to go through', async (_, peer) => {
  const refusal = {
    message: expect.stringContaining(PEER) as unknown,
    hint: expect.stringContaining(`release ${OLDEST_RELEASE}`) as unknown,
  };
  const network = networkOf(peer);
  await expect(new UpgradeWindow(network).checkConfigured(CONFIG)).rejects.toMatchObject(refusal);
  await expect(new UpgradeWindow(network).checkStored(storeOf(0xcdn), 1n)).rejects.toMatchObject(
    refusal,
  );
  expect(await checkPeerReleases([{ peerUrls: [PEER] }], network)).toMatchObject([
    { outcome: 'refused' },
  ]);
});

it.each<[string, Peer, number]>([
  ['runs etcd', {}, 2],
  ['runs this release', { always: { 'x-kv-release': PACKAGE_VERSION } }, 1],
  ['runs a later release', { always: { 'x-kv-release': '0.10.0' } }, 1],
  ['is starting', { status: 503, ofStream: FEATURES }, 1],
  ['is down', { isDown: true }, 1],
])('starts beside a peer that %s, and asks it only once', async (_, peer, requestCount) => {
  const asked: string[] = [];
  const window = new UpgradeWindow(networkOf(peer, asked));
  await window.checkConfigured(CONFIG);
  await window.checkStored(storeOf(0xcdn), 1n);
  expect(asked.map((url) => new URL(url).origin)).toEqual(Array(requestCount).fill(PEER));
});

it('ignores an old member of another cluster, but not one that knows this member by another URL', async () => {
  const window = new UpgradeWindow(networkOf({ ofStream: FEATURES, listed: 'http://other:2380' }));
  await window.checkConfigured(CONFIG);
  await window.checkStored(storeOf(0xefn), 1n);
  await expect(window.checkStored(storeOf(0xcdn), 1n)).rejects.toThrow(PEER);
});
