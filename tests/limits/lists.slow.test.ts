/**
 * Large lists on real processes, with and without `--io-threads`. Each value names its key and its version, so every listed pair can be
 * checked against the revision at which its write was acknowledged.
 */
import { createHash } from 'node:crypto';
import { openSync, readFileSync, writeSync, closeSync } from 'node:fs';
import { join } from 'node:path';
import { Cluster, eventually, Member, need, needs } from '@kv/harness';
import { newSeeds } from '@kv/harness/campaign';
import { describe, expect, it } from 'vitest';

const KEYS = 1200;
const TIMEOUT_MS = 120_000;
const ALL = { key: Buffer.from('k'), rangeEnd: Buffer.from('l') };
const UNAVAILABLE = 14;

interface Listing {
  readonly header: { readonly revision: bigint } | null;
  readonly kvs: readonly { key: Buffer; value: Buffer; modRevision: bigint }[];
}

const keyOf = (n: number): string => `k${String(n).padStart(5, '0')}`;
const noise = (text: string, outputLength: number): Buffer =>
  createHash('shake128', { outputLength }).update(text).digest();
const chance = (text: string, bound: number): number => noise(text, 4).readUInt32BE() % bound;

/** Half of the values compress well. A few need many pages. */
function valueOf(name: string): string {
  const bytes = chance(name, 60) === 0 ? 60_000 : 1000 + chance(`${name} size`, 6000);
  const text = noise(name, bytes).toString('base64');
  return `${chance(`${name} kind`, 2) === 0 ? text : text.slice(0, 99).repeat(bytes / 99)} of ${name}`;
}

/** The acknowledged writes. A key is never written by two callers at once. */
class History {
  readonly #writes = new Map<string, { revision: bigint; name: string }[]>();

  async put(member: Member, n: number, name: string): Promise<void> {
    const revision = await member.client.put(keyOf(n), valueOf(name), 60_000);
    this.#writes.set(keyOf(n), [...(this.#writes.get(keyOf(n)) ?? []), { revision, name }]);
  }

  async fill(member: Member): Promise<void> {
    let next = 0;
    const write = async (): Promise<void> => {
      for (let n = next++; n < KEYS; n = next++) await this.put(member, n, `first-${n}`);
    };
    await Promise.all(Array.from({ length: 16 }, write));
  }

  /** Call it once no write is in flight. */
  check({ header, kvs }: Listing): void {
    expect(kvs.map(({ key }) => key.toString())).toEqual([...this.#writes.keys()].sort());
    for (const { key, value, modRevision } of kvs) {
      const writes = this.#writes.get(key.toString()) ?? [];
      const write = writes.findLast(({ revision }) => revision <= (header?.revision ?? 0n));
      if (modRevision !== write?.revision || value.toString() !== valueOf(write.name))
        expect.fail(`${key.toString()} is wrong at revision ${header?.revision}`);
    }
  }
}

const inOnePiece = (member: Member): Promise<Listing> =>
  member.client.call('KV/Range', { ...ALL, serializable: true }, 60_000);

async function openStream(member: Member): Promise<() => Promise<Listing>> {
  const stream = await member.client.stream('KV/RangeStream');
  let failure: Error | undefined;
  stream.on('error', (error: Error) => (failure = error)).end({ ...ALL, serializable: true });
  const ended = new Promise((resolve) => stream.once('status', resolve));
  await new Promise((resolve) => stream.once('readable', resolve));
  return async () => {
    const chunks = (await stream.toArray()) as { rangeResponse: Listing }[];
    await ended;
    if (failure !== undefined) throw failure;
    const kvs = chunks.flatMap(({ rangeResponse }) => rangeResponse.kvs);
    return { header: chunks.at(-1)?.rangeResponse.header ?? null, kvs };
  };
}

const streamed = async (member: Member): Promise<Listing> => (await openStream(member))();

/** The bytes that a thread, or the whole process, has read from files and sockets. */
function bytesRead(member: Member, scope: 'main thread' | 'process'): number {
  const { pid } = member.process;
  const file = scope === 'process' ? `/proc/${pid}/io` : `/proc/${pid}/task/${pid}/io`;
  return Number(/rchar: (\d+)/.exec(readFileSync(file, 'utf8'))?.[1]);
}

describe.each([0, 2])('with --io-threads=%d', { timeout: TIMEOUT_MS }, (threads) => {
  const args = ['--compression', '--unsafe-no-fsync', `--io-threads=${threads}`];

  it.each(newSeeds(1))(
    'lists are right beside writes, compactions, defragmentations and a stalled client (seed %d)',
    async (seed) => {
      await using member = await Member.start({ args });
      const history = new History();
      await history.fill(member);
      const finishStalled = await openStream(member);
      const listings: Listing[] = [];
      const progress = { isDone: false };
      const write = async (): Promise<void> => {
        for (let n = 0; !progress.isDone; n++)
          await history.put(member, chance(`${seed} ${n}`, KEYS), `${seed}-${n}`);
      };
      const maintain = async (): Promise<void> => {
        for (let round = 0; round < 4; round++) {
          await member.client.put('other', 'a new revision to compact');
          await member.client.compact();
          listings.push(await inOnePiece(member));
          await member.client.call('Maintenance/Defragment', {}, 60_000);
          if (round === 1) listings.push(await finishStalled());
        }
      };
      const list = async (read: (member: Member) => Promise<Listing>): Promise<void> => {
        for (let n = 0; n < 6; n++) listings.push(await read(member));
      };
      const work = Promise.all([maintain(), list(inOnePiece), list(streamed), list(streamed)]);
      await Promise.all([write(), work.finally(() => (progress.isDone = true))]);
      for (const listing of listings) history.check(listing);
    },
  );

  it('the thread that owns the socket reads the values', needs(need.linux()), async () => {
    // The first scrub reads the store on the main thread, and on a busy machine it overlaps the lists.
    await using member = await Member.start({ args: [...args, '--scrub-interval=0'] });
    const history = new History();
    await history.fill(member);
    // After a restart, all values are in the database file, and none is in the cache of written records.
    await member.stop();
    await member.start();
    for (const list of [inOnePiece, streamed]) {
      const [main, all] = [bytesRead(member, 'main thread'), bytesRead(member, 'process')];
      history.check(await list(member));
      const share =
        (bytesRead(member, 'main thread') - main) / (bytesRead(member, 'process') - all);
      if (threads === 0) expect(share).toBeGreaterThan(0.8);
      else expect(share).toBeLessThan(0.2);
    }
  });

  it.each([
    ['Range', inOnePiece],
    ['RangeStream', streamed],
  ])('%s sends no damaged value, and the member reports the damage', async (_, list) => {
    await using member = await Member.start({ args: [...args, '--compression=false'] });
    await new History().fill(member);
    await member.stop();
    await member.start();
    const path = join(member.dataDir, 'member', 'snap', 'db');
    const file = openSync(path, 'r+');
    // The ends of large values lie in pages that the start has not loaded into SQLite's cache.
    for (const { index } of readFileSync(path, 'latin1').matchAll(/ of first-/g))
      writeSync(file, 'F', index);
    closeSync(file);
    const count = list(member).then(({ kvs }) => kvs.length);
    // The member exits, so the client gets either its status or a broken connection.
    await expect(count).rejects.toThrow(/^(13 INTERNAL|14 UNAVAILABLE)/);
    await eventually(() => {
      expect(JSON.stringify(member.process.lines)).toMatch(
        /record \d+: the checksum of the value does not match/,
      );
    });
  });

  it('a snapshot from the leader ends a list with an error, and the next list is right', async () => {
    await using cluster = await Cluster.start({
      args: [...args, '--snapshot-count=50', '--snapshot-catchup-entries=10'],
      hasNetworkFaults: true,
    });
    const [leader, follower] = cluster.three;
    await cluster.lead(leader);
    const history = new History();
    await history.fill(leader);
    await cluster.expectAgreement();
    history.check(await streamed(follower));
    const finishStalled = await openStream(follower);
    cluster.network.isolate(follower);
    const snapshots = (): number =>
      leader.process.lines.filter(({ msg }) => msg === 'saved snapshot to disk').length;
    const before = snapshots();
    for (let n = 0; snapshots() < before + 2; n++)
      await history.put(leader, n % KEYS, `later-${n}`);
    cluster.network.heal();
    await cluster.expectAgreement();
    // The kernel may have buffered the rest of the stalled list, which is then complete.
    await finishStalled().then(
      (listing) => {
        history.check(listing);
      },
      (error: unknown) => {
        expect(error).toMatchObject({ code: UNAVAILABLE });
      },
    );
    await follower.process.line('applied snapshot');
    history.check(await streamed(follower));
    history.check(await inOnePiece(follower));
  });
});
