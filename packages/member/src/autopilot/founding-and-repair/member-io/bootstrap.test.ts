/**
 * Goal: a member without a WAL founds or joins the cluster that its peers agree on, or fails with etcd's error message.
 * Method: a fake network with a fixed response for each URL, and a fake clock.
 * Promise: founded
 */
import { beforeEach, describe, expect, it } from 'vitest';
import type { MemberId } from '../../../ports/ids.js';
import { defaultMemberConfig, type MemberConfig } from '../../../ports/member-config.js';
import { FakeClock } from '../../../testing/time/fake-clock.js';
import { FaultyDisk } from '@kv/wal/testing';
import { withDefaults } from '../../../member-ports.js';
import type { Beginning } from '../../../startup/storage.js';
import { bootstrap } from './bootstrap.js';
import type { BootstrapNetwork, LookupAnswer } from '../../../ports/bootstrap-network.js';
import { foundingOf } from '../../../startup/founding.js';
import { memberToJson, type MemberRecord } from '../../../ports/member-record.js';

const CLUSTER = 'cdf818194e3a8c32';
/** The cluster id with which every peer responds. */
let cluster: string;
let answers: Map<string, string>;
let hosts: Map<string, string>;
let clock: FakeClock;
/** The disk of the member, if it is to outlast one start. */
let keptDisk: FaultyDisk | undefined;
let asked: string[];
/** The URLs whose requests never get a response. */
let silent: Set<string>;
/** Each item makes one request for that URL fail. */
let lost: string[];

const network: BootstrapNetwork = {
  get: (url) => {
    asked.push(url);
    if (silent.has(url)) return new Promise(() => undefined);
    const isLost = lost.includes(url);
    if (isLost) lost.splice(lost.indexOf(url), 1);
    const body = isLost ? undefined : answers.get(url);
    if (body === undefined) return Promise.reject(new Error('connection refused'));
    const answer: LookupAnswer = { status: 200, clusterId: cluster, body: Buffer.from(body) };
    return Promise.resolve(answer);
  },
  resolve: (host) => {
    const address = hosts.get(host);
    return address === undefined
      ? Promise.reject(new Error(`no such host ${host}`))
      : Promise.resolve(address);
  },
};

const record = (id: bigint, url: string, rest: Partial<MemberRecord> = {}): MemberRecord => ({
  id: id as MemberId,
  peerUrls: [url],
  isLearner: false,
  name: '',
  clientUrls: [],
  ...rest,
});

/** Sets the member list and the version that the member at this URL reports. */
function says(url: string, members: readonly MemberRecord[], version = '3.7.0'): void {
  answers.set(`${url}/members`, `[${members.map(memberToJson).join(',')}]\n`);
  answers.set(`${url}/version`, JSON.stringify({ etcdserver: '3.7.1', etcdcluster: version }));
  answers.set(`${url}/downgrade/enabled`, 'false');
}

const A = 'http://10.0.0.1:2380';
const B = 'http://10.0.0.2:2380';
const C = 'http://10.0.0.3:2380';

function configOf(state: 'new' | 'existing', rest: Partial<MemberConfig> = {}): MemberConfig {
  return {
    ...defaultMemberConfig,
    name: 'c',
    initialAdvertisePeerUrls: [C],
    initialCluster: [
      { name: 'a', peerUrls: [A] },
      { name: 'b', peerUrls: [B] },
      { name: 'c', peerUrls: [C] },
    ],
    initialClusterState: state,
    ...rest,
  };
}

async function begin(config: MemberConfig): Promise<Beginning> {
  const fileSystem = keptDisk ?? new FaultyDisk(() => 0);
  fileSystem.makeDirectory('/data/member');
  const ports = withDefaults({ bootstrap: network, clock, fileSystem });
  const running = bootstrap({ ...config, dataDir: '/data' }, ports);
  running.catch(() => undefined);
  // Advance the clock beyond the time for which DNS lookups are retried.
  for (let n = 0; n < 80; n++) await clock.advance(500);
  return running;
}

const refusal = (config: MemberConfig): Promise<string> =>
  begin(config).then(
    () => 'none',
    (error: unknown) => (error instanceof Error ? error.message : String(error)),
  );

beforeEach(() => {
  cluster = CLUSTER;
  answers = new Map();
  hosts = new Map();
  clock = new FakeClock();
  keptDisk = undefined;
  asked = [];
  silent = new Set();
  lost = [];
});

describe('a founder', () => {
  it('begins as all founders compute it, whoever answers', async () => {
    const config = configOf('new');
    const beginning = await begin(config);
    expect(beginning).toEqual({ type: 'founding', founding: foundingOf(config) });
    expect(asked.toSorted()).toEqual([`${A}/members`, `${B}/members`]);
  });

  it('that was added to a running cluster joins it', async () => {
    for (const url of [A, B])
      says(url, [record(1n, A, { name: 'a' }), record(2n, B, { name: 'b' }), record(5n, C)]);
    expect(await begin(configOf('new'))).toMatchObject({ joining: { memberId: 5n } });
  });

  it('founds nothing beside another cluster that has its peer URL', async () => {
    says(B, [record(2n, B, { name: 'b' }), record(5n, C, { name: 'c' })]);
    expect(await refusal(configOf('new'))).toContain(
      `has founded or restored the cluster ${CLUSTER}`,
    );
  });

  it('that has lost its disk does not found again', async () => {
    const config = configOf('new');
    const { memberId, clusterId } = foundingOf(config);
    cluster = clusterId.toString(16);
    says(B, [record(memberId, C)]);
    expect(await refusal(config)).toBe('none');
    says(B, [record(memberId, C, { clientUrls: ['http://10.0.0.3:2379'] })]);
    expect(await refusal(config)).toBe(
      `member ${memberId.toString(16)} has already been bootstrapped`,
    );
  });

  it('that was refused once is refused again while its peers are down', async () => {
    keptDisk = new FaultyDisk(() => 0);
    const config = configOf('new');
    cluster = foundingOf(config).clusterId.toString(16);
    says(B, [record(foundingOf(config).memberId, C, { clientUrls: ['http://10.0.0.3:2379'] })]);
    const first = await refusal(config);
    expect(first).toContain('has already been bootstrapped');
    answers.clear();
    expect(await refusal(config)).toBe(first);
    await expect(begin(config)).rejects.toMatchObject({
      reason: 'already_bootstrapped',
      memberId: foundingOf(config).memberId,
    });
    expect(await refusal({ ...config, forceNewCluster: true })).toBe(first);
    // The remedy of that error still works on this data directory.
    for (const url of [A, B])
      says(url, [record(1n, A, { name: 'a' }), record(2n, B, { name: 'b' }), record(3n, C)]);
    expect(await begin(configOf('existing'))).toMatchObject({ joining: { memberId: 3n } });
  });

  it('is in its own cluster, with the addresses that it advertises', async () => {
    expect(await refusal(configOf('new', { name: 'x' }))).toBe(
      'couldn\'t find local name "x" in the initial cluster configuration',
    );
    expect(await refusal(configOf('new', { initialAdvertisePeerUrls: [A] }))).toBe(
      `--initial-cluster has c=${C} but missing from --initial-advertise-peer-urls=${A} (resolved urls: "${A}" != "${C}")`,
    );
    expect(await refusal(configOf('new', { initialAdvertisePeerUrls: [A, C] }))).toBe(
      `--initial-advertise-peer-urls has ${A} but missing from --initial-cluster=c=${A},c=${C}`,
    );
  });

  it('may advertise a name where the cluster lists its address', async () => {
    const byName = configOf('new', { initialAdvertisePeerUrls: ['http://c.example:2380'] });
    expect(await refusal(byName)).toContain('failed to resolve "http://c.example:2380"');
    hosts.set('c.example', '10.0.0.3');
    expect(await refusal(byName)).toBe('none');
    const { clusterId, founders } = foundingOf(byName);
    cluster = clusterId.toString(16);
    says(B, founders);
    expect(await refusal(byName)).toBe('none');
    hosts.set('c.example', '10.0.0.4');
    expect(await refusal(byName)).toContain('resolved urls: "http://10.0.0.4:2380" != ');
  });

  it.each([
    ['http://[fd00::3]:2380', 'http://[FD00:0:0:0:0:0:0:3]:02380'],
    ['http://[::ffff:10.0.0.3]:2380', C],
    [C, C.replace(':2380', ':0002380')],
    [C, C.replace('//', '//user:password@')],
  ])('may write %s as %s', async (advertised, listed) => {
    const initialCluster = [{ name: 'c', peerUrls: [listed] }];
    const config = { initialAdvertisePeerUrls: [advertised], initialCluster };
    expect(await refusal(configOf('new', config))).toBe('none');
  });

  it('lists no address twice', async () => {
    const initialCluster = [
      { name: 'a', peerUrls: [C] },
      { name: 'c', peerUrls: [C] },
    ];
    expect(await refusal(configOf('new', { initialCluster }))).toBe(
      `initial cluster a=${C},c=${C} has duplicate url`,
    );
  });
});

describe('a member that joins', () => {
  const members = [record(1n, A, { name: 'a' }), record(2n, B, { name: 'b' }), record(3n, C)];

  it('learns from the others who it is, and who they are', async () => {
    says(A, members);
    says(B, members);
    expect(await begin(configOf('existing'))).toEqual({
      type: 'joining',
      joining: {
        memberId: 3n,
        clusterId: BigInt(`0x${CLUSTER}`),
        others: members.slice(0, 2),
      },
    });
  });

  it('is refused if it has voted before and has lost its disk', async () => {
    const started = { name: 'c', clientUrls: ['http://10.0.0.3:2379'] };
    says(B, [...members.slice(0, 2), record(3n, C, started)]);
    expect(await refusal(configOf('existing'))).toBe('member 3 has already been bootstrapped');
    await expect(begin(configOf('existing'))).rejects.toMatchObject({
      reason: 'already_bootstrapped',
      memberId: 3n,
    });
    // The cause is the same if the cluster has grown since the flags were written.
    says(B, [...members.slice(0, 2), record(3n, C, started), record(4n, 'http://10.0.0.4:2380')]);
    expect(await refusal(configOf('existing'))).toBe('member 3 has already been bootstrapped');
    says(B, [...members.slice(0, 2), record(3n, C, { ...started, isLearner: true })]);
    expect(await refusal(configOf('existing'))).toBe('none');
  });

  it('as a voter does not believe a single member, which may lag', async () => {
    says(A, members);
    expect(await refusal(configOf('existing'))).toBe(
      `these members have not confirmed that this member has never run: ${B}`,
    );
    expect(await refusal(configOf('existing', { strictFounding: false }))).toBe('none');
    says(B, [...members.slice(0, 2), record(3n, C, { clientUrls: ['http://10.0.0.3:2379'] })]);
    expect(await refusal(configOf('existing'))).toBe('member 3 has already been bootstrapped');
  });

  it('does not wait for a silent voter once a majority of the others has responded', async () => {
    const D = 'http://10.0.0.4:2380';
    for (const url of [A, B]) says(url, [...members, record(4n, D)]);
    silent.add(`${D}/members`);
    const initialCluster = [...configOf('existing').initialCluster, { name: 'd', peerUrls: [D] }];
    expect(await refusal(configOf('existing', { initialCluster }))).toBe('none');
  });

  it('is matched by address, whatever the others are called, and through names of hosts', async () => {
    says(A, [record(1n, 'http://a.example:2380'), record(2n, B), record(3n, C)]);
    for (const url of ['http://a.example:2380', B]) says(url, members);
    hosts.set('a.example', '10.0.0.1');
    expect(await begin(configOf('existing'))).toMatchObject({ joining: { memberId: 3n } });
  });

  it('goes by a member that knows it, when the first that answers does not know of its addition yet', async () => {
    says(A, members.slice(0, 2));
    says(B, members);
    expect(await begin(configOf('existing'))).toMatchObject({ joining: { memberId: 3n } });
  });

  it.each(['members', 'version'])('asks again if a response to /%s is lost', async (path) => {
    says(A, members.slice(0, 2));
    answers.delete(`${A}/version`);
    says(B, members);
    lost = [`${B}/${path}`, `${B}/${path}`];
    expect(await refusal(configOf('existing'))).toBe('none');
  });

  it('does not call a cluster incompatible that never tells its version', async () => {
    says(B, members);
    answers.delete(`${B}/version`);
    expect(await refusal(configOf('existing'))).toBe(
      'cannot fetch the version of the cluster: no member responded',
    );
    await expect(begin(configOf('existing'))).rejects.toMatchObject({ reason: 'version_unknown' });
  });

  it('where nobody answers', async () => {
    expect(await refusal(configOf('existing'))).toBe(
      'cannot fetch cluster info from peer urls: could not retrieve cluster information from the given URLs',
    );
    await expect(begin(configOf('existing'))).rejects.toMatchObject({
      reason: 'cluster_unreachable',
    });
    answers.set(`${A}/members`, 'no list');
    answers.set(`${B}/members`, '[]');
    expect(await refusal(configOf('existing'))).toContain('cannot fetch cluster info');
  });

  it('where the members are others than it was told', async () => {
    says(A, members.slice(0, 2));
    const list = '&{ID:1 RaftAttributes:{PeerURLs:[http://10.0.0.1:2380] IsLearner:false} ';
    const count = await refusal(configOf('existing'));
    expect(count).toContain(`error validating peerURLs {ClusterID:${CLUSTER} Members:[${list}`);
    expect(count).toMatch(/RemovedMemberIDs:\[\]\}: member count is unequal$/);
    says(A, [...members.slice(0, 2), record(3n, 'http://10.0.0.9:1')]);
    expect(await refusal(configOf('existing'))).toContain(
      'PeerURLs: no match found for existing member (3, [http://10.0.0.9:1]), last resolver error (resolved urls: ',
    );
  });

  it.each([
    ['3.6.0', 'false', 'none'],
    ['3.0.0', 'false', 'none'],
    ['2.3.0', 'false', 'incompatible with current running cluster'],
    ['3.8.0', 'false', 'incompatible with current running cluster'],
    ['4.0.0', 'false', 'incompatible with current running cluster'],
    ['3.8.0', 'true', 'none'],
    ['3.7.0', 'true', 'incompatible with current running cluster'],
    ['not_decided', 'false', 'incompatible with current running cluster'],
  ])('of version %s, downgrade enabled %s: %s', async (version, downgrade, outcome) => {
    says(A, members, version);
    says(B, members, version);
    answers.delete(`${B}/downgrade/enabled`);
    answers.set(`${A}/downgrade/enabled`, downgrade);
    expect(await refusal(configOf('existing'))).toBe(outcome);
  });

  it('asks all at the same time whether there is a downgrade: who has no quorum says nothing for long', async () => {
    says(A, members);
    answers.set(`${B}/downgrade/enabled`, 'true');
    silent.add(`${A}/downgrade/enabled`);
    expect(await refusal(configOf('existing'))).toBe('incompatible with current running cluster');
  });

  it('with more learners than it allows', async () => {
    const learners = members.map((member) => ({ ...member, isLearner: member.id !== 1n }));
    says(A, learners);
    expect(await refusal(configOf('existing'))).toBe(
      'membership: too many learner members in cluster',
    );
    expect(await refusal(configOf('existing', { maxLearners: 2 }))).toBe('none');
  });

  it('whose name or addresses are wrong asks nobody', async () => {
    says(A, members);
    expect(await refusal(configOf('existing', { name: 'x' }))).toContain(
      `couldn't find local name`,
    );
    expect(asked).toEqual([]);
  });
});
