/**
 * Measures what a long history costs a follower. The fill is not timed, so it can run on a busy machine, and the restarts can be timed
 * later. The follower receives each revision through its watch, as always. Its store does not depend on what the source runs, so the fill
 * uses the cheapest source: this store without syncs, and without the watchers of an apiserver.
 */
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Apiserver } from '../kubernetes/apiserver.js';
import { IN_FLIGHT_MAX, WriteMix } from '../kubernetes/write-mix.js';
import { residentBytes, startMeasured, storeBytes } from '../measured-member.js';
import { median } from '../statistics.js';
import { MIB, Pair, type Figure, type Plan } from './pair.js';

const MILLION = 1_000_000;
/** The source is compacted after this many writes. */
const BURST = 100_000;
/** The follower's data directory before and after the fill, and the file that shows that the fill is complete. */
const [BEFORE, AFTER, RECORD] = ['before', 'after', 'fill.json'];

interface FillRecord {
  readonly revision: number;
  /** Whether the follower was last ended by SIGKILL, while it was busy. */
  readonly isKilled: boolean;
}

const saveRecord = ({ filled }: Plan, record: FillRecord): void => {
  writeFileSync(join(filled, RECORD), JSON.stringify(record));
};

/** One apiserver that writes as fast as it can. The hashes check the follower, so no ledger is kept. */
class Writer {
  readonly mix: WriteMix;
  bytes = 0;
  readonly #apiserver: Apiserver;
  readonly #failed: Promise<never>;
  #compactions = 0;

  constructor(url: string, pods: number) {
    const ledger = { latest: 0, acknowledge: () => undefined, grant: () => undefined };
    let onFailure: (error: unknown) => void = () => undefined;
    this.#failed = new Promise((_, reject) => (onFailure = reject));
    // Closing the connection counts as a failure, which no caller then awaits.
    this.#failed.catch(() => undefined);
    this.mix = new WriteMix(pods, 1, 'real');
    this.#apiserver = new Apiserver({ name: 'the writer', url, ledger, onFailure });
  }

  async write(count: number): Promise<void> {
    let left = count;
    const oneByOne = async (): Promise<void> => {
      while (left-- > 0) {
        const write = this.mix.next();
        const { key, valueBytes } = write.object;
        this.bytes += key.length + (write.isDelete ? 0 : valueBytes);
        const revision = await new Promise<number>((resolve) => {
          this.#apiserver.write(write, resolve);
        });
        this.mix.finish(write, revision);
      }
    };
    const all = Promise.all(Array.from({ length: IN_FLIGHT_MAX }, oneByOne));
    await Promise.race([this.#failed, all]);
  }

  compact(revision: number): Promise<void> {
    const compacted = this.#apiserver.compact(revision, this.#compactions++);
    return Promise.race([this.#failed, compacted]);
  }

  [Symbol.dispose](): void {
    this.#apiserver.connection.close();
  }
}

export async function fill(plan: Plan): Promise<readonly Figure[]> {
  const { filled, revisions, say } = plan;
  const followerDir = join(filled, AFTER);
  if (existsSync(followerDir)) throw new Error(`${filled} is in use: give --filled a new folder`);
  mkdirSync(filled, { recursive: true });
  const source = { executable: plan.ours, flags: ['--unsafe-no-fsync'] };
  await using pair = await Pair.create(plan, { source, followerDir });
  const { follower } = pair;
  await startMeasured(pair.source);
  using writer = new Writer(pair.source.clientUrl, plan.pods);
  await writer.write(writer.mix.initialWrites);
  await startMeasured(follower);
  await pair.caughtUp();
  await follower.stop();
  cpSync(followerDir, join(filled, BEFORE), { recursive: true });
  await startMeasured(follower);
  const [startedMs, bytesBefore] = [performance.now(), writer.bytes];
  const resident = (): number => residentBytes(follower) / MIB;
  // The last burst comes after the comparison, so that the kill leaves entries for the next start to replay.
  const last = Math.min(BURST, Math.ceil(revisions / 10));
  for (let written = 0; written < revisions - last;) {
    const count = Math.min(BURST, revisions - last - written);
    await writer.write(count);
    await writer.compact(await pair.caughtUp());
    written += count;
    const seconds = Math.round((performance.now() - startedMs) / 1000);
    say(`${written} revisions after ${seconds} s, ${Math.round(resident())} MiB resident`);
  }
  await pair.assertEqual();
  await writer.write(last);
  const revision = await pair.caughtUp();
  const figures: Figure[] = [
    ['key and value per write, bytes', (writer.bytes - bytesBefore) / revisions],
    ['memory at the end of the fill, MiB', resident()],
  ];
  await follower.stop('SIGKILL');
  saveRecord(plan, { revision, isKilled: true });
  return figures;
}

/** Starts the filled follower while its source is down. The figures per million revisions are differences from the follower before the fill. */
export async function measureRestarts(plan: Plan): Promise<readonly Figure[]> {
  const { filled, rounds, say } = plan;
  if (!existsSync(join(filled, RECORD))) {
    throw new Error(`${filled} has no filled follower: run --only fill with the same --filled`);
  }
  const record = JSON.parse(readFileSync(join(filled, RECORD), 'utf8')) as FillRecord;
  const start = async (name: string) => {
    await using pair = await Pair.create(plan, { followerDir: join(filled, name) });
    const { follower } = pair;
    const startedMs = performance.now();
    await startMeasured(follower);
    const seconds = (performance.now() - startedMs) / 1000;
    const { header, oldestRevision } = await pair.status();
    const revision = Number(header?.revision);
    if (name === AFTER && revision < record.revision) {
      throw new Error(`the follower has revision ${revision}, but it had ${record.revision}`);
    }
    const memory = residentBytes(follower) / MIB;
    await follower.stop();
    const disk = storeBytes(follower) / MIB;
    say(
      `${name} the fill: ready after ${seconds.toFixed(2)} s, ${Math.round(memory)} MiB resident`,
    );
    return { seconds, memory, disk, revisions: revision - Number(oldestRevision) };
  };
  const medians = async (name: string) => {
    const starts: Awaited<ReturnType<typeof start>>[] = [];
    while (starts.length < rounds) starts.push(await start(name));
    return (figure: keyof (typeof starts)[number]) => median(starts.map((each) => each[figure]));
  };
  const before = await medians(BEFORE);
  saveRecord(plan, { ...record, isKilled: false });
  const killed = record.isKilled ? await start(AFTER) : undefined;
  const after = await medians(AFTER);
  const millions = (after('revisions') - before('revisions')) / MILLION;
  const perMillion = (name: Parameters<typeof after>[0]): number =>
    (after(name) - before(name)) / millions;
  return [
    ['revisions kept', after('revisions')],
    ['disk, MiB', after('disk')],
    ['memory after a restart, MiB', after('memory')],
    ['restart after a stop, s', after('seconds')],
    ...(killed === undefined ? [] : [['restart after a kill, s', killed.seconds] as const]),
    ['disk per million revisions, MiB', perMillion('disk')],
    ['memory per million revisions, MiB', perMillion('memory')],
    ['restart per million revisions, s', perMillion('seconds')],
  ];
}
