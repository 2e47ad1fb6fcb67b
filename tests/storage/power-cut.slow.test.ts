/**
 * Goal: acknowledged writes survive a power cut of all members, on a real file system.
 * Method: each member has ext4 on a loop device of its own. The power is cut while clients write, and every member must then have each
 * acknowledged write at its revision. The same procedure must find lost writes if the members do not sync.
 * Promise: durable
 */
import { join } from 'node:path';
import { Cluster, eventually, mountLoopDisk, need, needs, type Member } from '@kv/harness';
import { assert, describe, expect, it } from 'vitest';

const DISK_MIB = 512;
const WRITERS_PER_MEMBER = 8;
/** The number of acknowledgements after which each round cuts the power. The first cut finds the files of a new member. */
const CUTS = [1, 300];
/** Most values end in the middle of a page, and some span several. */
const valueOf = (key: string, number: number): string => key.padEnd((number * 997) % 10_000, '.');

interface Stored {
  readonly key: Buffer;
  readonly value: Buffer;
  readonly modRevision: bigint;
}

interface Write {
  readonly value: string;
  readonly revision: bigint;
}

/** Starts a member, and returns a line for each write that it lacks or has with another value or revision, or one if it does not start. */
async function lostBy(member: Member, writes: ReadonlyMap<string, Write>): Promise<string[]> {
  const { name } = member;
  member.disconnect();
  try {
    await member.start();
  } catch {
    return [`${name} does not start: ${await member.process.refusal()}`];
  }
  const range = { key: Buffer.from('key/'), rangeEnd: Buffer.from('key0') };
  const { kvs } = await eventually(() => member.client.call<{ kvs: Stored[] }>('KV/Range', range));
  const stored = new Map(kvs.map((kv) => [kv.key.toString(), kv]));
  return [...writes].flatMap(([key, { value, revision }]) => {
    const kv = stored.get(key);
    return kv?.modRevision === revision && kv.value.toString() === value
      ? []
      : [`${name} lacks ${key}`];
  });
}

/** Cuts the power under load, several times, and returns the losses of the first round that has any. */
async function lostInPowerCuts(size: number, ...flags: readonly string[]): Promise<string[]> {
  using stack = new DisposableStack();
  const disks = Array.from({ length: size }, () => {
    const disk = stack.use(mountLoopDisk(DISK_MIB));
    assert(disk !== undefined);
    return disk;
  });
  await using cluster = await Cluster.start({
    members: disks.map(({ path }) => ({ dataDir: join(path, 'data') })),
    // The members also take snapshots between the cuts.
    args: ['--snapshot-count=100', ...flags],
  });
  const acknowledged = new Map<string, Write>();
  let sent = 0;

  for (const count of CUTS) {
    const target = acknowledged.size + count;
    let cut: Promise<unknown> | undefined;
    const write = async ({ client }: Member): Promise<void> => {
      while (cut === undefined && cluster.members.every(({ isRunning }) => isRunning)) {
        const key = `key/${++sent}`;
        const value = valueOf(key, sent);
        // A write that fails was not acknowledged, so it may survive or not.
        const revision = await client.put(key, value).catch(() => undefined);
        if (revision !== undefined) acknowledged.set(key, { value, revision });
        if (acknowledged.size < target) continue;
        // The cut follows an acknowledgement at once, so that a sync that comes too late has little time to catch up.
        cut ??= Promise.all(disks.map((disk, n) => disk.cutPower(cluster.member(n))));
      }
    };
    await Promise.all(
      cluster.members.flatMap((member) =>
        Array.from({ length: WRITERS_PER_MEMBER }, () => write(member)),
      ),
    );
    assert(cut !== undefined, `a member has exited before the cut:\n${cluster.logs()}`);
    await cut;

    const lost = await Promise.all(cluster.members.map((member) => lostBy(member, acknowledged)));
    if (lost.flat().length > 0) return lost.flat();
    await cluster.expectAgreement();
  }
  return [];
}

describe('a power cut', { ...needs(need.loopDisk()), timeout: 300_000 }, () => {
  it('loses no write that a lone member has acknowledged', async () => {
    expect(await lostInPowerCuts(1)).toEqual([]);
  });

  it('of all three members loses no acknowledged write', async () => {
    expect(await lostInPowerCuts(3)).toEqual([]);
  });

  it('loses acknowledged writes with --unsafe-no-fsync', async () => {
    // The flag leaves the store's syncs alone. If one comes before the cut, the member finds a store without its log, and refuses to start.
    const [first] = await lostInPowerCuts(1, '--unsafe-no-fsync');
    expect(first).toMatch(/^a lacks key|the log is damaged/);
  });
});
