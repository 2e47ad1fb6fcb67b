/**
 * Goal: with the certificates of Kubernetes' manual, no step of the guide fails, and a certificate that would cut a member off is found
 * first. Method: three members of etcd demand certificates from clients and peers, while etcd's own Go client writes and watches.
 */
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { temporaryDirectory } from '../old/daemon-process.js';
import { buildGoClient, GoLoad } from './go-load.js';
import { eventually, MixedCluster, type MixedMember, type Program } from './mixed-cluster.js';
import { cfssl, hasTool, openssl } from './recipes.js';
import { hasRelease, programOf, REFERENCE_RELEASE } from './releases.js';

const OPTIONS = { timeout: 900_000 };
const flags = ['--strict-reconfig-check=false'];
const etcd: Program = { path: programOf(REFERENCE_RELEASE, 'etcd'), flags };
const etcdctl = programOf(REFERENCE_RELEASE, 'etcdctl');
const ours: Program = { path: undefined, flags };
const isAtHand = hasRelease(REFERENCE_RELEASE) && spawnSync('go', ['version']).status === 0;

function folder(): string {
  const directory = temporaryDirectory();
  onTestFinished(() => {
    directory.remove();
  });
  return directory.path;
}

async function expectHealthy(member: MixedMember): Promise<void> {
  // These follow from the migration itself, or from a busy test machine.
  const accepted = /^(mixed-versions|backup-|slow-|frequent-elections|compaction-missing)/;
  await eventually(async () => {
    const { findings, checks, examined } = await member.doctor();
    expect(examined).toHaveLength(3);
    expect(findings.filter(({ id }) => !accepted.test(id))).toEqual([]);
    expect(checks.flatMap(({ notChecked }) => notChecked).join()).not.toContain('certificate');
  });
}

for (const [tool, recipe] of [
  ['openssl', openssl],
  ['cfssl', cfssl],
] as const) {
  const title = `with the recipe for ${tool}, etcd is examined, followed, taken over and handed back`;
  it.skipIf(!isAtHand || !hasTool(tool))(title, OPTIONS, async () => {
    const issue = recipe(folder());
    await using cluster = new MixedCluster(etcd, etcdctl, issue);
    const client = await buildGoClient(folder());
    const [a] = await cluster.foundThree();
    const endpoints = cluster.members.map(({ clientUrl }) => clientUrl);
    const tls = issue('client');
    using load = new GoLoad(client, endpoints, '', '', tls);
    await load.writes();
    await expectHealthy(a);

    const follower = await cluster.outsider('follower');
    const trust = [
      `--follow-cacert=${tls.ca}`,
      `--follow-cert=${tls.cert}`,
      `--follow-key=${tls.key}`,
    ];
    await follower.start({ path: undefined, flags: [`--follow=${endpoints.join()}`, ...trust] });
    const expectEqual = (): Promise<void> =>
      eventually(async () => {
        expect(await follower.kvctl('trial', '--compare')).toContain(
          'stores the same as its source',
        );
      });
    await expectEqual();

    for (const member of cluster.members) {
      await member.stop('SIGTERM');
      await member.start(ours);
      const { stderr } = member.process;
      expect(stderr.match(/the TLS connection to member [^"]* is accepted/g)).toHaveLength(2);
      expect(stderr).not.toMatch(/before the takeover (has found a risk|could not be made)/);
      await load.writes();
      await expectHealthy(member);
    }
    await cluster.expectAgreement();
    await expectEqual();
    await follower.stop('SIGTERM');

    for (const member of cluster.members) {
      await member.stop('SIGTERM');
      await member.exportInPlace();
      await member.start(etcd);
      await load.writes();
    }
    expect(await load.finish()).toMatch(/^load: ok/m);
    await cluster.expectAgreement();
    await expectHealthy(a);
  });
}

it.skipIf(!isAtHand || !hasTool('openssl'))(
  'a takeover that would cut the member off is refused, and doctor finds a link that is down',
  OPTIONS,
  async () => {
    const issue = openssl(folder());
    await using cluster = new MixedCluster(etcd, etcdctl, issue);
    const [a, b, c] = await cluster.foundThree();
    await cluster.lead(a, b, c);
    const { cert, key } = issue('server-only', 'serverAuth');
    const serverOnly = [`--peer-cert-file=${cert}`, `--peer-key-file=${key}`];
    const otherCa = [`--peer-trusted-ca-file=${openssl(folder())('other').ca}`];
    await c.stop('SIGTERM');
    for (const [wrong, cause] of [
      [serverOnly, /the certificate that this member presents to member a \(\w+\) is rejected/],
      [otherCa, /the certificate of member a .* is rejected: .*unknown authority/],
    ] as const) {
      const refused = c.launch({ path: undefined, flags: wrong });
      expect((await refused.exit).code).toBe(1);
      expect(refused.stderr).toMatch(cause);
      expect(readdirSync(c.dataDir)).toEqual(['member']);
    }

    // The leader still dials both followers, but neither can dial the other.
    await c.start(ours);
    await b.stop('SIGTERM');
    await b.start({ ...etcd, flags: serverOnly });
    await c.stop('SIGTERM');
    await c.start({ ...ours, flags: serverOnly });
    await eventually(async () => {
      const { findings } = await a.doctor();
      const evidenceOf = (id: string): string =>
        findings.flatMap((each) => (each.id === id ? each.evidence : [])).join('\n');
      expect(evidenceOf('peer-link-down')).toMatch(/member b .* no connection to member c/);
      expect(evidenceOf('peer-link-down')).toMatch(/member c .* no connection to member b/);
      expect(evidenceOf('takeover-refused')).toContain('incompatible key usage');
    });
  },
);
