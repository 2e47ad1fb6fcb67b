/** Deletes 99 % of a member's keys. The survivors were written evenly among the others, so they pin every part of its memory and files. */
import { setTimeout as delay } from 'node:timers/promises';
import { DAEMON, Member } from '@kv/harness';
import { kvService, PutRequest } from '@kv/proto';
import { anonymousBytes, measuredOptions, residentBytes, storeBytes } from '../measured-member.js';
import { figure } from '../report.js';
import { RpcClient } from '../rpc-client.js';
import { checkObjects, everyNth, loadObjects } from '../scale/load.js';
import { Objects } from '../scale/objects.js';
import { SteadyWriter } from '../scale/writer.js';
import { quantile } from '../statistics.js';
import { MIB, mib, type Goal } from './goal.js';

export interface DeletionOptions {
  readonly engine: string;
  readonly keys: number;
  readonly rate: number;
  readonly seconds: number;
  readonly kills?: number;
}

const [KEY_BYTES, VALUE_BYTES] = [32, 256];
const KEPT_EVERY = 100;
const DELETED_AT_ONCE = 10_000;
const [BEGAN, FINISHED] = ['shrinking the store', 'finished shrinking the store'];
/** The time for which the usual latency is measured, and for which a restarted member settles. */
const CALM_MS = 20_000;
const BEGIN_WAIT_SECONDS = 300;

const hasLogged = ({ processes }: Member, message: string): boolean =>
  processes.some(({ lines }) => lines.some(({ msg }) => msg === message));
const liveBytes = ({ versions, count }: Objects): number =>
  versions.reduce((sum, updates) => sum + updates, count) * (KEY_BYTES + VALUE_BYTES);
const fileBytesMax = (kept: Objects): number => 2 * liveBytes(kept) + 16 * MIB;

const keyIn = (prefix: string, n: number): string =>
  prefix + String(n).padStart(KEY_BYTES - prefix.length, '0');

/** Every `stride`-th key of the load. */
class SmallObjects extends Objects {
  readonly #stride: number;

  constructor(keys: number, stride: number) {
    super(Math.ceil(keys / stride));
    this.#stride = stride;
  }

  override keyOf(n: number): string {
    const number = n * this.#stride;
    return keyIn(number % KEPT_EVERY === 0 ? '/registry/kept/' : '/registry/gone/', number);
  }

  override bytesOf(): number {
    return VALUE_BYTES;
  }

  /** The values are incompressible, so that the files of all engines are as large as their data. */
  override fill(value: Buffer, n: number, version: number): Buffer {
    let state = Math.imul(n * this.#stride + 1, 0x9e3779b1) + version;
    for (let at = 0; at < value.length; at += 4) {
      state = Math.imul(state ^ (state >>> 15), 0x85ebca6b) ^ at;
      value.writeInt32LE(state, at);
    }
    return value;
  }
}

async function withClient(
  member: Member,
  use: (client: RpcClient) => Promise<void>,
): Promise<void> {
  const client = new RpcClient(member.clientUrl);
  await use(client).finally(() => {
    client.close();
  });
}

/** Updates the keys until `end`, checks all of them, and returns the p99 in milliseconds. A member that `end` has killed is started again. */
async function writeUntil(
  member: Member,
  kept: Objects,
  rate: number,
  end: () => Promise<unknown>,
): Promise<number> {
  const writer = new SteadyWriter(member.clientUrl, kept, rate, member.processes.length);
  try {
    await end();
    if (member.isRunning && writer.failure !== undefined)
      throw new Error('a write has failed', { cause: writer.failure });
  } finally {
    writer.close();
  }
  if (!member.isRunning) await member.start();
  // This write is applied after those that were in flight.
  await withClient(member, async (client) => {
    await client.unary(kvService.put, PutRequest.create({ key: Buffer.from('barrier') }));
    await checkObjects(client, kept, everyNth(kept.count, 1), writer.inFlight);
  });
  return quantile(writer.latenciesMs, 0.99);
}

export async function measureDeletion(
  options: DeletionOptions,
  say: (line: string) => void,
): Promise<Goal[]> {
  const { engine, keys, kills } = options;
  await using member = await Member.start(
    measuredOptions({ executable: DAEMON, flags: [`--storage-engine=${engine}`] }),
  );
  const sayState = (when: string): void => {
    say(
      `${when}: ${mib(anonymousBytes(member))} of anonymous memory, ${mib(storeBytes(member))} of files`,
    );
  };
  const [all, kept] = [new SmallObjects(keys, 1), new SmallObjects(keys, KEPT_EVERY)];
  await withClient(member, (client) => loadObjects(client, all));
  kept.modRevisions.set(all.modRevisions.filter((_, n) => n % KEPT_EVERY === 0));
  sayState(`${figure(keys)} keys on ${engine}`);
  for (const first of everyNth(keys, DELETED_AT_ONCE)) {
    const [key, rangeEnd] = [first, first + DELETED_AT_ONCE].map((n) =>
      Buffer.from(keyIn('/registry/gone/', n)),
    );
    await member.client.call('KV/DeleteRange', { key, rangeEnd }, 60_000);
  }
  await member.client.compact();
  await member.process.line('finished scheduled compaction');
  sayState('compacted');
  return kills === undefined
    ? await observe(member, kept, options, sayState)
    : [await kill(member, kept, options.rate, kills)];
}

async function kill(member: Member, kept: Objects, rate: number, kills: number): Promise<Goal> {
  const hasFinished = (): boolean => hasLogged(member, FINISHED);
  let hits = 0;
  while (hits < kills && !hasFinished()) {
    await writeUntil(member, kept, rate, async () => {
      await member.process.line(BEGAN);
      await delay(300 + ((hits * 377) % 1000));
      await member.kill();
    });
    if (!hasFinished()) hits++;
  }
  return {
    text: `${hits} of ${kills} kills came during the shrinking, and none lost a write`,
    isMet: hits === kills,
  };
}

async function observe(
  member: Member,
  kept: Objects,
  { rate, seconds }: DeletionOptions,
  sayState: (when: string) => void,
): Promise<Goal[]> {
  const compactedMs = performance.now();
  const elapsed = (): number => (performance.now() - compactedMs) / 1000;
  let beganSeconds = NaN;
  const during = await writeUntil(member, kept, rate, async () => {
    // RocksDB may return the space by its own compactions, and then the member has nothing to shrink.
    const isSmall = (): boolean => storeBytes(member) <= fileBytesMax(kept);
    while (!hasLogged(member, BEGAN) && !isSmall() && elapsed() < BEGIN_WAIT_SECONDS)
      await delay(100);
    beganSeconds = elapsed();
    if (!hasLogged(member, BEGAN)) await delay(CALM_MS);
    if (hasLogged(member, BEGAN)) await member.process.line(FINISHED);
    sayState(`shrunk after ${figure(elapsed())} s`);
  });
  const usual = await writeUntil(member, kept, rate, () => delay(CALM_MS));
  await delay(Math.max(0, seconds - elapsed()) * 1000);
  const when = `after ${Math.round(elapsed())} s`;
  const [anonymous, resident, files] = [
    anonymousBytes(member),
    residentBytes(member),
    storeBytes(member),
  ];
  await member.stop();
  await member.start();
  await withClient(member, (client) => checkObjects(client, kept, everyNth(kept.count, 1)));
  await delay(CALM_MS);
  const memory = (kind: string, bytes: number, restarted: number): Goal => ({
    text: `${kind} memory ${when}: ${mib(bytes)}, ${(bytes / restarted).toFixed(2)} times the ${mib(restarted)} after a restart (at most 1.3)`,
    isMet: bytes <= 1.3 * restarted,
  });
  return [
    memory('anonymous', anonymous, anonymousBytes(member)),
    memory('resident', resident, residentBytes(member)),
    {
      text: `files ${when}: ${mib(files)} for ${mib(liveBytes(kept))} of keys and values (at most twice plus 16 MiB)`,
      isMet: files <= fileBytesMax(kept),
    },
    {
      text: `shrinking had begun ${beganSeconds.toFixed(1)} s after the compaction (at most 10)`,
      isMet: beganSeconds <= 10,
    },
    {
      text: `p99 of writes: ${figure(during)} ms meanwhile, ${figure(usual)} ms afterwards (at most twice)`,
      isMet: during <= 2 * usual,
    },
  ];
}
