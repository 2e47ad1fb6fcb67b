/**
 * Goal: a feature that a released version lacks stays off until the last member of that version is upgraded, and then
 * turns on by itself. After that, the released version cannot join and does not damage the data directory. Method: real
 * processes of both versions in one cluster.
 * Promise: upgradable
 */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import {
  Cluster,
  DAEMON,
  need,
  needs,
  releasePath,
  temporaryDirectory,
  type Member,
} from '@kv/harness';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';

/** Release 0.1.0, which lacks the feature `revision-times` (looking up the revision for a given time). */
const RELEASE = '64f8a8c';
const released = releasePath('etcd', RELEASE);
const FEATURE = '--revision-times=100ms';
const WAIT = { timeout: 120_000, interval: 100 };

let cluster: Cluster;
const empty = temporaryDirectory();
beforeEach(async () => {
  cluster = await Cluster.start({ members: [{}, {}, { program: released }] });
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

/**
 * The offsets of the change counters in an SQLite header. The released version sets a pragma before it checks the data
 * format, which increments these counters but changes nothing else.
 */
const CHANGE_COUNTS = [24, 92];

/** Returns a hash of the contents of every file below a directory. */
function filesOf(directory: string): ReadonlyMap<string, string> {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  const files = names.filter((name) => statSync(join(directory, name)).isFile()).sort();
  return new Map(
    files.map((name) => {
      const content = readFileSync(join(directory, name));
      if (name.endsWith('db')) for (const at of CHANGE_COUNTS) content.writeUInt32BE(0, at);
      return [name, createHash('sha256').update(content).digest('hex')];
    }),
  );
}

describe('beside a member of the released version', needs(need.release(RELEASE)), () => {
  test('a feature waits, turns on when that member is replaced, and keeps the released version out', async () => {
    const [a, b, c] = cluster.three;
    for (const member of [a, b]) await replace(member, DAEMON, FEATURE);
    const waits = await vi.waitFor(async () => {
      // A leader of the released version would not log that the feature is waiting for members to be upgraded, so move
      // leadership away from it.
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

    // The released version must refuse a data directory that uses the feature, and leave it unchanged.
    await c.stop();
    const files = filesOf(c.dataDir);
    c.program = released;
    c.launch();
    expect((await c.process.exit).code).not.toBe(0);
    expect(c.process.stderr).toContain('written by a newer release');
    expect(filesOf(c.dataDir)).toEqual(files);

    // With an empty data directory, the released version is rejected by its peers, and both sides log which release to
    // run.
    c.launch(`--data-dir=${empty.path}`, '--initial-cluster-state=existing');
    const refusal = await c.process.line('a peer refused a stream');
    expect(refusal['error']).toBe(
      'the cluster uses revision-times, which the release of this member does not know: start release 0.2.0 or newer',
    );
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
