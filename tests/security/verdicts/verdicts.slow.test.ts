/**
 * Goal: our programs accept the certificates that etcd's accept, and no others except for those in docs/differences.md. Method: present
 * generated chains to both.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DAEMON, etcdPath, KVCTL, need, needs, ROOT } from '@kv/harness';
import { fixedThenNewSeeds } from '@kv/harness/campaign';
import { describe, expect, it } from 'vitest';
import { ask, type Programs } from './ask.js';
import { caseOf, type Case } from './cases.js';
import { ROLES } from './recipes.js';
import { DIFFERENCES } from './variations.js';

/** The fixed seeds include those at which longer runs have found differences. */
const FIXED_SEEDS = 200;
const SEEDS = fixedThenNewSeeds(FIXED_SEEDS, 220, 1201);
const BATCH = 200;

const etcd: Programs = { daemon: etcdPath(), ctl: etcdPath('etcdctl') };
const ours = (...nodeArgs: string[]): Programs => ({ daemon: DAEMON, ctl: KVCTL, nodeArgs });

/** A hook does not see the bundles of the daemon and of kvctl, which are no modules. */
const ACCEPT_EVERYTHING = `process.env.KV_BUNDLE = 'off';
process.getBuiltinModule('node:module').registerHooks({
  load(url, context, next) {
    const loaded = next(url, context);
    const head = 'function verifyChain(question) {';
    const source = String(loaded.source);
    return source.includes(head) ? { ...loaded, source: source.replace(head, head + 'return { ok: true };') } : loaded;
  },
});`;

type Result = Case & { readonly byEtcd: boolean; readonly byUs: boolean };

const mustAccept = ({ isListedDifference, isRevokedPeer }: Case, byEtcd: boolean): boolean =>
  (byEtcd || isListedDifference) && !isRevokedPeer;

async function compare(programs: Programs, seeds: readonly number[]): Promise<Result[]> {
  const results: Result[] = [];
  for (let done = 0; done < seeds.length; done += BATCH) {
    const cases = seeds.slice(done, done + BATCH).map((seed) => caseOf(seed));
    const [theirs, own] = [await ask(etcd, cases), await ask(programs, cases)];
    expect([theirs.size, own.size]).toEqual([cases.length, cases.length]);
    // On a busy machine, a starting member's short probe of a peer can time out, which looks like a refusal. A real one repeats.
    const doubted = cases.filter(
      (each) => mustAccept(each, theirs.get(each) === true) && !own.get(each),
    );
    if (doubted.length > 0) {
      const again = await ask(programs, cases);
      for (const each of doubted) own.set(each, again.get(each) === true);
    }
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

const isWrong = (result: Result): boolean => result.byUs !== mustAccept(result, result.byEtcd);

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
  it('our verdicts are the same', { timeout: 180_000 + SEEDS.length * 500 }, async () => {
    const results = await compare(ours(), SEEDS);
    const counts = countsOf(results);
    const byRole = ROLES.map((role) => ({
      role,
      ...countsOf(results.filter((each) => each.role === role)),
    }));
    console.table([...byRole, { role: 'all', ...counts }]);
    expect(
      results.filter(isWrong).map(({ label, byUs }) => `we ${byUs ? 'accept' : 'refuse'} ${label}`),
    ).toEqual([]);
    expect(Math.min(counts.accepted, counts.refused)).toBeGreaterThan(FIXED_SEEDS / 3);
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
      const found = (
        await compare(
          planted,
          Array.from({ length: 40 }, (_, n) => n + 1),
        )
      ).filter((each) => isWrong(each) && each.byUs);
      expect(new Set(found.map(({ role }) => role))).toEqual(new Set(ROLES));
    },
  );
});

it('the page of differences lists each one that the comparison allows', () => {
  const page = readFileSync(join(ROOT, 'docs/differences.md'), 'utf8');
  expect(Object.keys(DIFFERENCES).filter((phrase) => !page.includes(phrase))).toEqual([]);
});
