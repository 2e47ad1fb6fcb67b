// Goal: after a crash at any write, the log opens to exactly what had been promised, or a little more, never to less
// and never to anything else. Method: random histories on a simulated disk, power loss at every operation in turn,
// each way of losing un-synced writes, compared with a naive model.
// Promise: durable
import { newSeeds } from '@kv/harness/campaign';
import { describe, expect, it } from 'vitest';
import { describeRecovered, Driver, History } from '../test/model.js';
import { create, DIRECTORY, entry, makeDisk, METADATA, open, state } from '../test/support.js';
import { PowerLoss, type CrashPolicy, type FaultyDisk } from './testing/index.js';
import { seededRandom } from './testing/random.js';
import { WalError } from './errors.js';
import { StableLog } from './log-storage.js';
import type { Recovered } from './options.js';
import { readLog } from './read-log.js';

const POLICIES: readonly CrashPolicy[] = ['none', 'all', 'sectors', 'prefix'];
const STEPS = 14;
const SEEDS = newSeeds(2, 6);

/** Runs one history until its end or the crash. `created` tells whether the log was ever promised. */
async function run(
  disk: FaultyDisk,
  seed: number,
): Promise<{ history: History; created: boolean }> {
  const history = new History();
  let created = false;
  try {
    const wal = await create(disk);
    created = true;
    const driver = new Driver(seededRandom(seed), history);
    for (let i = 0; i < STEPS; i++) await driver.step(wal);
    await wal.close();
  } catch (error) {
    if (!isPowerLoss(error)) throw error;
  }
  return { history, created };
}

function isPowerLoss(error: unknown): boolean {
  for (let cause = error; cause instanceof Error; cause = cause.cause) {
    if (cause instanceof PowerLoss) return true;
  }
  return false;
}

/** An abridged recovery differs from the whole one only in the data of committed entries that are not needed. */
function verifyAbridged(disk: FaultyDisk, history: History, whole: Recovered): void {
  const isNeeded = ({ index }: { readonly index: number }): boolean => index % 3 === 0;
  const appliedIndex = whole.snapshot.index + Math.ceil(whole.entries.length * 0.75);
  const abridge = { appliedIndex, bytesMax: 0, isNeeded };
  const found = readLog(DIRECTORY, { snapshots: history.files, fileSystem: disk, abridge });
  const { index } = found.abridged ?? found.snapshot;
  const indexMax = Math.min(appliedIndex, whole.hardState?.commit ?? 0);
  expect(index).toBeLessThanOrEqual(indexMax);
  expect(found.entries).toEqual(
    whole.entries.map((one) =>
      one.index > indexMax || isNeeded(one) ? one : { ...one, data: new Uint8Array(0) },
    ),
  );
  expect(StableLog.fromRecovered(found).firstIndex()).toBe(index + 1);
}

async function verify(
  disk: FaultyDisk,
  history: History,
  created: boolean,
  context: string,
): Promise<void> {
  let opened;
  try {
    opened = await open(disk, { snapshots: history.files });
  } catch (error) {
    if (!created && error instanceof WalError && error.code === 'not-found') return;
    throw new Error(`${context}: does not open`, { cause: error });
  }
  const { wal, recovered } = opened;
  const found = describeRecovered(recovered);
  const allowed: string[] = [];
  for (let count = history.promised; count <= history.atoms.length; count++)
    allowed.push(history.expected(count));
  if (!allowed.includes(found)) {
    throw new Error(
      `${context}: found\n${found}\nallowed ${history.promised}..${history.atoms.length}\n${allowed.join('\n')}`,
    );
  }
  expect(recovered.metadata).toEqual(METADATA);
  verifyAbridged(disk, history, recovered);
  // The log that came back works: it takes more, and a second crash does not take away what was found.
  // As in Raft, a new leader's entry follows what is committed, and replaces what is not.
  const commit = recovered.hardState?.commit ?? 0;
  const next = entry(commit + 1, 1000, 'after the crash');
  wal.append({ entries: [next], hardState: state(1000, commit) });
  await wal.sync();
  disk.reboot('none');
  const again = await open(disk, { snapshots: history.files });
  const kept = recovered.entries.filter((one) => one.index <= commit);
  expect(again.recovered.entries, context).toEqual([...kept, next]);
  expect(again.recovered.repair, context).toBeUndefined();
}

describe('power loss at every operation', () => {
  for (const seed of SEEDS) {
    it(`seed ${seed}`, async () => {
      const whole = makeDisk(seed);
      await run(whole, seed);
      for (let operation = 0; operation <= whole.operations; operation++) {
        for (const policy of POLICIES) {
          const disk = makeDisk(seed * 1000 + operation);
          disk.crashAt(operation);
          const { history, created } = await run(disk, seed);
          disk.reboot(policy);
          await verify(
            disk,
            history,
            created,
            `seed ${seed}, operation ${operation} of ${whole.operations}, ${policy}`,
          );
        }
      }
    });
  }
});
