/** `pnpm --filter @kv/bench scale`: one member with millions of Kubernetes objects. The data are deleted afterwards. */
import { statfsSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { BIN } from '@kv/harness';
import { residentPeakBytes, storeBytes } from '../measured-member.js';
import { findReference } from '../reference.js';
import { figure } from '../report.js';
import { Side } from '../side.js';
import { loadObjects } from './load.js';
import { Objects } from './objects.js';
import { joinMember, killRepeatedly, restart, timed, writeThroughMaintenance } from './steps.js';

const USAGE = `Loads one member with objects of 3 kB on average, and measures it in the given steps.

  --objects 1000000                    how many
  --steps maintenance,restart,join     in order; also "kills". A join or the kills must come last.
  --rate 5000                          writes per second during the maintenance
  --seconds 30                         of writes before the compaction
  --kills 100
  --etcd                               measures etcd instead
  --port 42400                         the first of four
`;

const MEBIBYTE = 1024 * 1024;
const OBJECT_BYTES = 3000;
const SPARE_DISK_BYTES = 10e9;

class UsageError extends Error {}

const OPTIONS = {
  objects: { type: 'string', default: '1000000' },
  steps: { type: 'string', default: 'maintenance,restart,join' },
  rate: { type: 'string', default: '5000' },
  seconds: { type: 'string', default: '30' },
  kills: { type: 'string', default: '100' },
  etcd: { type: 'boolean', default: false },
  port: { type: 'string', default: '42400' },
  help: { type: 'boolean', default: false },
} as const;

function readArguments(): ReturnType<typeof parseArgs<{ options: typeof OPTIONS }>>['values'] {
  try {
    return parseArgs({ options: OPTIONS }).values;
  } catch (error) {
    console.error(error instanceof Error ? error.message : error);
    return process.exit(2);
  }
}

const values = readArguments();
const say = (line: string): void => void process.stdout.write(`${line}\n`);

function numberOf(name: 'objects' | 'rate' | 'seconds' | 'kills' | 'port'): number {
  const value = Number(values[name]);
  if (Number.isSafeInteger(value) && value > 0) return value;
  throw new UsageError(`--${name} is ${values[name]}, not a positive whole number`);
}

function checkDisk(objects: number, members: number): void {
  const { bavail, bsize } = statfsSync(tmpdir());
  // etcd's pages are partly empty, and our values are compressed.
  const bytes = members * objects * OBJECT_BYTES * (values.etcd ? 1.6 : 0.45) + SPARE_DISK_BYTES;
  if (bavail * bsize < bytes)
    throw new UsageError(`${tmpdir()} needs ${figure(bytes / 1e9)} GB of free space`);
}

async function main(): Promise<void> {
  const objects = new Objects(numberOf('objects'));
  const names = values.steps.split(',');
  checkDisk(objects.count, names.includes('join') ? 2 : 1);
  const options = {
    name: values.etcd ? 'etcd' : 'ours',
    executable: values.etcd ? (await findReference(say)).etcd : join(BIN, 'etcd'),
    members: 1,
    firstPort: numberOf('port'),
    flags: ['--quota-backend-bytes=107374182400', ...(values.etcd ? [] : ['--compression'])],
  };
  await using side = new Side(options);
  const scale = { side, options, objects, perSecond: numberOf('rate'), say };
  const known: Readonly<Record<string, () => Promise<void>>> = {
    maintenance: () => writeThroughMaintenance(scale, numberOf('seconds')),
    restart: () => restart(scale),
    kills: () => killRepeatedly(scale, numberOf('kills')),
    join: () => joinMember(scale),
  };
  const steps = names.map((name, n) => {
    const step = known[name];
    if (step === undefined) throw new UsageError(`--steps: ${name} is not a step`);
    const changesCluster = name === 'join' || name === 'kills';
    if (changesCluster && n < names.length - 1)
      throw new UsageError(`--steps: ${name} must come last`);
    return step;
  });
  const sizes = (): void => {
    const [store, peak] = [storeBytes(side.leader), residentPeakBytes(side.leader)];
    say(
      `  the store has ${figure(store / MEBIBYTE)} MiB; resident memory peaked at ${figure(peak / MEBIBYTE)} MiB`,
    );
  };
  await side.start();
  say(
    `${side.name}: loaded ${figure(objects.count)} objects in ${await timed(() => loadObjects(side.client, objects))}`,
  );
  sizes();
  for (const step of steps) {
    await step();
    sizes();
  }
}

if (values.help) say(USAGE);
else {
  await main().catch((error: unknown) => {
    console.error(error instanceof UsageError ? error.message : error);
    process.exitCode = error instanceof UsageError ? 2 : 1;
  });
}
