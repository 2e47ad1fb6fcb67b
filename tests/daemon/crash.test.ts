/**
 * Goal: acknowledged writes survive kill -9.
 * Promise: durable
 */
import { join } from 'node:path';
import { DaemonProcess, memberArgs, temporaryDirectory, TestClient } from '@kv/harness';
import { scaled } from '@kv/harness/campaign';
import { expect, it } from 'vitest';

const rounds = scaled(2, 5);
const WRITERS = 20;
/** The values are large enough that the store soon hands its writes to a worker thread. */
const VALUE_BYTES = 20_000;
/** The quota is large enough for a hundred rounds. */
const QUOTA = '--quota-backend-bytes=8000000000';
/** The revisions that were each returned for two different acknowledged writes. The list must stay empty. */
const repeated: bigint[] = [];

/**
 * Writes until the connection breaks. Records the last acknowledged value of each writer's key in `acknowledged`, and
 * the revision of every acknowledged write in `revisions`.
 */
async function writeUntilDead(
  address: string,
  acknowledged: Map<string, number>,
  revisions: Set<bigint>,
): Promise<void> {
  const kv = new TestClient(address);
  const writer = async (key: string): Promise<void> => {
    for (let next = (acknowledged.get(key) ?? 0) + 1; ; next += 1) {
      const revision = await kv.put(key, next.toString().padEnd(VALUE_BYTES));
      acknowledged.set(key, next);
      if (revisions.has(revision)) repeated.push(revision);
      revisions.add(revision);
    }
  };
  const keys = Array.from({ length: WRITERS }, (_, index) => `writer-${index.toString()}`);
  await Promise.allSettled(keys.map(writer));
  kv.close();
}

it(
  `CP-kill: ${rounds.toString()} times kill -9 under load: nothing acknowledged is lost, nothing comes twice`,
  { timeout: 60_000 + rounds * 10_000 },
  async () => {
    const directory = temporaryDirectory();
    const dataDir = join(directory.path, 'data');
    const acknowledged = new Map<string, number>();
    const revisions = new Set<bigint>();
    let daemon: DaemonProcess | undefined;
    try {
      for (let round = 0; round < rounds; round += 1) {
        daemon = new DaemonProcess({ args: [...memberArgs(dataDir), QUOTA], warmsUp: true });
        const address = await daemon.ready();
        const kv = new TestClient(address);
        for (const [key, last] of acknowledged) {
          const stored = Number(await kv.get(key));
          // Each writer may have had one write in flight that was applied but not acknowledged.
          expect([last, last + 1], key).toContain(stored);
          acknowledged.set(key, stored);
        }
        kv.close();
        const written = writeUntilDead(address, acknowledged, revisions);
        // Vary the point of the kill, by waiting for a different number of acknowledgements in each round.
        const target = total(acknowledged) + 50 + round * 37;
        while (total(acknowledged) < target) await new Promise((resolve) => setImmediate(resolve));
        daemon.kill('SIGKILL');
        await daemon.exit;
        await written;
      }
      expect(repeated).toEqual([]);
      expect(total(acknowledged)).toBeGreaterThan(rounds * 50);
    } finally {
      await daemon?.end();
      directory.remove();
    }
  },
);

function total(counts: ReadonlyMap<string, number>): number {
  let sum = 0;
  for (const count of counts.values()) sum += count;
  return sum;
}
