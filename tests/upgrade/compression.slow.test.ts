/**
 * Goal: `--compression` waits for the last member that runs etcd, then shrinks the stores without changing their hashes, and its
 * stores travel as snapshots. Method: a rolling takeover of real processes.
 * Promise: upgradable
 */
import { Cluster, DAEMON, etcdPath, need, needs, type Member } from '@kv/harness';
import { expect, it, vi } from 'vitest';
import { fallBehind } from '../replication/fall-behind.js';

const FLAGS = ['--compression'];
const WAIT = { timeout: 120_000, interval: 100 };
const VALUE = 'some text, '.repeat(10_000);
const PUTS = 20;

async function sizeOf({ clientUrl }: Member): Promise<number> {
  // This commits the latest writes, which count with their plain size until then.
  await fetch(`${clientUrl}/v3/maintenance/defragment`, { method: 'POST', body: '{}' });
  const response = await fetch(`${clientUrl}/v3/maintenance/status`, {
    method: 'POST',
    body: '{}',
  });
  return Number(((await response.json()) as { dbSizeInUse: string }).dbSizeInUse);
}

/** Returns the growth of the member's store as a part of the bytes that were written. */
async function growthOf(member: Member, prefix: string): Promise<number> {
  const before = await sizeOf(member);
  for (let n = 0; n < PUTS; n++)
    await vi.waitFor(() => member.client.put(`${prefix}${n}`, VALUE), WAIT);
  return ((await sizeOf(member)) - before) / (PUTS * VALUE.length);
}

it(
  'compresses once all members are taken over',
  { ...needs(need.etcd()), timeout: 600_000 },
  async () => {
    const catchUp = ['--snapshot-count=200', '--snapshot-catchup-entries=100'];
    await using cluster = await Cluster.start({
      args: catchUp,
      members: [{ args: FLAGS }, { args: FLAGS }, { program: etcdPath() }],
    });
    const [a, , c] = cluster.three;
    await cluster.lead(a);
    await vi.waitUntil(
      () => a.process.lines.some(({ msg }) => msg.startsWith('a feature waits for members')),
      WAIT,
    );
    expect(await growthOf(a, 'plain')).toBeGreaterThan(0.9);

    await c.kill();
    c.program = DAEMON;
    c.launch(...FLAGS);
    // Writes during a slow start would make it need a snapshot now. The leader would then keep its log, and send none below.
    await c.ready();
    await vi.waitFor(async () => {
      expect(await growthOf(a, 'compressed')).toBeLessThan(0.1);
    }, WAIT);
    await cluster.expectAgreement();

    await fallBehind(cluster, c, a, VALUE.slice(0, 1000));
    await c.process.line('received and saved database snapshot');
    await cluster.expectAgreement();
    expect([await c.client.get('plain0'), await c.client.get('compressed0')]).toEqual([
      VALUE,
      VALUE,
    ]);
  },
);
