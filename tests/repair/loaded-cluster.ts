/** A cluster of three real members with `--autopilot`, whose clients keep writing and remember what was acknowledged. It ends with the test. */
import { Client, KvError, put } from '@kv/client';
import { Cluster, type Member } from '@kv/harness';
import { expect, onTestFinished, vi } from 'vitest';
import type { Accident } from './accidents.js';

const WAIT = { timeout: 120_000, interval: 100 };
const KEYS_PER_TXN = 100;
const WRITERS = 4;

const valueOf = (key: string): string => key.padEnd(100, `/${key}`);

export async function openRepairing(...args: readonly string[]): Promise<Cluster> {
  const cluster = await Cluster.start({ args: ['--autopilot', ...args] });
  onTestFinished(() => cluster.close());
  for (const member of cluster.members) await awaitRepairFeature(member);
  return cluster;
}

export function awaitRepairFeature(member: Member): Promise<void> {
  return vi.waitFor(async () => {
    expect(await member.kvctl('feature', 'list')).toMatch(/^repair, enabled/m);
  }, WAIT);
}

export class Load {
  readonly #cluster: Cluster;
  readonly #client: Client;
  readonly #acknowledged: string[] = [];
  #writers: readonly Promise<void>[] = [];
  #written = 0;
  #isOn = false;

  private constructor(cluster: Cluster, client: Client) {
    this.#cluster = cluster;
    this.#client = client;
  }

  /** Writes this many keys, and then goes on writing in the background. */
  static async start(cluster: Cluster, keys: number): Promise<Load> {
    const client = await Client.open({ endpoints: cluster.clientUrls });
    const load = new Load(cluster, client);
    onTestFinished(async () => {
      const stopping = load.#stop();
      await client.close();
      await stopping;
    });
    await load.#start(keys);
    return load;
  }

  get acknowledged(): number {
    return this.#acknowledged.length;
  }

  async #start(keys: number): Promise<void> {
    while (this.#written < keys) {
      const batch = Array.from({ length: KEYS_PER_TXN }, () => this.#nextKey());
      await this.#client.txn.then(...batch.map((key) => put(key, valueOf(key)))).commit();
      this.#acknowledged.push(...batch);
    }
    this.resume();
  }

  /** Goes on writing new keys in the background, which `expectNothingLost` has ended. */
  resume(): void {
    this.#isOn = true;
    this.#writers = Array.from({ length: WRITERS }, () => this.#write());
  }

  async expectNothingLost(): Promise<void> {
    await this.#stop();
    await this.#cluster.expectAgreement();
    for (const { clientUrl } of this.#cluster.members) {
      const stored = await readAll(clientUrl);
      expect(this.#acknowledged.filter((key) => stored.get(key) !== valueOf(key))).toEqual([]);
    }
  }

  async #write(): Promise<void> {
    while (this.#isOn) {
      const key = this.#nextKey();
      try {
        await this.#client.kv.put(key, valueOf(key));
        this.#acknowledged.push(key);
      } catch (error) {
        // A write through a member that is killed has an unknown outcome.
        if (!(error instanceof KvError)) throw error;
      }
    }
  }

  #nextKey(): string {
    return `key/${this.#written++}`;
  }

  async #stop(): Promise<void> {
    this.#isOn = false;
    await Promise.all(this.#writers);
  }
}

async function readAll(clientUrl: string): Promise<ReadonlyMap<string, string>> {
  await using client = await Client.open({ endpoints: [clientUrl] });
  const stored = new Map<string, string>();
  for await (const kv of client.range({ prefix: 'key/' })) stored.set(kv.keyText(), kv.text());
  return stored;
}

/** Counts the log lines with this message in the processes that run now, from the time `since` on. */
export function countLogged({ members }: Cluster, message: string, since = ''): number {
  return members
    .flatMap(({ process }) => process.lines)
    .filter(({ msg, ts }) => msg === message && String(ts) >= since).length;
}

const logsOf = ({ members }: Cluster): string =>
  members.map(({ process }) => process.stderr).join('\n');

/** Starts the member with its usual flags if the accident has stopped it. Returns the seconds until it is a voter that serves all keys again. */
export async function survive(
  cluster: Cluster,
  victim: Member,
  accident: Accident,
): Promise<number> {
  const formerId = await vi.waitFor(() => victim.client.memberId(), WAIT);
  await accident.happen(victim);
  const startedMs = performance.now();
  const since = new Date().toISOString();
  if (!victim.isRunning) victim.launch();
  await vi
    .waitFor(async () => {
      // A service manager would restart a member that has to exit because RocksDB cannot close a store without files.
      if (!victim.isRunning && victim.process.stderr.includes('rocksdb-js')) victim.launch();
      // A flipped bit in a value is found when a client reads it, long before the daily scrub would.
      await readAll(victim.clientUrl);
      expect(countLogged(cluster, 'autopilot finished a repair', since)).toBeGreaterThan(0);
    }, WAIT)
    .catch((cause: unknown) => {
      throw new Error(logsOf(cluster), { cause });
    });
  const seconds = (performance.now() - startedMs) / 1000;
  const members = await vi.waitFor(() => victim.client.members(), WAIT);
  expect(members.map(({ name, isLearner }) => [name, isLearner]).toSorted()).toEqual(
    cluster.members.map(({ name }) => [name, false]),
  );
  const hasKeptId = members.some(({ ID }) => ID === formerId);
  expect(hasKeptId, logsOf(cluster)).toBe(accident.keepsId);
  expect(await victim.client.alarms()).toEqual([]);
  return seconds;
}
