/**
 * Processes that were restored from snapshot files. Goal: a member that started from another state exits with a clear message and serves
 * nothing, while members that started from the same state form a cluster, whichever engine or program they run. Method: real
 * daemons, `kvctl` and `kvutl`; the mixed clusters need etcd (below `$REF`).
 * Promise: unforked
 */
import { join } from 'node:path';
import {
  Cluster,
  etcdPath,
  KVUTL,
  Member,
  need,
  needs,
  READY,
  run,
  succeed,
  temporaryDirectory,
} from '@kv/harness';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it, vi } from 'vitest';
import { fallBehind } from '../replication/fall-behind.js';

const TEST_MS = 300_000;
const SHORT_LOG = ['--snapshot-count=20', '--snapshot-catchup-entries=10'];
/** Enough puts that a member which misses them needs a snapshot. */
const MISSED_PUTS = 80;

/** Returns the standard output and the standard error together. */
async function kvutl(...args: readonly string[]): Promise<string> {
  const { code, stdout, stderr } = await run(KVUTL, args);
  expect(code, stderr).toBe(0);
  return stdout + stderr;
}

const directory = temporaryDirectory();
/** Snapshots of one member, in the order in which they were taken. `leased` differs from `newer` by a lease alone. */
const older = join(directory.path, 'older.db');
const newer = join(directory.path, 'newer.db');
const leased = join(directory.path, 'leased.db');

beforeAll(async () => {
  await using source = await Member.start();
  await source.kvctl('put', 'k', 'older');
  await source.kvctl('snapshot', 'save', older);
  await source.kvctl('put', 'k', 'newer');
  await source.kvctl('snapshot', 'save', newer);
  await source.kvctl('lease', 'grant', '3600');
  await source.kvctl('snapshot', 'save', leased);
}, TEST_MS);
afterAll(() => {
  directory.remove();
});

let cluster: Cluster;
let a: Member;
let b: Member;
let c: Member;
beforeEach(async () => {
  cluster = await Cluster.create({ args: SHORT_LOG });
  [a, b, c] = cluster.three;
});
afterEach(async () => {
  await cluster.close();
});

const restore = (member: Member, file: string, ...flags: readonly string[]) =>
  kvutl('snapshot', 'restore', file, ...member.identityArgs, ...flags);

async function startAll(...members: readonly Member[]): Promise<void> {
  await Promise.all(members.map((member) => member.start()));
}

const fingerprintOf = async ({ process }: Member): Promise<unknown> =>
  (await process.line('opened the data directory'))['fingerprint'];

/**
 * Starts member `c`, whose starting state differs from that of the others, and reads from it until it exits. No read
 * may succeed, because it would return data of another history.
 */
async function expectRefusal(message: RegExp): Promise<void> {
  c.launch();
  const served: (string | undefined)[] = [];
  const { child, exit } = c.process;
  await vi.waitFor(
    async () => {
      const read = await c.client.get('k').catch(() => 'failed');
      if (read !== 'failed') served.push(read);
      expect(child.exitCode).not.toBeNull();
    },
    { timeout: TEST_MS, interval: 20 },
  );
  const { code } = await exit;
  expect(code).toBe(1);
  expect(c.process.stderr).toMatch(message);
  expect(c.process.stderr).toContain('kvctl member remove');
  expect(c.process.stderr).not.toContain(READY);
  expect(served).toEqual([]);
}

it(
  'a member that started from another state exits, and joins once it is restored from the right file',
  { timeout: TEST_MS },
  async () => {
    await Promise.all([restore(a, newer), restore(b, newer)]);
    await startAll(a, b);
    await a.client.put('after', 'the restore');

    const hashOf = (file: string): Promise<string> => kvutl('hashkv', file);
    expect(await hashOf(leased)).toBe(await hashOf(newer));
    const cases: readonly (readonly [prepare: () => Promise<unknown>, message: RegExp])[] = [
      [
        () => restore(c, older),
        /it was restored at revision 1000000002 .* majority \(\w, \w\) .* revision 1000000003/,
      ],
      [
        () => restore(c, leased),
        /it was restored at revision 1000000003 .* majority .* revision 1000000003/,
      ],
      [
        () => restore(c, newer, '--bump-revision=0'),
        /it was restored at revision 3 .* majority .* revision 1000000003/,
      ],
      [() => Promise.resolve(), /it began with an empty store, but the majority/],
    ];
    for (const [prepare, message] of cases) {
      await prepare();
      await expectRefusal(message);
      c.deleteData();
    }
    await a.process.line('refused a peer that started from another state');

    const printed = await restore(c, newer);
    await startAll(c);
    expect(printed).toContain(await fingerprintOf(a));
    await cluster.expectAgreement();
    expect(await c.client.get('after')).toBe('the restore');
  },
);

it(
  'the fingerprint is the same on every engine, and survives compaction, defragmentation, snapshots and conversion',
  { timeout: TEST_MS },
  async () => {
    const engines = [
      [a, 'sqlite'],
      [b, 'leveldb'],
      [c, 'rocksdb'],
    ] as const;
    await Promise.all(
      engines.map(([m, engine]) => restore(m, leased, `--storage-engine=${engine}`)),
    );
    for (const [member, engine] of engines) member.launch(`--storage-engine=${engine}`);
    await Promise.all(cluster.members.map((member) => member.ready()));
    const fingerprint = await fingerprintOf(a);
    expect(fingerprint).toMatch(/^3-1000000003-[0-9a-f]{32}$/);
    expect([await fingerprintOf(b), await fingerprintOf(c)]).toEqual([fingerprint, fingerprint]);

    await fallBehind(cluster, a, b, 'missed', MISSED_PUTS);
    await a.process.line('applied snapshot');
    await a.client.compact();
    await a.kvctl('defrag');
    await a.kill();
    await kvutl('convert', `--data-dir=${a.dataDir}`, '--storage-engine=leveldb');
    a.launch('--storage-engine=leveldb');
    expect(await fingerprintOf(a)).toBe(fingerprint);
    await cluster.expectAgreement();
  },
);

it(
  'etcd restored by etcdutl and two of our members form a cluster, and exchange snapshots',
  { ...needs(need.etcd()), timeout: TEST_MS },
  async () => {
    await Promise.all([
      restore(a, leased, '--bump-revision=0'),
      succeed(etcdPath('etcdutl'), ['snapshot', 'restore', leased, ...b.identityArgs]),
      restore(c, leased, '--bump-revision=0'),
    ]);
    b.program = etcdPath();
    await startAll(a, b, c);
    const fingerprint = await fingerprintOf(a);
    for (const member of [a, b, c]) expect(await member.client.get('k')).toBe('newer');

    await fallBehind(cluster, b, a, 'from this release', MISSED_PUTS);
    await a.process.line('sent database snapshot');
    await cluster.expectAgreement();
    await fallBehind(cluster, a, b, 'from etcd', MISSED_PUTS);
    await a.process.line('applied snapshot');
    await cluster.expectAgreement();

    await Promise.all([a.kill(), c.kill()]);
    await startAll(a, c);
    // A store that came in a snapshot from etcd has no fingerprint.
    expect([await fingerprintOf(a), await fingerprintOf(c)]).toEqual(['none', fingerprint]);
    await cluster.expectAgreement();
  },
);
