/**
 * Goal: a member refuses to start beside release 0.7.0 and changes nothing, but a running member does not evict that release.
 * Method: real processes of both.
 * Promise: upgradable
 */
import { hash } from 'node:crypto';
import { globSync, readFileSync, statSync } from 'node:fs';
import {
  Cluster,
  DAEMON,
  need,
  needs,
  releasePath,
  TOO_OLD_RELEASE,
  type Member,
} from '@kv/harness';
import { describe, expect, it } from 'vitest';

const REFUSAL = 'first upgrade every member to release 0.8.0';
const tooOld = (): string => releasePath('etcd', TOO_OLD_RELEASE);

const filesOf = ({ dataDir }: Member): string[] =>
  globSync(`${dataDir}/**`)
    .filter((path) => statSync(path).isFile())
    .map((path) => `${path} ${hash('sha256', readFileSync(path))}`)
    .sort();

async function restartAs(member: Member, program: string): Promise<void> {
  await member.stop();
  member.program = program;
  await member.start();
}

describe(
  'beside release 0.7.0',
  { ...needs(need.release(TOO_OLD_RELEASE), need.release()), timeout: 300_000 },
  () => {
    it('an upgrade is refused, and succeeds through the previous release', async () => {
      await using cluster = await Cluster.start({ program: tooOld() });
      const [a, b, c] = cluster.three;
      await a.client.put('k', 'v');
      await a.stop();
      const files = filesOf(a);
      a.program = DAEMON;
      expect(await a.launch().refusal()).toContain(REFUSAL);
      expect(filesOf(a)).toEqual(files);
      // With these flags, only the store names the peers.
      expect(await a.launch(`--initial-cluster=a=${a.peerUrl}`).refusal()).toContain(REFUSAL);

      a.program = tooOld();
      await a.start();
      for (const member of [a, b, c]) await restartAs(member, releasePath());
      for (const member of [a, b]) await restartAs(member, DAEMON);
      await restartAs(c, tooOld());
      await c.client.put('not', 'evicted');
      await cluster.expectAgreement();
      expect(await a.client.get('k')).toBe('v');
    });

    it('a join is refused before it adds a learner', async () => {
      await using cluster = await Cluster.start({ members: [{ program: tooOld() }] });
      const [a, joiner] = [cluster.member(0), await cluster.prepare()];
      expect(await joiner.launch(`--join=${a.clientUrl}`).refusal()).toContain(REFUSAL);
      expect((await a.kvctl('member', 'list')).trim().split('\n')).toHaveLength(1);
    });
  },
);
