/**
 * Goal: a feature that etcd lacks stays off until the last member that runs etcd is taken over, and then turns on by itself.
 * After that, etcd cannot join. Method: real processes of both programs in one cluster.
 * Promise: upgradable
 */
import {
  Cluster,
  DAEMON,
  etcdPath,
  need,
  needs,
  temporaryDirectory,
  type Member,
} from '@kv/harness';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';

const FEATURE = '--revision-times=100ms';
const WAIT = { timeout: 120_000, interval: 100 };

let cluster: Cluster;
const empty = temporaryDirectory();
beforeEach(async () => {
  cluster = await Cluster.start({ members: [{}, {}, { program: etcdPath() }] });
}, 120_000);
afterEach(async () => {
  await cluster.close();
  empty.remove();
});

/** Shuts a member down gracefully, and starts this program on its data directory. */
async function replace(
  member: Member,
  program: string,
  ...flags: readonly string[]
): Promise<void> {
  await member.stop();
  member.program = program;
  await member.start(...flags);
}

/** Writes a key, retrying in case the leader has just been lost, and returns the revision. */
const write = ({ client }: Member, key: string): Promise<bigint> =>
  vi.waitFor(() => client.put(key, 'v'), WAIT);

/** Asks a member which revision the store had at a given time. */
async function askRevision(
  { clientUrl }: Member,
  time: string,
): Promise<readonly [number, string]> {
  const answer = await fetch(`${clientUrl}/kv/revision?time=${time}`);
  return [answer.status, await answer.text()];
}

describe('beside a member that runs etcd', needs(need.etcd()), () => {
  test('a feature waits, turns on when that member is replaced, and keeps etcd out', async () => {
    const [a, b, c] = cluster.three;
    for (const member of [a, b]) await replace(member, DAEMON, FEATURE);
    const waits = await vi.waitFor(async () => {
      // Only our leader logs that the feature waits.
      if ((await cluster.leader()) === c) await c.client.moveLeader(await a.client.memberId());
      const lines = [a, b].flatMap(({ process }) => process.lines);
      const found = lines.find(({ msg }) => msg.startsWith('a feature waits for members'));
      if (found === undefined) throw new Error('the feature does not wait');
      return found['waits-for'];
    }, WAIT);
    expect(waits).toEqual([`c (${(await c.client.memberId()).toString(16)})`]);
    await vi.waitFor(async () => {
      const [status, text] = await askRevision(a, new Date().toISOString());
      expect([status, text]).toEqual([501, expect.stringContaining('are not recorded yet')]);
    }, WAIT);
    await write(c, 'before');
    await cluster.expectAgreement();

    await replace(c, DAEMON, FEATURE);
    for (const { process } of cluster.members) {
      await process.line('raised the data format of the store');
    }
    const revision = (await write(c, 'after')).toString();
    for (const member of cluster.members) {
      await vi.waitFor(async () => {
        const time = new Date().toISOString();
        expect(await askRevision(member, time)).toEqual([
          200,
          `${JSON.stringify({ revision, time })}\n`,
        ]);
      }, WAIT);
    }

    // With an empty data directory, etcd is rejected by its peers.
    await c.stop();
    c.program = etcdPath();
    // It listens elsewhere, because a heartbeat that arrived before it had dialled would make it panic about its empty log.
    const elsewhere = '--listen-peer-urls=http://127.0.0.1:0';
    c.launch(`--data-dir=${empty.path}`, '--initial-cluster-state=existing', elsewhere);
    for (const { process } of [a, b]) {
      const told = await process.line(
        'refused a member whose release does not know what the cluster uses',
      );
      expect(told['hint']).toBe('start it with release 0.2.0 or newer');
    }
    await write(a, 'meanwhile');
    await c.process.end();

    c.program = DAEMON;
    await c.start(FEATURE);
    await cluster.expectAgreement();
  }, 600_000);
});
