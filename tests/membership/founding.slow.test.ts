/**
 * Goal: with the flags of any tutorial, members that start far apart found one cluster, and a member that returns empty loses no write.
 * Method: real processes with default flags.
 * Promise: founded
 */
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  Cluster,
  DAEMON,
  etcdPath,
  eventually,
  KVUTL,
  Member,
  need,
  needs,
  READY,
  succeed,
} from '@kv/harness';
import { expect, it } from 'vitest';

const SETTINGS = { timeout: 180_000 };
const NOTIFIES = 'notifying init daemon';

function waitsFor({ process }: Member, ...missing: readonly Member[]): Promise<void> {
  const urls = missing.map(({ peerUrl }) => peerUrl).join(', ');
  return eventually(() => {
    const line = process.lines.find(({ reason }) => String(reason).endsWith(`empty: ${urls}`));
    expect(line?.['hint']).toContain('--strict-founding=false');
  });
}

it('founds with all members, and then never again while one has the data', SETTINGS, async () => {
  await using cluster = await Cluster.create();
  const [a, b, c] = cluster.three;
  a.launch('--initial-cluster-state=new');
  await waitsFor(a, b, c);
  expect(a.process.stderr).not.toContain(NOTIFIES);
  // This is what systemd does when a start times out.
  await a.stop();
  a.launch();
  b.launch();
  // etcd would be ready now, so a script may wait for that before it starts the third member.
  await Promise.all([a, b].map(({ process }) => process.line(NOTIFIES)));
  await waitsFor(a, c);
  expect(a.process.stderr).not.toContain(READY);
  await cluster.start();

  await cluster.lead(a);
  await c.stop();
  await a.client.put('paid', 'yes');
  await Promise.all([a.kill(), b.kill()]);
  b.deleteData();
  b.launch();
  await waitsFor(b, a, c);
  c.launch();
  expect(await b.process.refusal()).toContain('has already been bootstrapped');
  await a.start();
  expect(await eventually(() => c.client.get('paid'))).toBe('yes');
});

it(
  'reports its start only after it has read the files of its initial state',
  SETTINGS,
  async () => {
    await using cluster = await Cluster.create();
    const [a, b, c] = cluster.three;
    const passwordFile = `${a.dataDir}.password`;
    writeFileSync(passwordFile, 'secret\n');
    const flag = `--initial-root-password-file=${passwordFile}`;
    for (const member of [a, b]) member.launch(flag);
    await Promise.all([waitsFor(a, c), waitsFor(b, c)]);
    c.launch(flag);
    for (const { process } of [a, b, c]) {
      await process.line(NOTIFIES);
      // The unit of `kvutl cluster` deletes such files at this point.
      expect(process.stderr.split(NOTIFIES)[0]).toContain(READY);
    }
  },
);

it(
  'takes its unused place beside etcd only once every other member has confirmed it',
  { ...SETTINGS, ...needs(need.etcd()) },
  async () => {
    const program = etcdPath();
    await using cluster = await Cluster.create({ members: [{ program }, { program }, {}] });
    const [a, b, late] = cluster.three;
    await Promise.all([a.start(), b.start()]);
    await a.client.put('k', 'v');
    await b.kill();
    late.foundsWithOthers = () => false;
    late.launch();
    await eventually(() => {
      expect(late.process.stderr).toContain(`that this member has never run: ${b.peerUrl}`);
    });
    await cluster.start();
    expect(await eventually(() => late.client.get('k'))).toBe('v');
  },
);

it(
  'refuses --force-new-cluster beside a quorum of etcd',
  { ...SETTINGS, ...needs(need.etcd()) },
  async () => {
    const program = etcdPath();
    await using cluster = await Cluster.start({ members: [{}, { program }, { program }] });
    const [ours] = cluster.three;
    await ours.kill();
    const refusal = await ours.launch('--force-new-cluster').refusal();
    expect(refusal).toMatch(/has a leader and a quorum.*--strict-reconfig-check=false/);
    await ours.start();
    expect(await ours.client.members()).toHaveLength(3);
  },
);

it(
  'refuses a takeover with --force-new-cluster before it converts anything, unless the operator insists',
  { ...SETTINGS, ...needs(need.etcd()) },
  async () => {
    const program = etcdPath();
    await using cluster = await Cluster.start({ members: [{ program }, { program }] });
    const [member] = cluster.members as [Member];
    await member.client.put('k', 'v');
    await Promise.all(cluster.members.map((each) => each.kill()));

    member.program = DAEMON;
    const refusal = await member.launch('--force-new-cluster').refusal();
    expect(refusal).toMatch(/would remove member b .*Do not start etcd .*First remove/);
    expect(readdirSync(member.dataDir)).not.toContain('member.etcd');

    await member.start('--force-new-cluster', '--strict-reconfig-check=false');
    expect(await member.client.members()).toHaveLength(1);
    expect(await member.client.get('k')).toBe('v');
  },
);

it(
  'forms a cluster of members that etcdutl and kvutl have restored only if they skip equally',
  { ...SETTINGS, ...needs(need.etcd()) },
  async () => {
    await using source = await Member.start({ program: etcdPath() });
    await source.client.put('k', 'v');
    const file = join(source.dataDir, 'snapshot.db');
    await source.kvctl('snapshot', 'save', file);
    await using cluster = await Cluster.create();
    const [a, b, c] = cluster.three;
    const restore = (tool: string, member: Member, ...flags: string[]) =>
      succeed(tool, ['snapshot', 'restore', file, ...member.identityArgs, ...flags]);
    await Promise.all([
      restore(etcdPath('etcdutl'), a),
      restore(KVUTL, b),
      restore(KVUTL, c, '--bump-revision=0'),
    ]);

    // The takeover comes first, so that it finds no member to compare its data with.
    await a.launch().line('opened the data directory');
    const refused = await b.launch().line('refused a peer that started from another state');
    expect(refused['hint']).toMatch(/restored at revision 1000000002 .*restored at revision 2 /);

    await c.start();
    expect(await b.process.refusal()).toContain('another state than the majority');
    await a.ready();
    await a.client.put('after', 'the restore');
    expect(await c.client.get('after')).toBe('the restore');

    // etcd would join with these data, so the refusal must not send the operator back to it.
    b.deleteData();
    await restore(etcdPath('etcdutl'), b, '--bump-revision=1000000000', '--mark-compacted');
    expect(await b.launch().refusal()).toMatch(/Do not start etcd .*restore this member again/);
  },
);

it(
  'gives the bumps of etcdutl and kvutl different fingerprints, because their hashes differ',
  { ...SETTINGS, ...needs(need.etcd()) },
  async () => {
    await using source = await Member.start({ program: etcdPath() });
    const file = join(source.dataDir, 'snapshot.db');
    await source.kvctl('snapshot', 'save', file);
    await using cluster = await Cluster.create();
    const [a, b] = cluster.three;
    const words = ['snapshot', 'restore', file, '--bump-revision=1000', '--mark-compacted'];
    await succeed(etcdPath('etcdutl'), [...words, ...a.identityArgs]);
    await succeed(KVUTL, [...words, ...b.identityArgs]);
    await a.launch().line('opened the data directory');
    const refused = await b.launch().line('refused a peer that started from another state');
    expect(refused['local-member-fingerprint']).not.toBe(refused['remote-peer-fingerprint']);
  },
);
