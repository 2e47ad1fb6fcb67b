/**
 * Goal: our programs accept the certificates that etcd's accept, and no others except for those in docs/differences.md. Method: present
 * generated chains to both. `KV_CERTIFICATE_CASES` sets the number of cases, and `KV_CERTIFICATE_SEED` the seed of the first.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DAEMON, etcdPath, KVCTL, need, needs, ROOT } from '@kv/harness';
import { describe, expect, it } from 'vitest';
import { ask, type Programs } from './ask.js';
import { caseOf, type Case } from './cases.js';
import { ROLES } from './recipes.js';
import { DIFFERENCES } from './variations.js';

const COUNT = Number(process.env['KV_CERTIFICATE_CASES'] ?? 200);
/** The short form covers seeds at which the long form has found differences. */
const FIRST_SEED = Number(process.env['KV_CERTIFICATE_SEED'] ?? (COUNT > 200 ? 1 : 1201));
const BATCH = 200;

const etcd: Programs = { daemon: etcdPath(), ctl: etcdPath('etcdctl') };
const ours = (...nodeArgs: string[]): Programs => ({ daemon: DAEMON, ctl: KVCTL, nodeArgs });

const ACCEPT_EVERYTHING = `process.getBuiltinModule('node:module').registerHooks({
  load(url, context, next) {
    const loaded = next(url, context);
    const head = 'function verifyChain(question) {';
    const source = String(loaded.source);
    return source.includes(head) ? { ...loaded, source: source.replace(head, head + 'return { ok: true };') } : loaded;
  },
});`;

type Result = Case & { readonly byEtcd: boolean; readonly byUs: boolean };

async function compare(programs: Programs, firstSeed: number, count: number): Promise<Result[]> {
  const results: Result[] = [];
  for (let done = 0; done < count; done += BATCH) {
    const cases = Array.from({ length: Math.min(BATCH, count - done) }, (_, at) =>
      caseOf(firstSeed + done + at),
    );
    const [theirs, own] = [await ask(etcd, cases), await ask(programs, cases)];
    expect([theirs.size, own.size]).toEqual([cases.length, cases.length]);
    results.push(
      ...cases.map((each) => ({
        ...each,
        byEtcd: theirs.get(each) === true,
        byUs: own.get(each) === true,
      })),
    );
  }
  return results;
}

const isWrong = ({ byEtcd, byUs, isListedDifference, isRevokedPeer }: Result): boolean =>
  byUs !== ((byEtcd || isListedDifference) && !isRevokedPeer);

function countsOf(results: readonly Result[]) {
  const refused = results.filter(({ byEtcd, byUs }) => !byEtcd && !byUs);
  return {
    accepted: results.filter(({ byEtcd, byUs }) => byEtcd && byUs).length,
    refused: refused.length,
    refusedWithOddity: refused.filter((each) => each.hasOddityAndDefect).length,
    different: results.filter(({ byEtcd, byUs }) => byEtcd !== byUs).length,
  };
}

describe('beside etcd', needs(need.etcd()), () => {
  it('our verdicts are the same', { timeout: 180_000 + COUNT * 500 }, async () => {
    const results = await compare(ours(), FIRST_SEED, COUNT);
    const counts = countsOf(results);
    const byRole = ROLES.map((role) => ({
      role,
      ...countsOf(results.filter((each) => each.role === role)),
    }));
    console.table([...byRole, { role: 'all', ...counts }]);
    expect(
      results.filter(isWrong).map(({ label, byUs }) => `we ${byUs ? 'accept' : 'refuse'} ${label}`),
    ).toEqual([]);
    // A run of a few seeds, to reproduce a failure, need not have a balanced mix.
    if (COUNT < BATCH) return;
    expect(Math.min(counts.accepted, counts.refused)).toBeGreaterThan(COUNT / 3);
    for (const each of byRole)
      expect(Math.min(each.accepted, each.refusedWithOddity), each.role).toBeGreaterThan(0);
  });

  it(
    'a verifier that accepts everything is found in every role',
    { timeout: 180_000 },
    async () => {
      const planted = ours(
        `--import=data:text/javascript,${encodeURIComponent(ACCEPT_EVERYTHING)}`,
      );
      const found = (await compare(planted, 1, 40)).filter((each) => isWrong(each) && each.byUs);
      expect(new Set(found.map(({ role }) => role))).toEqual(new Set(ROLES));
    },
  );
});

it('the page of differences lists each one that the comparison allows', () => {
  const page = readFileSync(join(ROOT, 'docs/differences.md'), 'utf8');
  expect(Object.keys(DIFFERENCES).filter((phrase) => !page.includes(phrase))).toEqual([]);
});
