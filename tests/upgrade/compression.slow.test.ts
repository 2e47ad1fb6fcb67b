/**
 * Goal: `--compression` waits for the last member of release 0.2.0, then shrinks the stores without changing their hashes, and its
 * stores travel as snapshots. Method: a rolling upgrade of real processes.
 * Promise: upgradable
 */
import { expect, it, vi } from 'vitest';
import { Cluster, type ClusterMember } from '../old/cluster-process.js';
import { releasedDaemon } from '../old/released-version.js';

const released = await releasedDaemon('9daeec9');
const FLAGS = ['--compression'];
const WAIT = { timeout: 120_000, interval: 100 };
const VALUE = 'some text, '.repeat(10_000);
const PUTS = 20;

async function sizeOf({ clientUrl }: ClusterMember): Promise<number> {
  const response = await fetch(`${clientUrl}/v3/maintenance/status`, {
    method: 'POST',
    body: '{}',
  });
  return Number(((await response.json()) as { dbSizeInUse: string }).dbSizeInUse);
}

/** Returns the growth of the member's store as a part of the bytes that were written. */
async function growthOf(member: ClusterMember, prefix: string): Promise<number> {
  const before = await sizeOf(member);
  for (let n = 0; n < PUTS; n++)
    await vi.waitFor(() => member.client.put(`${prefix}${n}`, VALUE), WAIT);
  return ((await sizeOf(member)) - before) / (PUTS * VALUE.length);
}

it.skipIf(released === undefined)(
  'compresses once all members are upgraded',
  { timeout: 600_000 },
  async () => {
    const catchUp = ['--snapshot-count=200', '--snapshot-catchup-entries=100'];
    const cluster = await Cluster.open([undefined, undefined, released], catchUp, [FLAGS, FLAGS]);
    try {
      const [a, , c] = cluster.members;
      if (a === undefined || c === undefined) throw new Error('there are three');
      await cluster.lead(a);
      await vi.waitUntil(
        () => a.process.lines.some(({ msg }) => msg.startsWith('a feature waits for members')),
        WAIT,
      );
      expect(await growthOf(a, 'plain')).toBeGreaterThan(0.9);

      await c.kill();
      c.program = undefined;
      c.start(...FLAGS);
      // Writes during a slow start would make it need a snapshot now. The leader would then keep its log, and send none below.
      await c.process.line('ready to serve client requests');
      await vi.waitFor(async () => {
        expect(await growthOf(a, 'compressed')).toBeLessThan(0.1);
      }, WAIT);
      await cluster.expectAgreement();

      await cluster.miss(c, a, VALUE.slice(0, 1000));
      await c.process.line('received and saved database snapshot');
      await cluster.expectAgreement();
      expect([await c.client.get('plain0'), await c.client.get('compressed0')]).toEqual([
        VALUE,
        VALUE,
      ]);
    } finally {
      await cluster.close();
    }
  },
);
