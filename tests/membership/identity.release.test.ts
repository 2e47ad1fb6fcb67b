/**
 * The identity of a founding, on real processes. Goal: two foundings or restores with equal flags refuse each other, are reported by
 * `doctor` and are never repaired into one, while etcd and the last release remain members. Method: real daemons, `kvctl` and `kvutl`;
 * the mixed cluster needs etcd (below `$REF`) and the last release.
 * Promise: unforked
 */
import { readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import {
  Cluster,
  ctlArgs,
  DAEMON,
  etcdPath,
  KVCTL,
  KVUTL,
  need,
  needs,
  READY,
  run,
  type Member,
  type Output,
} from '@kv/harness';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';

const TEST_MS = 300_000;
const WAITING = { timeout: 60_000, interval: 200 };
const REFUSAL = 'refused a peer of another founding of this cluster';

const kvctl = (members: readonly Member[], ...args: readonly string[]): Promise<Output> =>
  run(KVCTL, [...ctlArgs(members.map(({ clientUrl }) => clientUrl)), ...args]);

let cluster: Cluster;
let a: Member;
let b: Member;
let c: Member;
beforeEach(async () => {
  cluster = await Cluster.create();
  [a, b, c] = cluster.three;
});
afterEach(async () => {
  await cluster.close();
});

async function startAll(members: readonly Member[], ...flags: string[]): Promise<void> {
  await Promise.all(members.map((member) => member.start(...flags)));
}

async function wipe(...members: readonly Member[]): Promise<void> {
  await Promise.all(members.map((member) => member.kill()));
  for (const member of members) member.deleteData();
}

async function identityOf({ clientUrl }: Member): Promise<string | undefined> {
  const metrics = await (await fetch(`${clientUrl}/metrics`)).text();
  return /^kv_cluster_identity\{identity="(\w+)"\} 1$/m.exec(metrics)?.[1];
}

/** Starts `c` on its data from before, beside the cluster that `a` and `b` have begun since. */
async function expectRefusal(earlier: string | undefined, ...flags: string[]): Promise<void> {
  const current = await identityOf(a);
  expect([earlier, current]).toEqual([expect.any(String), expect.any(String)]);
  c.launch(...flags);
  expect(await c.process.line(REFUSAL)).toMatchObject({
    'local-cluster-identity': earlier,
    'remote-cluster-identity': current,
  });
  await a.process.line(REFUSAL);
  const { code, stdout } = await kvctl([a, b], 'doctor', '-w', 'json');
  expect([code, stdout]).toEqual([7, expect.stringContaining('"id":"cluster-forked"')]);
  expect(stdout).toContain(`"identity":"${current ?? ''}"`);
  await a.client.put('current', 'yes');
  expect(c.process.stderr).not.toContain(READY);
  expect(c.process.child.exitCode).toBeNull();
}

it(
  'a member of an earlier founding is refused, and is not repaired into the new one',
  { timeout: TEST_MS },
  async () => {
    await startAll([a, b, c], '--autopilot');
    const earlier = await identityOf(c);
    const memberDir = join(c.dataDir, 'member');
    await vi.waitFor(() => {
      expect(readFileSync(join(memberDir, 'cluster.json'), 'utf8')).toContain(earlier);
    }, WAITING);
    await c.kill();
    await wipe(a, b);
    await startAll([a, b], '--autopilot', '--strict-founding=false');
    await expectRefusal(earlier, '--autopilot');

    await c.kill();
    rmSync(join(memberDir, 'wal'), { recursive: true });
    c.launch('--autopilot');
    expect((await c.process.exit).code).toBe(1);
    expect(c.process.stderr).toContain(`its cluster had the identity ${earlier ?? ''}`);
    expect(readdirSync(join(memberDir, 'snap'))).toContain('db');
  },
);

it('a member of an earlier restore of the same file is refused', { timeout: TEST_MS }, async () => {
  const file = cluster.path('snapshot.db');
  const restore = async (...members: readonly Member[]): Promise<void> => {
    const restoring = members.map((m) =>
      run(KVUTL, ['snapshot', 'restore', file, ...m.identityArgs]),
    );
    for (const result of await Promise.all(restoring)) expect(result).toMatchObject({ code: 0 });
  };
  await startAll([a, b], '--strict-founding=false');
  const original = await identityOf(a);
  expect(await kvctl([a], 'snapshot', 'save', file)).toMatchObject({ code: 0 });
  await wipe(a, b);
  await restore(a, b, c);
  await startAll([a, b, c]);
  const earlier = await identityOf(c);
  expect(earlier).not.toBe(original);
  await c.kill();
  await wipe(a, b);
  await restore(a, b);
  await startAll([a, b]);
  await expectRefusal(earlier);
});

it(
  'two forced survivors are told apart, and a member that they have removed exits',
  { timeout: TEST_MS },
  async () => {
    await startAll([a, b, c]);
    await Promise.all([a.kill(), b.kill(), c.kill()]);
    await a.start('--force-new-cluster');
    // A running `a` could tell `b` that it was removed before `b` has applied its own removals. It would then exit instead of forking.
    await a.stop();
    await b.start('--force-new-cluster');
    await a.start();
    const { code, stdout } = await kvctl([a, b], 'doctor');
    expect([code, stdout]).toEqual([7, expect.stringContaining('CRITICAL cluster-forked')]);
    expect(stdout).toContain('"Resolve a fork" in the manual');
    for (const member of [a, b]) expect(stdout).toContain(await identityOf(member));
    c.launch();
    await c.process.exit;
    expect(c.process.lines.at(-1)?.['hint']).toContain('"Add a member" in the manual');
    expect(c.process.stderr).toContain('data-dir used by this member must be removed');
  },
);

it(
  'a cluster of etcd gets one when all members are taken over, and etcd can still be a member',
  { ...needs(need.etcd()), timeout: TEST_MS },
  async () => {
    const switchTo = async (program: string, member: Member): Promise<void> => {
      await member.kill();
      member.program = program;
      await member.start();
    };
    for (const member of cluster.members) member.program = etcdPath();
    await startAll([a, b, c]);
    await switchTo(DAEMON, a);
    await switchTo(DAEMON, b);
    await cluster.lead(a);
    await switchTo(etcdPath(), c);
    expect([await identityOf(a), await identityOf(b)]).toEqual([undefined, undefined]);
    await switchTo(DAEMON, c);
    const identity = await vi.waitUntil(() => identityOf(c), WAITING);

    // etcd starts on a log that has the entry with the identity.
    await c.stop();
    const aside = `${c.dataDir}.exported`;
    renameSync(c.dataDir, aside);
    const exported = await run(KVUTL, ['export', `--data-dir=${aside}`, `--output=${c.dataDir}`]);
    expect(exported).toMatchObject({ code: 0 });
    c.program = etcdPath();
    await c.start();
    await a.kill();
    await vi.waitFor(() => c.client.put('without', 'this release'), WAITING);
    await a.start();
    await cluster.expectAgreement();

    // The takeover leaves the member without an identity, and the leader repeats it.
    await switchTo(DAEMON, b);
    await switchTo(DAEMON, c);
    await vi.waitFor(async () => {
      expect(await Promise.all([a, b, c].map(identityOf))).toEqual([identity, identity, identity]);
    }, WAITING);
    for (const { process } of cluster.members) expect(process.stderr).not.toContain(REFUSAL);
  },
);
