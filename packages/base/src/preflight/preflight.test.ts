/** Goal: a check refuses only certain harm, and never passes for lack of a fact. Method: tables of facts and outcomes. */
import { expect, it } from 'vitest';
import { checkPeerCertificates } from './certificates.js';
import { enforce, resultsOf } from './result.js';
import { checkQuotaRules, checkRules } from './rules.js';
import { checkSameData } from './same-data.js';
import { checkFreeSpace, checkQuota } from './space.js';
import { checkDirectoryUsers, checkTakeover } from './takeover.js';
import { checkPeerListeners, checkPeerUrls, urlOf } from './urls.js';
import { checkPeerVersions, checkWayBack, refuseNewerCluster } from './versions.js';

it.each([
  [[], '3.4.0', 'passed'],
  [['3.4.23', undefined], '3.0.0', 'refused'],
  [['3.5.17', '3.3.25'], undefined, 'refused'],
  [['3.5.17', '3.10.0'], '3.4.0', 'passed'],
  [['3.5.17', undefined], '3.4.0', 'warning'],
  [[undefined], '3.5.0', 'passed'],
  [[undefined], '3.0.0', 'not-checked'],
  [['unknown'], 'not_decided', 'not-checked'],
])('peers of %j with the cluster version %s: %s', (versions, clusterVersion, outcome) => {
  const others = versions.map((version) => ({ label: 'b', version }));
  expect(checkPeerVersions({ others, clusterVersion }).outcome).toBe(outcome);
});

it.each([
  ['3.7.5', 'passed'],
  ['3.6.18', 'warning'],
  ['3.0.0', 'not-checked'],
])('the way back to %s: %s', (version, outcome) => {
  expect(checkWayBack([version]).outcome).toBe(outcome);
});

it('refuses only a cluster version that is known to be newer', () => {
  const versions = ['3.7.0', '3.10.0', 'not_decided', undefined];
  expect(versions.filter((version) => refuseNewerCluster(version))).toEqual(['3.10.0']);
});

const [LOCAL, REMOTE] = ['http://localhost:2380', 'http://10.0.0.2:2380'];

it.each([
  [REMOTE, [REMOTE], {}, 'passed'],
  [LOCAL, [LOCAL], {}, 'passed'],
  [LOCAL, [REMOTE], {}, 'refused'],
  ['http://0.0.0.0:2380', [REMOTE], {}, 'refused'],
  [LOCAL, [REMOTE], { listedAs: 'a' }, 'warning'],
  [LOCAL, [], { clientUrls: [REMOTE] }, 'warning'],
])('the peer URL %s beside %j with %j: %s', (url, urls, more, outcome) => {
  const others = urls.map((each) => ({ label: 'b', peerUrls: [each] }));
  expect(checkPeerUrls({ peerUrls: [url], others, ...more }).outcome).toBe(outcome);
});

it.each([
  ['http://0.0.0.0:2380', 'passed'],
  [REMOTE, 'passed'],
  [LOCAL, 'warning'],
  ['https://10.0.0.2:2380', 'warning'],
  ['http://10.0.0.2:2381', 'warning'],
])('a listener on %s: %s', (url, outcome) => {
  expect(checkPeerListeners([REMOTE], [urlOf(url) ?? []].flat())).toMatchObject({
    check: 'peer-listeners',
    outcome,
  });
});

it.each([
  [9, 'refused'],
  [10, 'warning'],
  [20, 'passed'],
  [Infinity, 'passed'],
  [undefined, 'not-checked'],
])('%s free bytes: %s', (freeBytes, outcome) => {
  const facts = { place: '/data', freeBytes, neededBytes: 10, advisedBytes: 20 };
  expect(checkFreeSpace(facts).outcome).toBe(outcome);
});

it.each([
  [20, 20, 'passed'],
  [20, Infinity, 'warning'],
  [9, undefined, 'warning'],
  [20, undefined, 'not-checked'],
])('a quota of %s beside %s: %s', (quotaBytes, clusterQuotaBytes, outcome) => {
  expect(checkQuota({ quotaBytes, clusterQuotaBytes, storeBytes: 10 }).outcome).toBe(outcome);
});

it.each([
  ['rejected', true, 'refused'],
  ['rejected', false, 'warning'],
  ['unknown', true, 'not-checked'],
] as const)('a certificate that is %s, with certainty %s: %s', (verdict, isCertain, outcome) => {
  expect(checkPeerCertificates([{ what: 'it', verdict, isCertain }])).toMatchObject([{ outcome }]);
});

it('warns of an alarm and of a silent peer, but not of the stopped member itself or a barred peer', () => {
  const member = { peerUrls: [REMOTE], clientUrls: [], isLearner: false, version: undefined };
  const results = checkTakeover({
    members: ['a', 'b', 'c'].map((id) => ({ ...member, id, label: id, isBarred: id === 'c' })),
    ownId: 'a',
    clusterVersion: '3.7.0',
    certificates: [],
    space: { place: '/data', freeBytes: 1, neededBytes: 1 },
    alarms: ['NOSPACE'],
  });
  expect(results.filter(({ outcome }) => outcome !== 'passed')).toMatchObject([
    { outcome: 'warning', cause: 'no response came from b' },
    { outcome: 'warning', check: 'alarms' },
  ]);
});

it.each([
  ['/var/lib/rancher/rke2/server/db/etcd', false, ['refused']],
  ['/var/etcd/data/new.etcd', false, ['refused']],
  ['/var/etcd/data/new.etcd', true, ['warning']],
  ['/var/lib/etcd', false, []],
])('the data directory %s, accepted: %s', (dataDir, isAccepted, outcomes) => {
  expect(checkDirectoryUsers(dataDir, isAccepted).map(({ outcome }) => outcome)).toEqual(outcomes);
});

it('logs the warnings, and throws all refusals at once', () => {
  const results = resultsOf('x');
  const all = [results.refused('a', 'fix'), results.warning('b', 'c'), results.refused('d', 'fix')];
  const logged: unknown[] = [];
  expect(() => {
    enforce('join', all, { log: (level, _, fields) => logged.push([level, fields]) });
  }).toThrow(expect.objectContaining({ message: 'a; d', hint: 'fix' }));
  expect(logged).toEqual([['warn', { check: 'x', cause: 'b', hint: 'c' }]]);
});

it('names no amount of space if the size of the data is unknown', () => {
  const facts = { place: 'a copy', freeBytes: undefined, neededBytes: 0 };
  expect(checkFreeSpace(facts).remedy).toBe('make sure that there is room for it');
});

const RESTRICTED = { isEnabled: true, restrictedUsers: ['app'] };

it.each([
  ['3.5.35', RESTRICTED, 'warning', /the user "app".*alarm.*3\.5\.36/],
  ['3.5.36', RESTRICTED, 'passed', /./],
  ['3.6.10', RESTRICTED, 'warning', /the user "app".*prev_kv.*3\.6\.11/],
  ['3.6.11', RESTRICTED, 'passed', /./],
  ['3.7.0', undefined, 'passed', /./],
  ['3.6.4', undefined, 'not-checked', /3\.6\.11/],
  ['3.6.4', { isEnabled: false, restrictedUsers: ['app'] }, 'passed', /./],
  ['3.6.4', { isEnabled: true, restrictedUsers: [] }, 'passed', /./],
  ['3.5.7', { isEnabled: true, restrictedUsers: [] }, 'warning', /^changes of users and roles/],
])('the permission rules of etcd %s with %j: %s', (version, access, outcome, text) => {
  const result = checkRules({ others: [{ label: 'b', version }], access });
  expect(result.outcome).toBe(outcome);
  expect(`${result.cause} ${result.remedy ?? ''}`).toMatch(text);
});

it.each([
  [[], [], false, []],
  [[undefined], [], false, ['passed']],
  [[undefined, 'a hash'], [], false, ['refused']],
  [[undefined], [7], false, ['refused']],
  [['a hash'], [7], true, ['warning', 'warning']],
])(
  'the differences %j and the doubtful entries %j',
  (found, doubtfulIndexes, isAccepted, outcomes) => {
    const compared = found.map((difference) => ({ label: 'b', difference }));
    const results = checkSameData({ compared, doubtfulIndexes, isAccepted });
    expect(results.map(({ outcome }) => outcome)).toEqual(outcomes);
  },
);

it.each([
  ['3.5.32', '3.5.33'],
  ['3.6.13', '3.6.14'],
  ['3.7.0', '3.7.1'],
])('names etcd %s for its quota rule, also without authentication', (version, fixed) => {
  const member = { peerUrls: [REMOTE], clientUrls: [], isLearner: false, version };
  const results = checkTakeover({
    members: ['a', 'b', 'c'].map((id) => ({ ...member, id, label: id })),
    ownId: 'a',
    certificates: [],
    space: { place: '/data', freeBytes: 1, neededBytes: 1 },
    alarms: [],
    access: { isEnabled: false, restrictedUsers: [] },
  });
  const result = results.find(({ check }) => check === 'quota-rules');
  expect(result?.outcome).toBe('warning');
  expect(result?.cause).toContain(`b, c run etcd ${version}`);
  expect(result?.remedy).toContain(`upgrade etcd to ${fixed}`);
  expect(checkQuotaRules([{ label: 'b', version: fixed }]).outcome).toBe('passed');
});
