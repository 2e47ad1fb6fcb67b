/**
 * Tests that clients see no difference between our daemon, an in-process test cluster and etcd 3.7.1. The same scripts
 * run against a fresh member of each. Every field of every response must be equal, except database sizes, Raft terms
 * and the differences that `expected-differences.ts` lists with their reasons.
 *
 * If etcd is not installed, the test cluster is compared with our daemon.
 */
import { DAEMON, etcdPath, need, needs } from '@kv/harness';
import { describe, expect, test } from 'vitest';
import { findDifferences } from './expected-differences.js';
import type { Script } from './script.js';
import { scripts } from './scripts/all.js';
import { membershipScripts } from './scripts/membership.js';
import { transcriptOfDaemon, transcriptOfTestCluster } from './transcript-of.js';

const reference = need.etcd() === undefined ? etcdPath() : DAEMON;
const known = new Map<Script, Promise<readonly string[]>>();

/**
 * Returns the reference server's transcript (its recorded responses) for a script, with which the other servers are
 * compared. It is recorded once per script.
 */
function expected(script: Script): Promise<readonly string[]> {
  const transcript = known.get(script) ?? transcriptOfDaemon(script, reference);
  known.set(script, transcript);
  return transcript;
}

async function compare(script: Script, actual: Promise<readonly string[]>): Promise<void> {
  const [theirs, ours] = await Promise.all([expected(script), actual]);
  expect(findDifferences(script.name, theirs, ours).slice(0, 10)).toEqual([]);
  expect(ours).toHaveLength(theirs.length);
}

const named = (list: readonly Script[]): (readonly [string, Script])[] =>
  list.map((script) => [script.name, script]);

// The scripts run concurrently, because each spends most of its time waiting for its server.
describe.concurrent('as etcd 3.7.1', { timeout: 240_000 }, () => {
  test.each(named([...scripts, ...membershipScripts]))(
    'our daemon: %s',
    needs(need.etcd()),
    async (_name, script) => {
      await compare(script, transcriptOfDaemon(script));
    },
  );

  test.each(named(scripts))('a test cluster: %s', async (_name, script) => {
    await compare(script, transcriptOfTestCluster(script, 'in process'));
    await compare(script, transcriptOfTestCluster(script, 'on a socket'));
  });
});
