/**
 * Goal: `--join` turns one founder into a cluster, survives crashes, and refuses mistakes without changing the cluster. Method: real
 * processes. `packages/server/src/join/model.test.ts` covers a crash at every single step.
 */
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import { writeCertificatesOf } from '../old/certificates.js';
import { ADDED, READY, Site, WAITING, refusalOf } from './site.js';

const WAIT = { timeout: 90_000 };

describe.concurrent('--join', { timeout: 600_000 }, () => {
  it('makes a cluster of three in any order, and the same commands work later', async () => {
    await using site = new Site();
    const [a, b, c] = [await site.machine('a'), await site.machine('b'), await site.machine('c')];
    const viaA = [`--join=${a.clientUrl}`];
    const viaAll = [`--join=${c.clientUrl},${b.clientUrl},${a.clientUrl}`];
    const early = site.start(b, viaA);
    await early.line(WAITING);
    early.kill('SIGTERM');
    expect(await early.exit).toEqual({ code: null, signal: 'SIGTERM' });
    expect(early.lines.at(-1)?.msg).toBe('received signal; shutting down');

    const joiners = [site.start(b, viaA), site.start(c, viaAll)];
    await Promise.all(joiners.map((process) => process.line(WAITING)));
    expect(await refusalOf(site.start(b, viaA))).toContain(' in use');
    const founder = site.start(a);
    await Promise.all(joiners.map((process) => process.line(READY)));
    await site.expectVoters(c, 'a', 'b', 'c');
    await site.kvctl(c, 'put', 'greeting', 'hello');
    const members = await site.members(a);

    await Promise.all([founder, ...joiners].map((process) => process.end()));
    const [againB, againC] = [site.start(b, viaA), site.start(c, viaAll)];
    await Promise.all([againB.line(READY), againC.line(READY)]);
    expect(await site.kvctl(b, 'get', 'greeting')).toContain('hello');
    await site.start(a, viaAll).line(READY);
    expect(await site.members(a)).toEqual(members);

    await againC.end();
    rmSync(c.dataDir, { recursive: true });
    const refusal = await refusalOf(site.start(c, viaAll));
    expect(refusal).toContain('has run before, but this data directory has none of its data');
    expect(await site.members(a)).toEqual(members);
    const [, remedy = ''] = /"kvctl (member remove \w+)"/.exec(refusal) ?? [];
    await site.kvctl(a, ...remedy.split(' '));
    await site.start(c, viaAll).line(READY);
    await site.expectVoters(c, 'a', 'b', 'c');
    expect((await site.members(c))[2]?.id).not.toBe(members[2]?.id);
    expect(await site.kvctl(c, 'get', 'greeting')).toContain('hello');
  });

  it('works with TLS and users, and names the credential that is wrong', async () => {
    await using site = new Site();
    const { server, clients } = writeCertificatesOf(site.path, ['root', 'app']);
    const certificateOf = (user: string, prefix: string): readonly string[] => [
      `--${prefix}cert=${clients.get(user)?.certFile ?? ''}`,
      `--${prefix}key=${clients.get(user)?.keyFile ?? ''}`,
    ];
    const tls = [
      ...['', 'peer-'].flatMap((kind) => [
        `--${kind}cert-file=${server.certFile}`,
        `--${kind}key-file=${server.keyFile}`,
        `--${kind}trusted-ca-file=${server.authorityFile}`,
        `--${kind}client-cert-auth`,
      ]),
      `--peer-client-cert-file=${clients.get('app')?.certFile ?? ''}`,
      `--peer-client-key-file=${clients.get('app')?.keyFile ?? ''}`,
      '--peer-skip-client-san-verification',
    ];
    const a = await site.machine('a', 'https');
    const [b, c] = [await site.machine('b', 'https'), await site.machine('c', 'https')];
    await site.start(a, [...tls, '--bcrypt-cost=4']).line(READY);
    site.kvctlArgs = [`--cacert=${server.authorityFile}`, ...certificateOf('root', '')];
    await site.kvctl(a, 'user', 'add', 'root:open-sesame');
    await site.kvctl(a, 'user', 'grant-role', 'root', 'root');
    await site.kvctl(a, 'auth', 'enable');

    const viaA = [...tls, `--join=${a.clientUrl}`];
    const asApp = [...viaA, ...certificateOf('app', 'join-')];
    const passwordFile = join(site.path, 'password');
    const withPassword = [...asApp, '--join-user=root', `--join-password-file=${passwordFile}`];
    const mistakes = [
      // The member's own certificate is for servers only.
      [viaA, 'set --join-cert and --join-key'],
      [asApp, 'needs a user with the role root'],
      [[...asApp, '--join-user=root:close-sesame'], 'check --join-user and its password'],
      [withPassword, `open ${passwordFile}: no such file`],
      [[...asApp, `--join-cacert=${clients.get('app')?.certFile ?? ''}`], 'set --join-cacert'],
      [[...asApp, `--join=${a.clientUrl.replace('https', 'http')}`], 'write https://'],
      [[...asApp, `--join=${a.peerUrl}`], 'is a peer URL'],
    ] as const;
    await Promise.all(
      mistakes.map(async ([flags, text]) => {
        const process = site.start(await site.machine('x', 'https'), flags);
        expect(await refusalOf(process)).toContain(text);
        expect(process.stderr).not.toContain('sesame');
      }),
    );
    await site.expectVoters(a, 'a');

    writeFileSync(passwordFile, 'open-sesame\n');
    const joiners = [
      site.start(b, withPassword),
      site.start(c, [...viaA, ...certificateOf('root', 'join-')]),
    ];
    await Promise.all(joiners.map((process) => process.line(READY)));
    await site.expectVoters(c, 'a', 'b', 'c');
    expect(joiners[0]?.stderr).not.toContain('sesame');
    await joiners[0]?.end();
    rmSync(passwordFile);
    await site.start(b, withPassword).line(READY);
  });

  it('refuses mistakes without changing the cluster, and resumes after crashes', async () => {
    await using site = new Site();
    const [a, b] = [await site.machine('a'), await site.machine('b')];
    const other = await site.machine('other');
    const viaA = `--join=${a.clientUrl}`;
    await site.start(a).line(READY);
    const mistakes = [
      [[viaA, '--force-new-cluster'], 'cannot be combined with --force-new-cluster'],
      [[`--join=${a.peerUrl}`], `--join needs a client URL: use ${viaA}`],
      [[viaA, `--advertise-client-urls=${a.clientUrl}`], '--join names only its own address'],
      [[viaA, '--name=a'], 'already has a member with the name "a"'],
      [[viaA, `--initial-advertise-peer-urls=${other.peerUrl}`], 'cannot be reached at its peer'],
      [[viaA, '--name=a', `--initial-advertise-peer-urls=${a.peerUrl}`], 'another process'],
    ] as const;
    await Promise.all(
      mistakes.map(async ([flags, text]) => {
        expect(await refusalOf(site.start(await site.machine('x'), flags))).toContain(text);
      }),
    );
    await site.expectVoters(a, 'a');

    // A learner that never starts takes the only place.
    await site.kvctl(a, 'member', 'add', 'other', '--learner', `--peer-urls=${other.peerUrl}`);
    expect(await refusalOf(site.start(other, [viaA]))).toContain(
      'not added from this data directory',
    );
    const first = site.start(b, [viaA]);
    await vi.waitUntil(() => first.stderr.includes('no free place for a learner'), WAIT);
    await site.kvctl(a, 'member', 'remove', (await site.members(a))[0]?.id ?? '');
    const id = (await first.line(ADDED))['local-member-id'];
    await first.end();
    const second = site.start(b, [viaA]);
    await second.line('opened the data directory');
    await second.end();
    expect(existsSync(join(b.dataDir, 'member', 'join.json'))).toBe(false);
    await site.start(b, [viaA]).line(READY);
    expect((await site.members(b))[1]).toEqual({ id, name: 'b', isLearner: false });
  });

  it('takes up the learner whose ID it never received', async () => {
    await using site = new Site();
    const [a, b] = [await site.machine('a'), await site.machine('b')];
    const founder = site.start(a);
    await founder.line(READY);
    const clusterId = (await founder.line('published local member to cluster through raft'))[
      'cluster-id'
    ];
    const added = await site.kvctl(
      a,
      'member',
      'add',
      'b',
      '--learner',
      `--peer-urls=${b.peerUrl}`,
    );
    await refusalOf(site.start(b, [`--join=${a.clientUrl}`]));
    // This is what a crash leaves between the commit of the addition and its response.
    const record = join(b.dataDir, 'member', 'join.json');
    writeFileSync(record, JSON.stringify({ clusterId, peerUrls: [b.peerUrl], clientUrls: [] }));
    await site.start(b, [`--join=${a.clientUrl}`]).line(READY);
    const [, joined] = await site.members(b);
    expect(joined).toMatchObject({ name: 'b', isLearner: false });
    expect(added).toContain(joined?.id);
    expect(existsSync(record)).toBe(false);
  });

  it('stops a founder that has lost its data and still lacks --join', async () => {
    await using site = new Site();
    const [a, b] = [await site.machine('a'), await site.machine('b')];
    const founder = site.start(a);
    const joiner = site.start(b, [`--join=${a.clientUrl}`]);
    await joiner.line(READY);
    await founder.end();
    rmSync(a.dataDir, { recursive: true });
    const refusal = await refusalOf(site.start(a));
    expect(refusal).toMatch(/has founded its cluster before.*kvctl member remove.*--join/);
    // A restart does not serve the empty store either, although no other member is running now.
    await joiner.end();
    expect(await refusalOf(site.start(a))).toBe(refusal);
  });
});
