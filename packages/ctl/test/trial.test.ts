/** Checks what `trial` and `promote --source-lost` conclude from a follower's status. */
import { KvError } from '@kv/client/raw';
import { FollowSourceMember, FollowStatusResponse } from '@kv/proto/follow';
import { describe, expect, it } from 'vitest';
import {
  defaultBump,
  failureOf,
  lossText,
  nextStepText,
  unreadText,
} from '../src/commands/promote.js';
import { trialLines, trialOf, type Trial, type Usage } from '../src/follower/trial-report.js';

const NOW_MS = Date.parse('2030-01-31T12:00:00Z');
const ago = (seconds: number): bigint => BigInt(NOW_MS - 1000 * seconds);

const member = (id: bigint, more: Partial<FollowSourceMember> = {}): FollowSourceMember =>
  FollowSourceMember.create({
    ...{ id, name: `m${id}`, version: '3.7.1', isLeader: id === 1n },
    ...{ dbSize: 300_000_000n, dbSizeInUse: 200_000_000n },
    ...more,
  });

const statusOf = (more: Partial<FollowStatusResponse> = {}): FollowStatusResponse =>
  FollowStatusResponse.create({
    header: { clusterId: 1n, memberId: 1n, raftTerm: 2n, revision: 9000n },
    ...{ state: 'following', endpoints: ['https://m1:2379'], sourceClusterId: 0xabcn },
    ...{ sinceMs: ago(3 * 86_400), currentMs: ago(0), usersMs: ago(600) },
    ...{ revisionsFollowed: 8000n, hashesCompared: 12n, hashRevision: 8500n, hashMs: ago(60) },
    ...{ lagP50Ms: 2n, lagP99Ms: 30n, lagMaxMs: 80n, oldestRevision: 1000n, oldestMs: ago(86_400) },
    ...{ dbSize: 150_000_000n, dbSizeInUse: 140_000_000n, memoryBytes: 250_000_000n },
    sourceMembers: [member(1n), member(2n), member(3n)],
    ...more,
  });

const ETCD: Usage = { residentBytes: 400_000_000, isEtcd: true };

function trial(
  more?: Partial<FollowStatusResponse>,
  usages: (Usage | string)[] = [ETCD, ETCD, ETCD],
): Trial {
  const byId = new Map(usages.map((usage, at) => [BigInt(at + 1), usage]));
  return trialOf({ nowMs: NOW_MS, status: statusOf(more), usages: byId });
}

const textOf = (report: Trial): string => trialLines(report).join('\n');

describe('the report of a trial', () => {
  it('has the figures of both sides, and says what is not tested', () => {
    const lines = trialLines(trial({}, [ETCD, ETCD, 'it refuses']));
    expect(lines.slice(0, 16)).toEqual([
      'The follower stores the same as its source.',
      '',
      'Source       cluster abc at https://m1:2379',
      'Followed     for 3 days, up to revision 9000',
      'Compared     8000 revisions and 12 hashes, last equal at revision 8500 (2030-01-31T11:59:00Z)',
      'Lag          0 ms and 0 revisions now; median 2 ms, p99 30 ms, maximum 80 ms',
      'History      back to revision 1000; times can be looked up from 2030-01-30T12:00:00Z on',
      'Differences  none',
      '',
      'PROCESS       VERSION  STORE   IN USE  MEMORY',
      'the follower           150 MB  140 MB  250 MB',
      'm1 (leader)   3.7.1    300 MB  200 MB  400 MB',
      'm2            3.7.1    300 MB  200 MB  400 MB',
      'm3            3.7.1    300 MB  200 MB  unknown',
      expect.stringContaining('longer history'),
      'The memory of m3 is unknown: it refuses.',
    ]);
    expect(lines.join('\n')).toMatch(/does not test:\n {2}- The evaluation of transactions/);
  });

  it('names the revisions between a kept file and the history', () => {
    const keptFiles = ['/kept/revision-11-ab.db', '/kept/revision-9-cd.db'];
    expect(textOf(trial({ keptFiles, oldestRevision: 15n }))).toContain(
      'revisions 12 to 14 are neither',
    );
    expect(textOf(trial({ keptFiles, oldestRevision: 12n }))).not.toContain('Missing');
  });

  it('has only what is still true after a promotion', () => {
    const promoted = { state: 'promoted', promotedMs: ago(0), promotedRevision: 8900n };
    expect(trial(promoted).verdict).toBe('equal');
    expect(trialLines(trial({ ...promoted, endpoints: [], sourceMembers: [] }, []))).toEqual([
      'The member was promoted (2030-01-31T12:00:00Z), and no longer follows.',
      '',
      'Source       cluster abc',
      'Followed     for 3 days, up to revision 8900',
      'Compared     8000 revisions and 12 hashes, last equal at revision 8500 (2030-01-31T11:59:00Z)',
      'Differences  none',
    ]);
  });

  it('says what a promotion would lose, unless a member is known to run etcd', () => {
    const ours = { ...ETCD, isEtcd: false };
    expect(textOf(trial({}, [ours, ours, 'it refuses']))).toMatch(
      /would lose:\n {2}- The source's quotas .*\n.* idempotency keys/,
    );
    expect(trial({}, ['it refuses']).notCopied[0]).toMatch(/^If the source runs this store/);
    expect(trial({ sourceIsEtcd: true }, ['it refuses']).notCopied).toEqual([]);
    const older = { sourceMembers: [member(1n, { version: '3.6.5' })] };
    expect(trial(older, ['it refuses']).notCopied).toEqual([]);
    expect(textOf(trial({}, [ours, ours, ETCD]))).not.toContain('would lose');
  });

  it('survives JSON unchanged', () => {
    const report = trial({ sourceMembers: [member(1n, { version: '' })] }, ['no response']);
    expect(JSON.parse(JSON.stringify(report))).toStrictEqual(report);
    expect(report.members).toMatchObject([{ version: null, sizeBytes: null, memoryBytes: null }]);
  });

  it('does not claim equality before a hash was compared', () => {
    const report = trial({ hashesCompared: 0n, hashRevision: 0n });
    expect(report).toMatchObject({ verdict: 'incomplete', lastEqualHash: null });
    expect(textOf(report)).toContain('at once with --compare');
  });

  it('does not count an outage that still lasts as time followed', () => {
    const outage = { state: 'connecting', problem: 'it refuses', hint: 'Start it.' };
    const report = trial({ ...outage, currentMs: ago(86_400) });
    expect(report).toMatchObject({ verdict: 'incomplete', followedSeconds: 2 * 86_400 });
    expect(textOf(report)).toContain('(connecting): it refuses\nHint: Start it.');
  });

  it('reports a difference even if the follower has gone on, and escapes its text', () => {
    const difference = {
      timeMs: ago(5),
      revision: 7n,
      blame: 'source-member',
      text: 'm2\u001b[2J',
    };
    const report = trial({ differences: [difference] });
    expect(report.verdict).toBe('different');
    expect(textOf(report)).toMatch(/revision 7 .* one member of the source .*: m2\\u\{1b\}/);
  });

  it.each<[string, Partial<FollowStatusResponse>, readonly RegExp[]]>([
    ['three healthy members', {}, []],
    ['one member', { sourceMembers: [member(1n)] }, [/1 voter, so it is unavailable/]],
    [
      'etcd 3.4',
      { sourceMembers: [1n, 2n, 3n].map((id) => member(id, { version: '3.4.23' })) },
      [/^It would be refused: m1 runs etcd 3\.4\.23.* Upgrade every member/, /way back/],
    ],
    ['no contact yet', { sourceMembers: [] }, [/members are unknown/]],
    ['users', { sourceAuthEnabled: true }, [/root's credentials/]],
    [
      'a silent learner, during an upgrade',
      {
        sourceMembers: [
          ...[member(1n), member(2n), member(3n, { version: '3.6.18' })],
          member(4n, { isLearner: true, version: '' }),
        ],
      },
      [/way back/, /No response came from m4/, /Learners .*: m4/, /3\.6\.18, 3\.7\.1/],
    ],
  ])('lists what a takeover would meet with %s', (_, more, notes) => {
    expect(trial(more).takeover).toEqual(notes.map((note): unknown => expect.stringMatching(note)));
  });
});

it('a promotion without the source says what may be lost, and how old the users are', () => {
  const text = lossText(statusOf({ currentMs: ago(180), sourceRevision: 9007n }), 1000n, NOW_MS);
  expect(text).toContain('current at 2030-01-31T11:57:00Z, 3 minutes ago');
  expect(text).toContain('7 revisions more, which will be lost');
  expect(text).toContain('those of 2030-01-31T11:50:00Z, 10 minutes ago');
});

it("a promotion that fails for the follower's own problem gives the hint for that problem", () => {
  const failure = (cause: string): string => {
    const details = `a step of the promotion has failed: ${cause}`;
    const error = new KvError('unrecognized', details, {
      outcome: 'unknown',
      grpcCode: 10,
      details,
    });
    return failureOf(error, statusOf({ problem: 'the disk is full', hint: 'free some space' }))
      .message;
  };
  expect(failure('the disk is full')).toMatch(/^a step .* is full\nHint: Free some space\. Then/);
  expect(failure('the request timed out')).toContain('may be incomplete');
});

it('a promotion that waits for the follower says what the follower needs', () => {
  const refused = statusOf({ problem: 'authentication failed', hint: 'check the password' });
  expect(unreadText(refused)).toMatch(/authentication failed\nHint: Check the password\.$/);
  expect(unreadText(statusOf({ problem: 'it refuses' }))).toContain('start any member');
});

it('a promotion whose login stops working asks for the present credentials', () => {
  const error = new KvError('authFailed', 'authentication failed', { outcome: 'definite' });
  expect(failureOf(error, undefined).message).toContain('with the present credentials');
});

it.each([
  ['login', /^It may still refuse/],
  ['access', /^It may still refuse/],
  ['compaction', /^Point the clients/],
])('a promotion with a warning about %s names the next step', (check, text) => {
  expect(nextStepText([{ check, outcome: 'warning', cause: '', remedy: '' }])).toMatch(text);
});

it('does not count the members of a source that it has not reached', () => {
  expect(trialLines(trial({ sourceMembers: [] })).join()).toContain('An unknown number of members');
});

it('raises the revision of a promotion well above the last one that the source has reported', () => {
  const bumps = [9007n, 999_999_000n, 2_000_000_000n].map((sourceRevision) =>
    defaultBump(statusOf({ sourceRevision })),
  );
  expect(bumps).toEqual([1_000_000_000n, 2_000_000_000n, 3_000_000_000n]);
});
