/** Tests what the console concludes from a member's responses: rates, and the state of other members. */
import { failed, metricsOf, parseMetrics, type Status } from '@kv/ctl/browser';
import { Member, ResponseHeader } from '@kv/proto';
import { StatusResponse } from '@kv/proto/maintenance';
import { MemberStatus_Kind as Kind, type MemberStatus } from '@kv/proto/members';
import { expect, it } from 'vitest';
import { diagnosisOf } from './diagnosis.js';
import { combined } from './etcd-roster.js';
import type { Observation } from './observe.js';
import { rosterOf } from './roster.js';
import { pointOf, readingOf } from './traffic.js';

it('computes rates and means, but not across a restart', () => {
  const reading = (started: number, puts: number, timeMs: number): ReturnType<typeof readingOf> =>
    readingOf(
      parseMetrics(`process_start_time_seconds ${started}
etcd_server_request_duration_seconds_count{success="true",type="Put"} ${puts}
etcd_server_request_duration_seconds_sum{success="true",type="Put"} ${puts / 4}
etcd_server_request_duration_seconds_count{success="true",type="Authenticate"} ${puts}`),
      timeMs,
    );
  expect(pointOf(reading(1, 10, 0), reading(1, 50, 2000))).toMatchObject({
    writes: 20,
    writeMs: 250,
    reads: 0,
    readMs: null,
  });
  expect(pointOf(reading(1, 10, 0), reading(2, 50, 2000))).toMatchObject({
    writes: null,
    writeMs: null,
  });
});

/** Member a of three is asked, and has no connection to c. */
function observation(leaderId: string): Observation {
  const isLeader = leaderId === 'a';
  const families = parseMetrics(
    'etcd_server_id{server_id="a"} 1\netcd_network_active_peers{Local="a",Remote="b"} 1',
  );
  const status: Status = {
    id: 'a',
    clusterId: '1',
    version: '3.7.1',
    hasLeader: true,
    isLeader,
    isLearner: false,
    committedIndex: 90,
    appliedIndex: 88,
    revision: 5,
    sizeBytes: 1,
    inUseBytes: 1,
    quotaBytes: 1e9,
    alarms: [],
  };
  const members = ['a', 'b', 'c'].map((id) => ({
    id,
    name: id,
    isLearner: false,
    peerUrls: [],
    clientUrls: [],
  }));
  return {
    timeMs: 0,
    families,
    sample: {
      status: { value: status },
      metrics: metricsOf(families),
      clock: failed('absent', ''),
    },
    members: { value: members },
    read: { value: true },
    backup: failed('absent', ''),
  };
}

it('describes each member by what is known of it, and links only to those that can have a console', () => {
  const member = (id: bigint, kind: Kind, more: Partial<MemberStatus> = {}): MemberStatus => ({
    id,
    name: `m${id}`,
    clientUrls: ['javascript:1', `http://m${id}:2379`],
    isLearner: false,
    connected: true,
    kind,
    version: kind === Kind.UNKNOWN ? '' : '3.7.1',
    lag: 0n,
    ...more,
  });
  const members = [
    member(1n, Kind.KV),
    member(2n, Kind.KV, { lag: 7n }),
    member(3n, Kind.ETCD, { connected: false }),
    member(4n, Kind.UNKNOWN),
    member(10n, Kind.UNKNOWN, { connected: false, lag: -1n }),
  ];
  const header = { clusterId: 1n, memberId: 2n, revision: 1n, raftTerm: 2n };
  expect(rosterOf({ header, leader: 1n, members })).toMatchObject([
    { role: 'Leader', state: 'Connected', consoleUrl: 'http://m1:2379/console/' },
    { role: 'Follower', state: 'This member', lag: 7, consoleUrl: undefined },
    { state: 'Not connected', software: 'etcd', consoleUrl: undefined },
    { state: 'No response', version: undefined },
    { state: 'Unreachable', lag: undefined, consoleUrl: undefined },
  ]);
  expect(rosterOf({ header, leader: 0n, members })[0]?.role).toBe('Voter');
});

it('blames a member that the leader misses, but none that was merely not asked', () => {
  const of = (leaderId: string): ReturnType<typeof diagnosisOf> =>
    diagnosisOf([
      { url: 'https://a:2379', before: observation(leaderId), now: observation(leaderId) },
    ]);
  expect(of('a').findings.filter(({ check }) => check === 'members')).toMatchObject([
    { id: 'member-down', summary: 'Member c (c) is down.' },
  ]);
  expect(of('b').findings.filter(({ check }) => check === 'members')).toEqual([]);
  const statuses = of('b').checks.filter(({ name }) => ['members', 'certificates'].includes(name));
  expect(statuses.map(({ status }) => status)).toEqual(['incomplete', 'incomplete']);
});

it('counts the requests of an etcd that does not measure their duration', () => {
  const reading = (puts: number, timeMs: number): ReturnType<typeof readingOf> =>
    readingOf(parseMetrics(`grpc_server_started_total{grpc_method="Put"} ${puts}`), timeMs);
  expect(pointOf(reading(10, 0), reading(50, 2000))).toMatchObject({ writes: 20, writeMs: null });
});

it('tells a member of etcd that is down from one that kvctl has no endpoint of', () => {
  const headerOf = (memberId: bigint): ResponseHeader => ResponseHeader.create({ memberId });
  const members = [1n, 2n, 3n, 4n].map((ID) =>
    Member.create({ ID, name: `m${ID}`, clientURLs: [`https://m${ID}:2379`] }),
  );
  const status = (id: bigint, raftAppliedIndex: bigint): StatusResponse =>
    StatusResponse.create({ header: headerOf(id), leader: 2n, raftIndex: 9n, raftAppliedIndex });
  const { response, unasked } = combined({ header: headerOf(1n), members }, [
    { url: 'https://m1:2379', status: status(1n, 7n) },
    { url: 'https://tunnel:2379', status: status(2n, 9n) },
    { url: 'https://m3:2379', status: undefined },
  ]);
  expect(rosterOf(response).slice(0, 3)).toMatchObject([
    { role: 'Follower', state: 'This member', lag: 2 },
    { role: 'Leader', state: 'Connected', lag: 0 },
    { state: 'Unreachable', lag: undefined },
  ]);
  expect([...unasked]).toEqual(['4']);
});
