/**
 * The identity of a founding, on real processes. Goal: two foundings or restores with equal flags refuse each other, are reported by
 * `doctor` and are never repaired into one, while etcd and the last release remain members. Method: real daemons, `kvctl` and `kvutl`;
 * the mixed cluster needs etcd (below `$REF`) and the last release.
 * Promise: unforked
 */
import { execFile } from 'node:child_process';
import { readdirSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { Cluster, reference, type ClusterMember } from '../old/cluster-process.js';
import { releasedDaemon } from '../old/released-version.js';

const TEST_MS = 300_000;
const WAITING = { timeout: 60_000, interval: 200 };
const READY = 'ready to serve client requests';
const REFUSAL = 'refused a peer of another founding of this cluster';

const released = await releasedDaemon('63897ade');

/** Runs one of our tools, and returns its exit code and its output. */
function run(app: string, ...args: readonly string[]): Promise<{ code: unknown; text: string }> {
  const main = fileURLToPath(new URL(`../../apps/${app}/dist/main.js`, import.meta.url));
  return new Promise((resolve) => {
    execFile(process.execPath, [main, ...args], (error, stdout, stderr) => {
      resolve({ code: error?.code ?? 0, text: stdout + stderr });
    });
  });
}
const kvctl = (members: readonly ClusterMember[], ...args: readonly string[]) => {
  const endpoints = members.map(({ clientUrl }) => clientUrl).join();
  return run('etcdctl', `--endpoints=${endpoints}`, '--command-timeout=20s', ...args);
};

let cluster: Cluster;
let a: ClusterMember;
let b: ClusterMember;
let c: ClusterMember;
beforeEach(async () => {
  cluster = await Cluster.unstarted();
  [a, b, c] = cluster.members as [ClusterMember, ClusterMember, ClusterMember];
});
afterEach(async () => {
  await cluster.close();
});

async function startAll(members: readonly ClusterMember[], ...flags: string[]): Promise<void> {
  for (const member of members) member.start(...flags);
  await Promise.all(members.map(({ process }) => process.line(READY)));
}

async function wipe(...members: readonly ClusterMember[]): Promise<void> {
  await Promise.all(members.map((member) => member.kill()));
  for (const { dataDir } of members) rmSync(dataDir, { recursive: true });
}

async function identityOf({ clientUrl }: ClusterMember): Promise<string | undefined> {
  const metrics = await (await fetch(`${clientUrl}/metrics`)).text();
  return /^kv_cluster_identity\{identity="(\w+)"\} 1$/m.exec(metrics)?.[1];
}

/** Starts `c` on its data from before, beside the cluster that `a` and `b` have begun since. */
async function expectRefusal(earlier: string | undefined, ...flags: string[]): Promise<void> {
  const current = await identityOf(a);
  expect([earlier, current]).toEqual([expect.any(String), expect.any(String)]);
  c.start(...flags);
  expect(await c.process.line(REFUSAL)).toMatchObject({
    'local-cluster-identity': earlier,
    'remote-cluster-identity': current,
  });
  await a.process.line(REFUSAL);
  const { code, text } = await kvctl([a, b], 'doctor', '-w', 'json');
  expect([code, text]).toEqual([7, expect.stringContaining('"id":"cluster-forked"')]);
  expect(text).toContain(`"identity":"${current ?? ''}"`);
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
    await startAll([a, b], '--autopilot');
    await expectRefusal(earlier, '--autopilot');

    await c.kill();
    rmSync(join(memberDir, 'wal'), { recursive: true });
    c.start('--autopilot');
    expect((await c.process.exit).code).toBe(1);
    expect(c.process.stderr).toContain(`its cluster had the identity ${earlier ?? ''}`);
    expect(readdirSync(join(memberDir, 'snap'))).toContain('db');
  },
);

it('a member of an earlier restore of the same file is refused', { timeout: TEST_MS }, async () => {
  const file = join(dirname(a.dataDir), 'snapshot.db');
  const restore = async (...members: readonly ClusterMember[]): Promise<void> => {
    const restoring = members.map((m) =>
      run('etcdutl', 'snapshot', 'restore', file, ...m.identityArgs),
    );
    for (const result of await Promise.all(restoring)) expect(result).toMatchObject({ code: 0 });
  };
  await startAll([a, b]);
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
    await startAll([a], '--force-new-cluster');
    await startAll([b], '--force-new-cluster');
    const { code, text } = await kvctl([a, b], 'doctor');
    expect([code, text]).toEqual([7, expect.stringContaining('CRITICAL cluster-forked')]);
    expect(text).toContain('"Resolve a fork" in the manual');
    for (const member of [a, b]) expect(text).toContain(await identityOf(member));
    c.start();
    await c.process.exit;
    expect(c.process.lines.at(-1)?.['hint']).toContain('"Add a member" in the manual');
    expect(c.process.stderr).toContain('data-dir used by this member must be removed');
  },
);

it.skipIf(reference === undefined || released === undefined)(
  'a cluster of the last release gets one when all are upgraded, and that release and etcd can still be members',
  { timeout: TEST_MS },
  async () => {
    const switchTo = async (program: string | undefined, member: ClusterMember): Promise<void> => {
      await member.kill();
      member.program = program;
      await startAll([member]);
    };
    for (const member of cluster.members) member.program = released;
    await startAll([a, b, c]);
    await switchTo(undefined, a);
    await switchTo(undefined, b);
    await cluster.lead(a);
    await switchTo(released, c);
    expect([await identityOf(a), await identityOf(b)]).toEqual([undefined, undefined]);
    await switchTo(undefined, c);
    const identity = await vi.waitUntil(() => identityOf(c), WAITING);

    // Both start on a log that has the entry with the identity.
    await switchTo(released, b);
    c.process.kill('SIGTERM');
    await c.process.exit;
    const aside = `${c.dataDir}.exported`;
    renameSync(c.dataDir, aside);
    const exported = await run('etcdutl', 'export', `--data-dir=${aside}`, `--output=${c.dataDir}`);
    expect(exported).toMatchObject({ code: 0 });
    c.program = reference;
    await startAll([c]);
    await a.kill();
    await vi.waitFor(() => c.client.put('without', 'this release'), WAITING);
    await startAll([a]);
    await cluster.expectAgreement();

    // The takeover leaves the member without an identity, and the leader repeats it.
    await switchTo(undefined, b);
    await switchTo(undefined, c);
    await vi.waitFor(async () => {
      expect(await Promise.all([a, b, c].map(identityOf))).toEqual([identity, identity, identity]);
    }, WAITING);
    for (const { process } of cluster.members) expect(process.stderr).not.toContain(REFUSAL);
  },
);
