/**
 * Goal: `--join` turns one founder into a cluster, survives crashes, and refuses mistakes without changing the cluster. Method: real
 * processes. `packages/server/src/join/model.test.ts` covers a crash at every single step.
 */
import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster, READY, type TlsFiles } from '@kv/harness';
import { describe, expect, it, vi } from 'vitest';
import { expectVoters, listMembers } from './member-list.js';

const WAITING = 'waiting to join the cluster';
const ADDED = 'added this member to the cluster as a learner';
const WAIT = { timeout: 90_000 };

describe.concurrent('--join', { timeout: 600_000 }, () => {
  it('makes a cluster of three in any order, and the same commands work later', async () => {
    await using cluster = await Cluster.create({ members: 0 });
    const [a, b, c] = [await cluster.prepare(), await cluster.prepare(), await cluster.prepare()];
    const viaA = [`--join=${a.clientUrl}`];
    const viaAll = [`--join=${c.clientUrl},${b.clientUrl},${a.clientUrl}`];
    const early = b.launch(...viaA);
    await early.line(WAITING);
    early.kill('SIGTERM');
    expect(await early.exit).toEqual({ code: null, signal: 'SIGTERM' });
    expect(early.lines.at(-1)?.msg).toBe('received signal; shutting down');

    const joiners = [b.launch(...viaA), c.launch(...viaAll)];
    await Promise.all(joiners.map((process) => process.line(WAITING)));
    expect(await b.launch(...viaA).refusal()).toContain(' in use');
    const founder = a.launch();
    await Promise.all(joiners.map((process) => process.line(READY)));
    await expectVoters(c, 'a', 'b', 'c');
    await c.kvctl('put', 'greeting', 'hello');
    const members = await listMembers(a);

    await Promise.all([founder, ...joiners].map((process) => process.end()));
    const [againB, againC] = [b.launch(...viaA), c.launch(...viaAll)];
    await Promise.all([againB.line(READY), againC.line(READY)]);
    expect(await b.kvctl('get', 'greeting')).toContain('hello');
    await a.start(...viaAll);
    expect(await listMembers(a)).toEqual(members);

    await againC.end();
    c.deleteData();
    const refusal = await c.launch(...viaAll).refusal();
    expect(refusal).toContain('has run before, but this data directory has none of its data');
    expect(await listMembers(a)).toEqual(members);
    const [, remedy = ''] = /"kvctl (member remove \w+)"/.exec(refusal) ?? [];
    await a.kvctl(...remedy.split(' '));
    await c.start(...viaAll);
    await expectVoters(c, 'a', 'b', 'c');
    expect((await listMembers(c))[2]?.id).not.toBe(members[2]?.id);
    expect(await c.kvctl('get', 'greeting')).toContain('hello');
  });

  it('works with TLS and users, and names the credential that is wrong', async () => {
    await using cluster = await Cluster.create({ members: 0 });
    const server = cluster.authority.issue('localhost', { usage: 'server' });
    const root = cluster.authority.issue('root', { usage: 'client' });
    const app = cluster.authority.issue('app', { usage: 'client' });
    const presenting = ({ certFile, keyFile }: TlsFiles): readonly string[] => [
      `--join-cert=${certFile}`,
      `--join-key=${keyFile}`,
    ];
    const secure = {
      tls: { client: server, peer: server, isMutual: true },
      credentials: root,
      args: [
        `--peer-client-cert-file=${app.certFile}`,
        `--peer-client-key-file=${app.keyFile}`,
        '--peer-skip-client-san-verification',
      ],
    };
    const a = await cluster.prepare(secure);
    const [b, c] = [await cluster.prepare(secure), await cluster.prepare(secure)];
    await a.start('--bcrypt-cost=4');
    await a.kvctl('user', 'add', 'root:open-sesame');
    await a.kvctl('user', 'grant-role', 'root', 'root');
    await a.kvctl('auth', 'enable');

    const viaA = [`--join=${a.clientUrl}`];
    const asApp = [...viaA, ...presenting(app)];
    const passwordFile = cluster.path('password');
    const withPassword = [...asApp, '--join-user=root', `--join-password-file=${passwordFile}`];
    const mistakes = [
      // The member's own certificate is for servers only.
      [viaA, 'set --join-cert and --join-key'],
      [asApp, 'needs a user with the role root'],
      [[...asApp, '--join-user=root:close-sesame'], 'check --join-user and its password'],
      [withPassword, `open ${passwordFile}: no such file`],
      [[...asApp, `--join-cacert=${app.certFile}`], 'set --join-cacert'],
      [[...asApp, `--join=${a.clientUrl.replace('https', 'http')}`], 'write https://'],
      [[...asApp, `--join=${a.peerUrl}`], 'is a peer URL'],
    ] as const;
    await Promise.all(
      mistakes.map(async ([flags, text], n) => {
        const joiner = await cluster.prepare({ ...secure, name: `x${n}` });
        const process = joiner.launch(...flags);
        expect(await process.refusal()).toContain(text);
        expect(process.stderr).not.toContain('sesame');
      }),
    );
    await expectVoters(a, 'a');

    writeFileSync(passwordFile, 'open-sesame\n');
    const joiners = [b.launch(...withPassword), c.launch(...viaA, ...presenting(root))];
    await Promise.all(joiners.map((process) => process.line(READY)));
    await expectVoters(c, 'a', 'b', 'c');
    expect(joiners[0]?.stderr).not.toContain('sesame');
    await joiners[0]?.end();
    rmSync(passwordFile);
    await b.start(...withPassword);
  });

  it('refuses mistakes without changing the cluster, and resumes after crashes', async () => {
    await using cluster = await Cluster.create({ members: 0 });
    const [a, b] = [await cluster.prepare(), await cluster.prepare()];
    const other = await cluster.prepare({ name: 'other' });
    const viaA = `--join=${a.clientUrl}`;
    await a.start();
    const mistakes = [
      [[viaA, '--force-new-cluster'], 'cannot be combined with --force-new-cluster'],
      [[`--join=${a.peerUrl}`], `--join needs a client URL: use ${viaA}`],
      [[viaA, `--advertise-client-urls=${a.clientUrl}`], '--join names only its own address'],
      [[viaA, '--name=a'], 'already has a member with the name "a"'],
      [[viaA, `--initial-advertise-peer-urls=${other.peerUrl}`], 'cannot be reached at its peer'],
      [[viaA, '--name=a', `--initial-advertise-peer-urls=${a.peerUrl}`], 'another process'],
    ] as const;
    await Promise.all(
      mistakes.map(async ([flags, text], n) => {
        const joiner = await cluster.prepare({ name: `x${n}` });
        expect(await joiner.launch(...flags).refusal()).toContain(text);
      }),
    );
    await expectVoters(a, 'a');

    // A learner that never starts takes the only place.
    await a.kvctl('member', 'add', 'other', '--learner', `--peer-urls=${other.peerUrl}`);
    expect(await other.launch(viaA).refusal()).toContain('not added from this data directory');
    const first = b.launch(viaA);
    await vi.waitUntil(() => first.stderr.includes('no free place for a learner'), WAIT);
    await a.kvctl('member', 'remove', (await listMembers(a))[0]?.id ?? '');
    const id = (await first.line(ADDED))['local-member-id'];
    await first.end();
    const second = b.launch(viaA);
    await second.line('opened the data directory');
    await second.end();
    expect(existsSync(join(b.dataDir, 'member', 'join.json'))).toBe(false);
    await b.start(viaA);
    expect((await listMembers(b))[1]).toEqual({ id, name: 'b', isLearner: false });
  });

  it('takes up the learner whose ID it never received', async () => {
    await using cluster = await Cluster.create({ members: 0 });
    const [a, b] = [await cluster.prepare(), await cluster.prepare()];
    const founder = a.launch();
    await founder.line(READY);
    const clusterId = (await founder.line('published local member to cluster through raft'))[
      'cluster-id'
    ];
    const added = await a.kvctl('member', 'add', 'b', '--learner', `--peer-urls=${b.peerUrl}`);
    await b.launch(`--join=${a.clientUrl}`).refusal();
    // This is what a crash leaves between the commit of the addition and its response.
    const record = join(b.dataDir, 'member', 'join.json');
    writeFileSync(record, JSON.stringify({ clusterId, peerUrls: [b.peerUrl], clientUrls: [] }));
    await b.start(`--join=${a.clientUrl}`);
    const [, joined] = await listMembers(b);
    expect(joined).toMatchObject({ name: 'b', isLearner: false });
    expect(added).toContain(joined?.id);
    expect(existsSync(record)).toBe(false);
  });

  it('stops a founder that has lost its data and still lacks --join', async () => {
    await using cluster = await Cluster.create({ members: 0 });
    const [a, b] = [await cluster.prepare(), await cluster.prepare()];
    const founder = a.launch();
    const joiner = b.launch(`--join=${a.clientUrl}`);
    await joiner.line(READY);
    await founder.end();
    a.deleteData();
    const refusal = await a.launch().refusal();
    expect(refusal).toMatch(/has founded its cluster before.*kvctl member remove.*--join/);
    // A restart does not serve the empty store either, although no other member is running now.
    await joiner.end();
    expect(await a.launch().refusal()).toBe(refusal);
  });

  it('stops such a founder also after it has served its empty store and was restarted', async () => {
    await using cluster = await Cluster.create({ members: 0 });
    const [a, b] = [await cluster.prepare(), await cluster.prepare()];
    await a.start();
    await b.start(`--join=${a.clientUrl}`);
    const warned = async ({ clientUrl }: typeof a) =>
      /^kv_server_may_found_again (\d)$/m.exec(
        await (await fetch(`${clientUrl}/metrics`)).text(),
      )?.[1];
    expect([await warned(a), await warned(b)]).toEqual(['1', '0']);
    await Promise.all([a.stop(), b.stop()]);
    a.deleteData();
    await a.start();
    await a.stop();
    const empty = a.launch();
    await empty.line(READY);
    b.launch();
    expect(await empty.refusal()).toContain('has founded its cluster before');
  });

  it("founds no cluster beside etcd's kept files", async () => {
    await using cluster = await Cluster.create({ members: 0 });
    const a = await cluster.prepare();
    const kept = join(a.dataDir, 'member.etcd');
    mkdirSync(kept, { recursive: true });
    expect(await a.launch().refusal()).toContain(
      `${kept} shows that a member of a cluster has run here`,
    );
    rmSync(kept, { recursive: true });
    await a.start();
  });
});
