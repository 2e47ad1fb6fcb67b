/**
 * Goal: a follower is an exact copy of etcd 3.5 to 3.7 and of this store, and leaves no trace there. Method: three real members get traffic
 * like that of Kubernetes, with compactions and expiring leases, while their leader and the follower are killed. Then the hashes and the
 * responses to random ranges are compared.
 * Promise: mirrored, gentle
 */
import { Cluster, DAEMON, etcdPath, need, needs, READY } from '@kv/harness';
import { runSeed, scaled } from '@kv/harness/campaign';
import { clusterService, kvService, leaseService, RangeRequest, TxnRequest } from '@kv/proto';
import type { RequestOp } from '@kv/proto';
import { followService } from '@kv/proto/follow';
import { expect, it, vi } from 'vitest';
import { Connection, PATIENCE } from './connection.js';

const RANGES = scaled(500);
const ROUNDS = scaled(2);
const RELEASES = ['3.5.17', ...(process.env['KV_FOLLOW_FROM']?.split(',') ?? []), '3.7.1'];
const TEST_MS = 1_800_000;
const RESOURCES = ['pods', 'leases', 'events'];

const bytes = (text: string): Buffer => Buffer.from(text);

function seeded(seed: number): (bound: number) => number {
  let state = seed;
  return (bound) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * bound);
  };
}

class Traffic {
  /** The highest revision that a response has shown. */
  revision = 0n;
  readonly #sources: readonly Connection[];
  readonly #below = seeded(1);

  constructor(sources: readonly Connection[]) {
    this.#sources = sources;
  }

  /** Resolves once `count` writes were acknowledged. The events among them share a lease that soon expires. */
  async write(count: number): Promise<void> {
    const grant = () => this.#pick().call(leaseService.leaseGrant, { ID: 0n, TTL: 2n });
    const lease = (await vi.waitFor(grant, PATIENCE)).ID;
    let left = count;
    const writer = async (): Promise<void> => {
      while (left-- > 0) await vi.waitFor(() => this.#writeOne(lease), PATIENCE);
    };
    await Promise.all(Array.from({ length: 8 }, writer));
  }

  #pick(): Connection {
    return this.#sources[this.#below(this.#sources.length)] as Connection;
  }

  async #writeOne(lease: bigint): Promise<void> {
    const below = this.#below;
    const resource = RESOURCES[below(RESOURCES.length)] ?? '';
    const key = bytes(`/registry/${resource}/ns${below(5)}/${below(40)}`);
    const value = bytes(`${below(2 ** 30)}`.repeat(below(200)));
    const put = { key, value, lease: resource === 'events' ? lease : 0n };
    const namespace = `/registry/pods/ns${below(5)}`;
    const kind = below(40);
    let requests: readonly unknown[] = [{ $case: 'requestPut', value: put }];
    if (kind === 0) {
      const all = { key: bytes(`${namespace}/`), rangeEnd: bytes(`${namespace}0`) };
      requests = [{ $case: 'requestDeleteRange', value: all }];
    } else if (kind < 5) requests = [{ $case: 'requestDeleteRange', value: { key } }];
    else if (kind < 9)
      requests = [
        ...requests,
        { $case: 'requestPut', value: { key: bytes('/index'), value: key } },
      ];
    const success = requests.map((request) => ({ request }) as RequestOp);
    const { header } = await this.#pick().call(kvService.txn, TxnRequest.create({ success }));
    if ((header?.revision ?? 0n) > this.revision) this.revision = header?.revision ?? 0n;
  }
}

function randomRange(
  below: (bound: number) => number,
  oldest: bigint,
  newest: bigint,
): RangeRequest {
  const prefix = `/registry/${RESOURCES[below(RESOURCES.length)] ?? ''}/ns${below(5)}`;
  const keys = [
    { key: bytes(`${prefix}/${below(40)}`) },
    { key: bytes(`${prefix}/`), rangeEnd: bytes(`${prefix}0`) },
    { key: bytes(prefix), rangeEnd: bytes('\0'), limit: BigInt(1 + below(20)) },
  ][below(3)];
  const revision = (): bigint => oldest + BigInt(below(Number(newest - oldest) + 1));
  return RangeRequest.create({
    ...keys,
    revision: revision(),
    keysOnly: below(6) === 0,
    countOnly: below(10) === 0,
    minModRevision: below(8) === 0 ? revision() : 0n,
    // Only keys are unique. Releases of etcd order equal values of the other targets differently.
    sortOrder: below(3),
  });
}

async function follow(program: string, isOlder = false): Promise<void> {
  await using cluster = await Cluster.start({ program });
  using connections = new DisposableStack();
  const sources = cluster.members.map(({ clientUrl }) =>
    connections.use(new Connection(clientUrl)),
  );
  const source = sources[0] as Connection;
  const machine = await cluster.prepare({ name: 'follower', program: DAEMON });
  const follower = connections.use(new Connection(machine.clientUrl));
  const urls = cluster.clientUrls.join(',');
  const flags = [`--follow=${urls}`, '--follow-check-interval=100ms', '--storage-engine=sqlite'];
  const members = async () =>
    (await source.eventually(clusterService.memberList, { linearizable: true })).members;
  const newest = async (at: Connection): Promise<bigint> =>
    (await at.eventually(kvService.range, RangeRequest.create({ key: bytes('x') }))).header
      ?.revision ?? 0n;
  let compacted = 0n;
  const compact = async (revision: bigint): Promise<void> => {
    await vi.waitFor(async () => {
      await source.call(kvService.compact, { revision, physical: true }).catch((error: unknown) => {
        if (!String(error).includes('has been compacted')) throw error;
      });
    }, PATIENCE);
    compacted = revision;
  };
  const traffic = new Traffic(sources);
  const membersBefore = await members();

  await traffic.write(200);
  await compact(traffic.revision - 50n);
  let process = machine.launch(...flags);
  await Promise.all([process.line(READY), traffic.write(300)]);
  for (let round = 0; round < ROUNDS; round++) {
    const leader = await cluster.leader();
    await Promise.all([traffic.write(200), leader.kill()]);
    await leader.start();
    // The source compacts only what the follower has applied, so that the follower never needs a new store.
    await compact(await newest(follower));
    await Promise.all([traffic.write(100), process.end()]);
    process = machine.launch(...flags);
    await Promise.all([process.line(READY), traffic.write(200)]);
  }

  await vi.waitFor(async () => {
    for (const each of [...sources, follower]) {
      expect((await each.call(leaseService.leaseLeases, {})).leases).toEqual([]);
    }
  }, PATIENCE);
  const revision = await newest(source);
  expect(await newest(follower)).toBe(revision);
  const compared = await follower.eventually(followService.compare, {});
  expect(compared).toMatchObject({ revision, difference: undefined });
  const below = seeded(runSeed + 1);
  for (let n = 0; n < RANGES; n++) {
    const request = randomRange(below, compacted, revision);
    const [theirs, ours] = await Promise.all(
      [source, follower].map((each) => each.eventually(kvService.range, request)),
    );
    // Before 3.7, etcd includes the lease in a response to keys_only. A follower responds as 3.7 does.
    if (isOlder && request.keysOnly) for (const pair of theirs?.kvs ?? []) pair.lease = 0n;
    expect({ ...ours, header: undefined }).toEqual({ ...theirs, header: undefined });
  }

  // The follower compares the hash of a compaction by itself, once a later one has been made.
  const last = revision - 1n;
  await compact(last);
  const status = await vi.waitFor(
    async () => {
      const found = await follower.statusWhen(({ sourceMembers }) => sourceMembers.length === 3);
      const hashed = process.lines.filter(({ msg }) => msg.includes('hash equals'));
      if (hashed.some((line) => line['revision'] !== Number(revision))) return found;
      await compact(await traffic.write(5).then(() => newest(follower)));
      throw new Error('no hash of a compaction was compared');
    },
    { ...PATIENCE, interval: 1500 },
  );
  expect(status).toMatchObject({ differences: [], keptFiles: [] });
  expect(process.lines.filter(({ msg }) => msg.includes('snapshot of the source'))).toEqual([]);

  await vi.waitFor(async () => {
    expect((await source.call(leaseService.leaseLeases, {})).leases).toEqual([]);
  }, PATIENCE);
  const quiet = await newest(source);
  await process.end();
  await machine.launch(...flags).line('following the source');
  await follower.eventually(followService.compare, {});
  expect(await newest(source)).toBe(quiet);
  expect(await members()).toEqual(membersBefore);
}

it('follows this store', { timeout: TEST_MS }, () => follow(DAEMON));

for (const release of RELEASES) {
  it(`follows etcd ${release}`, { ...needs(need.etcd(release)), timeout: TEST_MS }, () =>
    follow(etcdPath('etcd', release), !release.startsWith('3.7')),
  );
}
