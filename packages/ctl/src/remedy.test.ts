/** Goal: a hint suggests only commands that work in the situation that it explains. */
import { KvError } from '@kv/client/raw';
import { expect, it } from 'vitest';
import { remedyOf } from './remedy.js';

type Unconnected = NonNullable<KvError['unconnected']>;

const timeout = (unconnected: Unconnected, more: ErrorOptions = {}): KvError =>
  new KvError('deadline', 'failed', {
    outcome: 'definite',
    reason: 'noConnection',
    unconnected,
    ...more,
  });

// `--cluster` first reads the member list linearizably, which fails without a leader.
it.each(['noLeader', 'deadline'] as const)('the hint for %s works without a leader', (code) => {
  const hint = remedyOf(new KvError(code, 'failed', { outcome: 'definite' }));
  expect(hint).toContain('kvctl endpoint status');
  expect(hint).not.toContain('--cluster');
});

it.each([
  ['MemberPromote', true],
  ['MemberAdd', true],
  ['MemberList', false],
])('points to the member list after a deadline of %s: %s', (method, isChange) => {
  const methodPath = `/etcdserverpb.Cluster/${method}`;
  const hint = remedyOf(new KvError('deadline', 'failed', { outcome: 'definite', methodPath }));
  expect(hint?.includes('kvctl member list')).toBe(isChange);
});

it('names the flag that allows more learners', () => {
  const error = new KvError('tooManyLearners', 'failed', { outcome: 'definite' });
  expect(remedyOf(error)).toContain('--max-learners');
});

it.each([
  ['noSpace', 'unknown', true],
  ['timeout', 'unknown', true],
  ['deadline', 'definite', false],
] as const)(
  'says whether a put that failed with %s (%s) may have been applied',
  (code, outcome, mayBe) => {
    const methodPath = '/etcdserverpb.KV/Put';
    const hint = remedyOf(new KvError(code, 'failed', { outcome, methodPath }));
    expect(hint?.includes('may have been applied')).toBe(mayBe);
  },
);

it("blames the member's certificate, not the endpoints, if that has the wrong purpose", () => {
  const error = timeout([{ endpoint: 'a:2379', message: 'refused', obstacle: 'wrongPurpose' }]);
  expect(remedyOf(error)).toContain('serverAuth');
});

it.each(['proxy', 'nameLookup', 'closedByServer'] as const)(
  'names the cause instead of --endpoints: %s',
  (obstacle) => {
    const hint = remedyOf(
      timeout([{ endpoint: 'https://db:2379', message: 'the cause', obstacle }]),
    );
    expect(hint).toContain('https://db:2379: the cause.');
    expect(hint).not.toContain('--endpoints');
  },
);

it('does not blame the certificate alone for a member that may have stepped aside', () => {
  const error = timeout([
    { endpoint: 'https://a:1', message: 'closed', obstacle: 'closedByServer' },
  ]);
  expect(remedyOf(error)).toMatch(/stepped aside.*refuses --cert.*`kvctl doctor`/);
});

it('names the argument of the compaction that frees space', () => {
  const error = new KvError('noSpace', 'failed', { outcome: 'definite' });
  expect(remedyOf(error)).toContain('`kvctl compaction REVISION`');
});

it('names the flag that a follower needs once its source has enabled authentication', () => {
  const message =
    'the source has enabled authentication, and this follower does not have its users yet';
  expect(remedyOf(new KvError('timeout', message, { outcome: 'definite' }))).toContain(
    '--follow-user',
  );
});

it("names root's certificate to a caller that gave no user name", () => {
  const denied = { user: undefined, needs: [] };
  const error = new KvError('permissionDenied', 'failed', { outcome: 'definite', denied });
  expect(remedyOf(error)).toContain('--cert and --key');
});

it('blames the permissions, and not the port, for a socket that the user may not open', () => {
  const error = timeout([{ endpoint: 'unix://f/socket', message: 'no', obstacle: 'accessDenied' }]);
  expect(remedyOf(error)).toContain('as the user who runs the member');
});

it.each([
  ['MoveLeader', 'The target did not take over'],
  ['Snapshot', 'its disk'],
])('does not blame a missing leader for a deadline of %s', (method, text) => {
  const methodPath = `/etcdserverpb.Maintenance/${method}`;
  expect(
    remedyOf(new KvError('deadline', 'failed', { outcome: 'definite', methodPath })),
  ).toContain(text);
});

it.each([
  'there is no connection available',
  'etcdserver: this member has stepped aside; use another endpoint',
])('says what still works after "%s"', (message) => {
  expect(remedyOf(new KvError('timeout', message, { outcome: 'definite' }))).toContain(
    'member list --consistency=s',
  );
});

it.each([
  [['connectionRefused', undefined], true],
  [['connectionRefused', 'connectionRefused'], false],
  [[undefined], false],
] as const)('suggests a single endpoint after the failures %j: %s', (codes, suggests) => {
  const unconnected = codes.map((code) => ({ endpoint: 'a:1', message: 'failed', code }));
  const cause = new KvError('connectionRefused', 'refused', { outcome: 'definite' });
  for (const more of [{}, { cause }]) {
    const error = timeout(unconnected, more);
    expect(remedyOf(error)?.includes('alone in --endpoints')).toBe(suggests);
  }
});

it.each([
  ['Range', true],
  ['Compact', false],
])('advises another read for a compacted revision in %s: %s', (method, advises) => {
  const methodPath = `/etcdserverpb.KV/${method}`;
  const hint = remedyOf(new KvError('compacted', 'failed', { outcome: 'definite', methodPath }));
  expect(hint?.includes('the current state')).toBe(advises);
});

it.each([
  [8, 'the limit of kvctl'],
  [3, '--max-request-bytes of the members'],
])('tells whose size limit has refused a request by the status %i', (grpcCode, text) => {
  const error = new KvError('requestTooLarge', 'failed', { outcome: 'definite', grpcCode });
  expect(remedyOf(error)).toContain(text);
});
