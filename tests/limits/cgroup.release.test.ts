/**
 * Goal: routine work neither gets a member killed for lack of memory, nor makes it refuse writes.
 * Method: three members, each in a cgroup of its own, hold 80 % of the keys that such a cluster accepts. A client keeps writing during
 * each kind of work. The test prints each member's peak of anonymous memory.
 */
import { globSync } from 'node:fs';
import { setInterval } from 'node:timers/promises';
import { Client, KvError, put } from '@kv/client';
import {
  Cluster,
  createMemoryCgroup,
  eventually,
  need,
  needs,
  Member,
  releasePath,
  DAEMON,
} from '@kv/harness';
import { assert, expect, it } from 'vitest';
import { flipInStore, wipe } from '../repair/accidents.js';
import { countLogged } from '../repair/loaded-cluster.js';

const LIMIT_MIB = 256;
/** Long keys fill the key index quickly. */
const KEY_BYTES = 1000;
const KEYS_PER_TXN = 125;
const PATIENCE = { timeoutMs: 1_200_000, intervalMs: 500 };

const VERIFIED = 'verified a restore of the backup';
const SKIPPED = 'skipped the restore verification';

const mebibytes = (bytes: number): number => Math.round(bytes / 1024 / 1024);

async function metric({ clientUrl }: Member, name: string): Promise<number> {
  const page = await (await fetch(`${clientUrl}/metrics`)).text();
  return Number(new RegExp(`^${name} (.*)$`, 'm').exec(page)?.[1]);
}

/** Reads the whole store, which also finds damage. That can take longer than the harness's usual timeout. */
async function hashOf({ client }: Member, revision: bigint): Promise<number> {
  return (
    await client.call<{ hash: number }>('Maintenance/HashKV', { revision }, PATIENCE.timeoutMs)
  ).hash;
}

/** A write may time out while a member restarts, which is not the subject here. */
async function outcomeOf(write: Promise<unknown>): Promise<'written' | 'refused' | 'unknown'> {
  try {
    await write;
    return 'written';
  } catch (error) {
    if (!(error instanceof KvError)) throw error;
    return error.code === 'noSpace' ? 'refused' : 'unknown';
  }
}

/** Writes keys until there are `count` or the cluster refuses more, and returns their number. */
async function fill(client: Client, count: number): Promise<number> {
  let keys = 0;
  while (keys < count) {
    const puts = Array.from({ length: Math.min(KEYS_PER_TXN, count - keys) }, (_, n) =>
      put(`key/${keys + n}/`.padEnd(KEY_BYTES, 'x'), 'value'),
    );
    const outcome = await outcomeOf(client.txn.then(...puts).commit());
    if (outcome === 'refused') break;
    if (outcome === 'written') keys += puts.length;
  }
  return keys;
}

interface Limited {
  readonly cluster: Cluster;
  readonly client: Client;
  /** Runs `work` while a client writes. It fails as soon as a process is killed, and returns how many writes were refused for space. */
  readonly watch: (name: string, work: () => Promise<unknown>) => Promise<number>;
}

async function startLimited(
  stack: AsyncDisposableStack,
  argsOf: (cluster: Cluster) => readonly string[],
): Promise<Limited> {
  const cgroups = [0, 1, 2].map(() => stack.use(createMemoryCgroup(LIMIT_MIB) ?? assert.fail()));
  const members = cgroups.map(({ wrapper }) => ({ wrapper }));
  const cluster = stack.use(
    await Cluster.create({
      members,
      warmsUp: true,
      hasOwnSession: true,
      lineTimeoutMs: PATIENCE.timeoutMs,
    }),
  );
  for (const member of cluster.members) member.args = argsOf(cluster);
  await cluster.start();
  const client = stack.use(await Client.open({ endpoints: cluster.clientUrls }));
  const watch: Limited['watch'] = async (name, work) => {
    let [peaks, refused, isOver] = [[0, 0, 0], 0, false];
    const repeat = async (periodMs: number, action: () => unknown): Promise<void> => {
      for await (const act of setInterval(periodMs, action)) {
        if (isOver) return;
        await act();
      }
    };
    await Promise.all([
      work().finally(() => (isOver = true)),
      repeat(200, async () => {
        if ((await outcomeOf(client.kv.put('steady', name))) === 'refused') refused += 1;
      }),
      repeat(20, () => {
        peaks = cgroups.map((each, n) => Math.max(peaks[n] ?? 0, mebibytes(each.anonymousBytes())));
        const killed = cluster.members.find((_, n) => cgroups[n]?.kills() !== 0);
        if (killed) assert.fail(`${killed.name} was killed during ${name}\n${cluster.logs()}`);
      }),
    ]);
    const gauges = await Promise.all(
      cluster.members.map((member) => metric(member, 'kv_server_memory_used_bytes')),
    );
    console.log(`${name}: peaks ${peaks.join()} MiB, gauges ${gauges.map(mebibytes).join()} MiB`);
    return refused;
  };
  return { cluster, client, watch };
}

async function measureCapacity(): Promise<number> {
  await using stack = new AsyncDisposableStack();
  const { client, watch } = await startLimited(stack, () => []);
  let keys = 0;
  await watch('filling another cluster completely', async () => {
    keys = await fill(client, Infinity);
  });
  return keys;
}

/** Waits for a full backup of all keys, and then for a verification to run or to be skipped. */
async function backUp(cluster: Cluster): Promise<void> {
  const list = (): string[] => globSync(cluster.path('backup/**/*.db'));
  const before = list();
  await eventually(() => {
    expect(list().filter((name) => !before.includes(name))).not.toEqual([]);
  }, PATIENCE);
  const since = new Date().toISOString();
  await eventually(() => {
    const outcome = [VERIFIED, SKIPPED].find((message) => countLogged(cluster, message, since) > 0);
    console.log(outcome ?? assert.fail(cluster.logs()));
  }, PATIENCE);
}

/** Waits until each member has scrubbed as many more records as there are keys. */
async function scrub({ members }: Cluster, keys: number): Promise<void> {
  await Promise.all(
    members.map(async (member) => {
      const scrubbed = (): Promise<number> => metric(member, 'kv_scrub_records_total');
      const before = await scrubbed();
      await eventually(async () => {
        expect(await scrubbed()).toBeGreaterThan(before + keys);
      }, PATIENCE);
    }),
  );
}

/** Stops the member for more writes than the others keep in their logs. */
async function fallBehind(member: Member, client: Client): Promise<void> {
  await member.stop();
  for (let n = 0; n < 2 * LIMIT_MIB; n++) {
    expect(await outcomeOf(client.kv.put('large', 'v'.repeat(100_000)))).not.toBe('refused');
  }
  await member.start();
  await member.process.line('received and saved database snapshot');
}

it(
  `three members with ${LIMIT_MIB} MiB each, 80 % full, get through their routine work`,
  { ...needs(need.memoryCgroup()), timeout: 3_600_000 },
  async () => {
    const capacity = await measureCapacity();
    const keys = Math.floor(0.8 * capacity);
    console.log(`the cluster accepts ${capacity} keys of ${KEY_BYTES} bytes`);

    await using stack = new AsyncDisposableStack();
    const { cluster, client, watch } = await startLimited(stack, (created) => [
      '--autopilot',
      '--scrub-interval=30s',
      `--backup-dir=${created.path('backup')}`,
      '--backup-interval=5s',
      `--backup-full-interval=${LIMIT_MIB / 4}s`,
      '--backup-verify-interval=10s',
      '--backup-keep=2',
    ]);
    const step = async (name: string, work: () => Promise<unknown>): Promise<void> => {
      expect(await watch(name, work), `refused during ${name}\n${cluster.logs()}`).toBe(0);
    };

    await step('verifying a small backup', () =>
      Promise.any(cluster.members.map(({ process }) => process.line(VERIFIED))),
    );
    await step(`writing ${keys} keys`, async () => {
      expect(await fill(client, keys), cluster.logs()).toBe(keys);
    });
    await step('a backup', () => backUp(cluster));
    await step('a scrub', () => scrub(cluster, keys));
    await step('a snapshot', async () =>
      (await cluster.leader()).kvctl(
        'snapshot',
        'save',
        '--command-timeout=10m',
        cluster.path('snapshot.db'),
      ),
    );
    await step('a compaction', async () => {
      const revision = await eventually(() => cluster.member(0).client.revision());
      await cluster.kvctl('compaction', '--physical', '--command-timeout=5m', String(revision));
    });
    await step('a rolling restart', async () => {
      for (const member of cluster.members) {
        await member.stop();
        await member.start();
      }
    });
    await step('catching up from a snapshot', () => fallBehind(cluster.member(2), client));
    for (const [n, accident] of [flipInStore, wipe].entries()) {
      await step(`a repair after ${accident.name}`, async () => {
        const since = new Date().toISOString();
        await accident.happen(cluster.member(n));
        cluster.member(n).launch();
        await eventually(async () => {
          await hashOf(cluster.member(n), 0n);
          expect(countLogged(cluster, 'autopilot finished a repair', since)).toBeGreaterThan(0);
        }, PATIENCE);
      });
    }
    await step('comparing the members', async () => {
      const revision = await eventually(() => cluster.member(0).client.revision());
      const hashes = await eventually(() =>
        Promise.all(cluster.members.map((member) => hashOf(member, revision))),
      );
      expect(new Set(hashes).size).toBe(1);
    });
    expect(await cluster.member(0).client.alarms()).toEqual([]);
  },
);

it(
  'a store that the previous release has filled is not full after the upgrade',
  { ...needs(need.memoryCgroup(), need.release()), timeout: 600_000 },
  async () => {
    using cgroup = createMemoryCgroup(LIMIT_MIB) ?? assert.fail();
    await using member = await Member.start({
      wrapper: cgroup.wrapper,
      program: releasePath('etcd'),
    });
    await using client = await Client.open({ endpoints: [member.clientUrl] });
    const keys = await fill(client, Infinity);
    await member.kvctl('alarm', 'disarm');
    await member.stop();
    member.program = DAEMON;
    await member.start();
    // Garbage counts as exactly 80 % until a collection has removed it.
    await eventually(async () => {
      await member.client.put('after', 'the upgrade');
      const used = mebibytes(await metric(member, 'kv_server_memory_used_bytes'));
      expect(used).toBeGreaterThan(0);
      expect(used).toBeLessThan(0.8 * LIMIT_MIB);
      console.log(`after the upgrade, ${keys} keys take ${used} MiB`);
    });
    expect([await member.client.alarms(), cgroup.kills()]).toEqual([[], 0]);
  },
);
