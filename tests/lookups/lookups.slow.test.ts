/**
 * Goal: forward, reverse and SRV lookups give etcd's verdict, apart from the listed differences. Method: ask both, with the same files and mock
 * name servers, in namespaces that have only a loopback device. `KV_RELEASE` is the path of another built checkout.
 */
import { execFile, spawnSync } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { etcdFolder, need, needs, ROOT } from '@kv/harness';
import { fixedThenNewSeeds, isLong } from '@kv/harness/campaign';
import { issueCertificate } from '@kv/rpc/certificates';
import { describe, expect, it, onTestFinished } from 'vitest';
import { generate, type Case } from './cases.js';
import { AGREEMENTS, DIFFERENCES } from './fixed-cases.js';
import type { Job, Result } from './main.js';

const { env } = process;
const FIXED_SEEDS = 20;
const SEEDS = fixedThenNewSeeds(FIXED_SEEDS, isLong ? 100 : 30);
const COUNT = SEEDS.length;

/** The PID namespace ends every process of a job together with `unshare`. */
const UNSHARE = ['-rnmup', '--kill-child', '--mount-proc', 'sh', '-ec'];
const PROBE =
  'ip link set lo up; ip address show lo | grep -q ::1; hostname node; mount --bind /etc/hosts /etc/nsswitch.conf';
const SETUP = `ip link set lo up
  for file in hosts resolv.conf nsswitch.conf; do touch "$2/$file"; mount --bind "$2/$file" "/etc/$file"; done
  exec "$0" "$@"`;
const needsNamespaces = need.that(
  spawnSync('unshare', [...UNSHARE, PROBE]).status === 0,
  'namespaces with IPv6 and their own name service cannot be created',
);

function peerIdentity(): Job['peer'] {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const cert = issueCertificate({
    serial: '01',
    subject: { commonName: 'peer' },
    publicKey,
    issuer: { commonName: 'peer' },
    issuerKey: privateKey,
    fromMs: Date.UTC(2020, 0),
    untilMs: Date.UTC(2049, 0),
    hosts: ['*.peers.test', 'peer.exact.test'],
  });
  return { cert, key: privateKey.export({ type: 'pkcs8', format: 'pem' }) };
}

async function compare(cases: readonly Case[], acceptsEverything = false): Promise<Result[]> {
  const folder = mkdtempSync(join(tmpdir(), 'kv-lookups-'));
  const args = [...UNSHARE, SETUP, process.execPath, join(import.meta.dirname, 'main.ts'), folder];
  const running = promisify(execFile)('unshare', args, { maxBuffer: Infinity });
  onTestFinished(() => {
    running.child.kill('SIGKILL');
    rmSync(folder, { recursive: true, force: true });
  });
  const checkout = env['KV_RELEASE'] ?? ROOT;
  const job: Job = {
    cases,
    reference: etcdFolder(),
    checkout,
    peer: peerIdentity(),
    acceptsEverything,
  };
  running.child.stdin?.end(JSON.stringify(job));
  return JSON.parse((await running).stdout) as Result[];
}

/** Most of the time is spent waiting for name servers, so the groups run side by side. */
const compareAll = async (groups: (readonly Case[])[]): Promise<Result[]> =>
  (await Promise.all(groups.map((cases) => compare(cases)))).flat();

const wrongOf = (results: readonly Result[]): string[] =>
  results
    .filter(({ isRight }) => !isRight)
    .map(({ lookup, etcd, ours }) => `etcd: ${etcd}, ours: ${ours}, ${JSON.stringify(lookup)}`);

const generated = (first: number, length: number): Case[] =>
  Array.from({ length }, (_, n) => generate(first + n));

describe(
  'name lookups beside etcd',
  { ...needs(need.etcd(), needsNamespaces), timeout: 300_000 + COUNT * 3000 },
  () => {
    it('give the known verdicts, and each difference is documented', async () => {
      expect(wrongOf(await compareAll([AGREEMENTS, DIFFERENCES]))).toEqual([]);
      const page = readFileSync(join(ROOT, 'docs/differences.md'), 'utf8');
      expect(DIFFERENCES.filter(({ title }) => !page.includes(`| ${title}`))).toEqual([]);
    });

    it(`agree in ${COUNT} generated cases`, async () => {
      const cases = SEEDS.map((seed) => generate(seed));
      const kinds = ['forward', 'srv', 'reverse'];
      const results = await compareAll(
        kinds.map((each) => cases.filter(({ kind }) => kind === each)),
      );
      const refused = results.filter(({ etcd }) => etcd === 'refused');
      const repeated = results.filter(({ runs }) => runs > 1);
      const count = (some: Result[]): string =>
        kinds
          .map((kind) => `${some.filter(({ lookup }) => lookup.kind === kind).length} ${kind}`)
          .join(', ');
      console.log(
        `Cases: ${count(results)}. Refused: ${count(refused)}. Repeated: ${repeated.length}.`,
      );
      expect(wrongOf(results)).toEqual([]);
      expect(results).toHaveLength(COUNT);
      expect(Math.min(refused.length, COUNT - refused.length)).toBeGreaterThanOrEqual(
        FIXED_SEEDS / 3,
      );
    });

    it('differ if our resolver accepts every name', async () => {
      const cases = generated(1, 10).filter(({ kind }) => kind === 'forward');
      expect(wrongOf(await compare(cases, true))).toContainEqual(
        expect.stringContaining('etcd: refused, ours: 127.0.0.1'),
      );
    });
  },
);
