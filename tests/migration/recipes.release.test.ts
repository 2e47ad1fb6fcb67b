/**
 * Goal: with the certificates of Kubernetes' manual, no step of the guide fails, and a certificate that would cut a member off is found
 * first. Method: three members of etcd demand certificates from clients and peers, while etcd's own Go client writes and watches.
 */
import { readdirSync } from 'node:fs';
import {
  Cluster,
  DAEMON,
  etcdPath,
  eventually,
  KVCTL,
  Member,
  need,
  needs,
  run,
  succeed,
  temporaryDirectory,
  type MemberOptions,
  type TlsFiles,
} from '@kv/harness';
import { expect, it, onTestFinished } from 'vitest';
import { expectSameState, PATIENCE } from './etcdctl.js';
import { buildGoClient, GoLoad } from './go-load.js';
import { cfssl, openssl } from './recipes.js';
import { doctor, exportInPlace, startAs } from './steps.js';

const TEST_MS = 900_000;
const flags = ['--strict-reconfig-check=false'];

const mutual = (files: TlsFiles): MemberOptions => ({
  tls: { client: files, peer: files, isMutual: true },
});

function startEtcd(issue: (name: string) => TlsFiles): Promise<Cluster> {
  const members = ['a', 'b', 'c'].map((name) => mutual(issue(name)));
  return Cluster.start({ members, program: etcdPath(), args: flags });
}

function folder(): string {
  const directory = temporaryDirectory();
  onTestFinished(() => {
    directory.remove();
  });
  return directory.path;
}

async function expectHealthy(member: Member): Promise<void> {
  // These follow from the migration itself, or from a busy test machine.
  const accepted = /^(recipe|mixed-versions|backup-|slow-|frequent-elections|compaction-missing)/;
  await eventually(async () => {
    const { findings, checks, examined } = await doctor(member);
    expect(examined).toHaveLength(3);
    expect(findings.filter(({ id }) => !accepted.test(id))).toEqual([]);
    expect(checks.flatMap(({ notChecked }) => notChecked).join()).not.toContain('certificate');
  }, PATIENCE);
}

for (const [tool, recipe] of [
  ['openssl', openssl],
  ['cfssl', cfssl],
] as const) {
  const title = `with the recipe for ${tool}, etcd is examined, followed, taken over and handed back`;
  it(title, { ...needs(need.etcd(), need.programs('go', tool)), timeout: TEST_MS }, async () => {
    const issue = recipe(folder());
    const client = await buildGoClient(folder());
    await using cluster = await startEtcd(issue);
    const [a] = cluster.three;
    const endpoints = cluster.clientUrls;
    const tls = issue('client');
    using load = new GoLoad(client, endpoints, '', '', tls);
    await load.writes();
    await expectHealthy(a);

    await using follower = await Member.create({
      ...mutual(issue('follower')),
      name: 'follower',
      clusterArgs: [],
    });
    const trust = [
      `--follow-cacert=${tls.authorityFile}`,
      `--follow-cert=${tls.certFile}`,
      `--follow-key=${tls.keyFile}`,
    ];
    await follower.start(`--follow=${endpoints.join()}`, ...trust);
    const expectEqual = (): Promise<void> =>
      eventually(async () => {
        const { stdout, stderr } = await run(KVCTL, [...follower.ctlArgs, 'trial', '--compare']);
        expect(stdout, stderr).toContain('stores the same as its source');
      }, PATIENCE);
    await expectEqual();

    for (const member of cluster.members) {
      await member.stop();
      await startAs(member, DAEMON);
      const { stderr } = member.process;
      expect(stderr.match(/the TLS connection to member [^"]* is accepted/g)).toHaveLength(2);
      expect(stderr).not.toMatch(/before the takeover (has found a risk|could not be made)/);
      await load.writes();
      await expectHealthy(member);
    }
    await expectSameState(cluster);
    await expectEqual();
    await follower.stop();

    for (const member of cluster.members) {
      await member.stop();
      await exportInPlace(member);
      await startAs(member, etcdPath());
      await load.writes();
    }
    expect(await load.finish()).toMatch(/^load: ok/m);
    await expectSameState(cluster);
    await expectHealthy(a);
  });
}

it(
  'a takeover that would cut the member off is refused, and doctor finds a link that is down',
  { ...needs(need.etcd(), need.programs('openssl')), timeout: TEST_MS },
  async () => {
    const issue = openssl(folder());
    await using cluster = await startEtcd(issue);
    const [a, b, c] = cluster.three;
    // `Cluster.lead` needs certificates for `localhost`, and these name only an address.
    const moveLeader = [...cluster.ctlArgs, 'move-leader', a.id.toString(16)];
    await eventually(() => succeed(etcdPath('etcdctl'), moveLeader), PATIENCE);
    const { certFile, keyFile } = issue('server-only', 'serverAuth');
    const serverOnly = [`--peer-cert-file=${certFile}`, `--peer-key-file=${keyFile}`];
    const otherCa = [`--peer-trusted-ca-file=${openssl(folder())('other').authorityFile}`];
    await c.stop();
    c.program = DAEMON;
    c.args = [];
    for (const [wrong, cause] of [
      [serverOnly, /the certificate that this member presents to member a \(\w+\) is rejected/],
      [otherCa, /the certificate of member a .* is rejected: .*unknown authority/],
    ] as const) {
      const refused = c.launch(...wrong);
      expect((await refused.exit).code).toBe(1);
      expect(refused.stderr).toMatch(cause);
      expect(readdirSync(c.dataDir)).toEqual(['member']);
    }

    // The leader still dials both followers, but neither can dial the other.
    await c.start(...flags);
    await b.stop();
    await startAs(b, etcdPath(), serverOnly);
    await c.stop();
    await c.start(...serverOnly);
    await eventually(async () => {
      const { findings } = await doctor(a);
      const evidenceOf = (id: string): string =>
        findings.flatMap((each) => (each.id === id ? each.evidence : [])).join('\n');
      expect(evidenceOf('peer-link-down')).toMatch(/member b .* no connection to member c/);
      expect(evidenceOf('peer-link-down')).toMatch(/member c .* no connection to member b/);
      expect(evidenceOf('takeover-refused')).toContain('incompatible key usage');
    }, PATIENCE);
  },
);
