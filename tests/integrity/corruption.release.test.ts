/**
 * Goal: a member whose data differs from that of its peers is detected. With the initial corruption check, it never
 * takes part in the cluster. If it is already running, the cluster raises an alarm that names it and rejects writes.
 * Method: stop one real daemon and alter its store.
 * Promise: detected
 */
import { createServer, type Server } from 'node:net';
import { Cluster, type LogLine, type Member } from '@kv/harness';
import { afterEach, expect, it, vi } from 'vitest';
import { alterValue } from './altered-store.js';

const COMPARE_AT_START = '--feature-gates=InitialCorruptCheck=true';
const COMPARE_OFTEN = '--corrupt-check-time=500ms';
const CORRUPT = 2;

let cluster: Cluster | undefined;
afterEach(async () => {
  await cluster?.close();
  cluster = undefined;
  silent?.close();
  silent = undefined;
});

/** A server that accepts connections and never responds, so that each request to it waits for its full timeout. */
let silent: Server | undefined;
async function listenSilently(url: string): Promise<void> {
  const { hostname, port } = new URL(url);
  const server = createServer((socket) => socket.on('error', () => undefined).unref());
  silent = server;
  await new Promise<void>((resolve) => server.listen(Number(port), hostname, resolve));
}

/** Starts a cluster, then stops one follower so that the test can alter its store. */
async function openWithAltered(): Promise<{
  readonly leader: Member;
  readonly altered: Member;
  readonly other: Member;
}> {
  cluster = await Cluster.start();
  const leader = await cluster.leader();
  const [altered, other] = cluster.members.filter((member) => member !== leader);
  if (altered === undefined || other === undefined) throw new Error('there are three');
  await leader.client.put('k', 'right');
  await cluster.expectAgreement();
  await altered.stop();
  return { leader, altered, other };
}

/** Starts a member with the initial corruption check, expects it to exit, and returns its final log line. */
async function refusal(member: Member): Promise<LogLine> {
  member.launch(COMPARE_AT_START);
  expect(await member.process.exit).toEqual({ code: 1, signal: null });
  return member.process.line('discovery failed');
}

it(
  'a member with another value does not start where it compares, and is named by the others where it runs',
  { timeout: 120_000 },
  async () => {
    const { leader, altered } = await openWithAltered();
    const id = (await leader.client.members()).find(({ name }) => name === altered.name)?.ID;
    alterValue(altered.dataDir, 'right', 'wrong', 'kept');
    const damaged = await refusal(altered);
    expect(damaged['error']).toContain('the checksum of the value does not match');
    expect(damaged['hint']).toContain('restore a backup or rebuild this member');

    alterValue(altered.dataDir, 'wrong', 'false', 'renewed');
    const different = await refusal(altered);
    expect(different['error']).toBe(
      `${(id ?? 0n).toString(16)} found data inconsistency with peers`,
    );
    expect(different['hint']).toContain('keep a copy of the data directory');
    await leader.client.put('k2', 'nobody has complained');

    // The leader runs the periodic check and blames members that differ from it, so the altered member must not be the
    // leader.
    const members = cluster?.members ?? [];
    const others = members.filter((member) => member !== altered);
    await Promise.all(others.map((member) => member.stop()));
    await Promise.all(others.map((member) => member.start(COMPARE_OFTEN)));
    altered.launch(COMPARE_OFTEN);
    const alarms = await vi.waitFor(
      async () => {
        const found = await leader.client.alarms();
        expect(found).not.toEqual([]);
        return found;
      },
      { timeout: 60_000, interval: 100 },
    );
    expect(alarms).toEqual([{ memberID: id, alarm: CORRUPT }]);
    await altered.ready();
    for (const { client } of members) {
      const corrupt = { code: 15, details: 'etcdserver: corrupt cluster' };
      await expect(client.put('k', 'x')).rejects.toMatchObject(corrupt);
      expect(await client.get('k2')).toBe('nobody has complained');
    }
  },
);

it(
  'a member with another value takes no part while it compares: it gives nobody its vote',
  { timeout: 120_000 },
  async () => {
    const { leader, altered, other } = await openWithAltered();
    alterValue(altered.dataDir, 'right', 'false', 'renewed');
    const peerUrl = (await leader.client.members()).find(({ name }) => name === leader.name)
      ?.peerURLs[0];
    await leader.kill();
    // With the leader dead, the healthy follower needs the altered member's vote to win an election. A silent listener
    // at the leader's address makes the altered member's initial corruption check last seven seconds.
    await listenSilently(peerUrl ?? '');
    const campaignsBefore = other.process.lines.filter(({ msg }) =>
      msg.includes('became pre-candidate'),
    ).length;
    await refusal(altered);
    const campaigns = other.process.lines.filter(({ msg }) => msg.includes('became pre-candidate'));
    expect(campaigns.length).toBeGreaterThan(campaignsBefore);
    await altered.process.line('failed hash kv request');
    const asked = other.process.lines.filter(({ msg }) => msg === 'follows a leader');
    expect(asked).toHaveLength(1);
    expect(await other.client.leads()).toBe(false);
    const connected = altered.process.lines.filter(({ msg }) => msg.startsWith('established'));
    expect(connected).toEqual([]);
    // Without the initial corruption check, the altered member does vote. This shows that the check alone kept it out.
    await altered.start();
  },
);
