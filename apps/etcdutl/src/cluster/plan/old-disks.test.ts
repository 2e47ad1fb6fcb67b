/** Goal: `status` asks the machines that a new founding has left behind, and compares only the stores of a history that has ended. */
import { expect, test } from 'vitest';
import { withPredecessor } from '../folder/predecessors.js';
import type { Position } from '../model/copies.js';
import type { Description, ListedMember } from '../model/description.js';
import type { InstalledReport, StoreReport } from '../model/machine-report.js';
import { forkFinding, formerMembersOf, lostWritesFinding, oldStoresOf } from './old-disks.js';

const member = (name: string, host: string, dataId: string): ListedMember => ({
  name,
  host,
  port: 2379,
  aliases: [],
  dataId,
});

const OLD = ['a', 'b', 'c'].map((host, n) => member(`m${n + 1}`, host, `old-${host}`));
const description: Description = {
  format: 2,
  id: 'folder',
  version: 1,
  token: 'token',
  etcdId: 'e2',
  users: [],
  ca: 1,
  settings: {},
  members: [member('m1', 'a', 'new-a'), member('m2', 'd', 'new-d')],
  predecessors: [{ etcdId: 'e1', timeMs: 1000, members: OLD }],
};

const inUse: StoreReport = { folder: '/data', isSetAside: false, bytes: 1 };
const aside: StoreReport = { folder: '/data/set-aside-1', isSetAside: true, bytes: 1 };

const storesOf = (dataId: string, stores?: StoreReport[], clusterId = 'folder'): unknown =>
  oldStoresOf(description, { clusterId, dataId, stores, hasData: true } as InstalledReport);

test('a machine is a former one if its member has left or moved, until the time is up', () => {
  expect(formerMembersOf(description, 1000)).toEqual(OLD.slice(1));
  expect(formerMembersOf(description, 1001)).toEqual([]);
});

test('a store counts if it is marked, or is in use by a member of a replaced cluster', () => {
  expect(storesOf('new-a', [inUse, aside])).toEqual([]);
  expect(storesOf('old-b', [inUse, aside])).toEqual([inUse]);
  expect(storesOf('old-b', [inUse], 'another folder')).toEqual([]);
  const marked: StoreReport[] = [
    { ...inUse, mark: 'conflict' },
    { ...aside, mark: 'superseded' },
  ];
  expect(storesOf('new-a', marked)).toEqual(marked);
});

test('an old machine that does not list its stores is examined all the same', () => {
  expect([storesOf('old-b'), storesOf('new-a')]).toEqual([[{}], []]);
});

test('the remedy names the machine and the folder that was set aside', () => {
  const disk = { member: member('m2', 'b', ''), isFormer: true, store: aside };
  expect(lostWritesFinding('prod', disk, { keys: 2 }).remedy).toContain(
    '`kvctl --cluster-dir=prod salvage --member m2=b /data/set-aside-1`',
  );
});

test('only a restore of an earlier state gives writes up', async () => {
  const restore = {
    from: '/backup',
    bumpRevision: 1e9,
    startRevision: 1e9 + 5,
    backedUpRevision: 9,
  };
  const position = { term: 1, index: 1, revision: 5 };
  const recovered = { etcdId: 'e2', last: position, committed: position, timeMs: 0 };
  const recorded = await Promise.all(
    [{}, { meansNewest: true as const }, { recovered }, { snapshot: { name: 'db', bytes: 1 } }].map(
      async (more) => (await withPredecessor(description, { ...restore, ...more }, 0)).at(-1),
    ),
  );
  expect(recorded.map((each) => [each?.forkRevision, each?.givenUpRevision])).toEqual([
    [5, 9],
    [5, undefined],
    [5, undefined],
    [undefined, 9],
  ]);
});

test('the fork of a recovery is known only up to the commit index of its copy', async () => {
  const [committed, last] = [3, 23].map((revision) => ({ term: 1, index: revision, revision })) as [
    Position,
    Position,
  ];
  const recovered = { etcdId: 'e2', last, committed, timeMs: 0 };
  const restore = { from: 'db', bumpRevision: 1e9, startRevision: 1e9 + 23, recovered };
  expect((await withPredecessor(description, restore, 0)).at(-1)?.forkRevision).toBe(3);
});

test('a former member that serves is a fork', () => {
  const codeFor = (dataId: string, state: string): unknown =>
    forkFinding(description, member('m2', 'b', ''), {
      clusterId: 'folder',
      dataId,
      condition: { state },
    } as InstalledReport)?.code;
  expect([
    codeFor('old-b', 'ready'),
    codeFor('old-b', 'unhealthy'),
    codeFor('new-d', 'ready'),
  ]).toEqual(['split', undefined, undefined]);
});
