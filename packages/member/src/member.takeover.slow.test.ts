/**
 * A member on the state that etcd 3.5 leaves: a `members` bucket that misses changes, and v2 requests in the log. Goal: the member counts
 * the voters that Raft counted, whatever the bucket says. Method: logs and stores are built as 3.5 builds them, from seeded histories.
 * Promise: migratable
 */
import { hexOf, utf8 } from '@kv/base';
import { newSeeds } from '@kv/harness/campaign';
import { MvccStore } from '@kv/mvcc';
import { clusterService, kvService, MemberListRequest } from '@kv/proto';
import { toIndex, toTerm, type ConfChange, type Entry } from '@kv/raft';
import { encodeConfChange } from '@kv/raft/codec';
import { saveSnapshotFile, Wal } from '@kv/wal';
import { describe, expect, it } from 'vitest';
import type { ClusterId, MemberId } from './ports/ids.js';
import { memberToJson, promotionToJson, type MemberRecord } from './ports/member-record.js';
import { encodeIdentity } from './startup/founding.js';
import { confStateOf, confStateToJson } from './state/conf-state.js';
import { membershipBucketsOf } from './state/etcd-roster.js';
import { rowsOf } from './state/membership.js';
import { decodeV2Store, encodeV2Store } from './state/v2-store.js';
import { appendForeignEntry, v2Request } from './testing/foreign-entry.js';
import { MemoryMember, seededRandom } from './testing/memory-member.js';
import { put } from './testing/requests.js';

const TERM = toTerm(2);
const SELF = 0xf000_0000_0000_0001n as MemberId;
const NO_BYTES = new Uint8Array(0);

/**
 * Models a cluster of etcd 3.5.17: its Raft log, its true members, and its `members` bucket, which misses some changes.
 */
class OldCluster {
  readonly entries: Entry[] = [];
  readonly members = new Map<MemberId, MemberRecord>();
  readonly removed: MemberId[] = [];
  /** The rows of the `members` bucket. As in etcd 3.5.17, a row is written once and never updated. */
  readonly bucket = new Map<MemberId, MemberRecord>();
  snapshot: Parameters<typeof saveSnapshotFile>[1] | undefined;
  #next = SELF as bigint;

  constructor() {
    this.add(false);
  }

  get list(): readonly MemberRecord[] {
    return [...this.members.values()];
  }

  /**
   * Logs the addition of a member. A second learner is logged but not added, because etcd 3.5 refuses it when it
   * applies the entry.
   */
  add(isLearner: boolean): MemberId {
    const id = this.#next++ as MemberId;
    const member = { id, peerUrls: [`http://${hexOf(id)}:1`], isLearner, name: '', clientUrls: [] };
    this.#change(isLearner ? 'addLearnerNode' : 'addNode', id, memberToJson(member));
    if (isLearner && this.list.some((other) => other.isLearner)) return id;
    this.members.set(id, member);
    this.bucket.set(id, member);
    return id;
  }

  promote(id: MemberId): void {
    this.#change('addNode', id, promotionToJson(id));
    this.#update(id, { isLearner: false });
  }

  move(id: MemberId): void {
    const peerUrls = [`http://${hexOf(id)}:${this.entries.length + 2}`];
    const member = { id, peerUrls, isLearner: this.members.get(id)?.isLearner === true };
    this.#change('updateNode', id, memberToJson({ ...member, name: '', clientUrls: [] }));
    this.#update(id, { peerUrls });
  }

  publish(id: MemberId): void {
    const name = `name ${this.entries.length}`;
    const value = JSON.stringify({ name, clientURLs: ['http://c:1'] });
    this.#append('normal', v2Request('PUT', `/0/members/${hexOf(id)}/attributes`, value));
    this.#update(id, { name, clientUrls: ['http://c:1'] });
  }

  remove(id: MemberId, lingers: boolean): void {
    this.#change('removeNode', id, '');
    this.members.delete(id);
    this.removed.push(id);
    if (!lingers) this.bucket.delete(id);
  }

  takeSnapshot(): void {
    const meta = {
      index: toIndex(this.entries.length),
      term: TERM,
      confState: confStateOf(this.list),
    };
    const data = encodeV2Store({
      members: () => this.list,
      removedIds: () => this.removed,
      clusterVersion: '3.5.0',
    });
    this.snapshot = { meta, data };
  }

  #update(id: MemberId, fields: Partial<MemberRecord>): void {
    const member = this.members.get(id);
    if (member !== undefined) this.members.set(id, { ...member, ...fields });
  }

  #change(type: ConfChange['type'], nodeId: MemberId, context: string): void {
    this.#append('confChange', encodeConfChange({ id: 0n, type, nodeId, context: utf8(context) }));
  }

  #append(type: Entry['type'], data: Uint8Array): void {
    this.entries.push({ type, data, term: TERM, index: toIndex(this.entries.length + 1) });
  }
}

/** Writes a store with the cluster's current state. `recorded` is the membership to put into its `confState` row. */
async function writeStore(
  memory: MemoryMember,
  cluster: OldCluster,
  recorded: readonly MemberRecord[] = cluster.list,
): Promise<void> {
  const store = await MvccStore.open(memory.backend);
  const txn = store.begin();
  const { members } = rowsOf({ members: [...cluster.bucket.values()], removed: [] });
  for (const [key, value] of members) txn.bucket('members').put(key, value);
  const row = utf8(confStateToJson(confStateOf(recorded)));
  txn.setConsistentIndex({ index: cluster.entries.length, term: TERM }, row);
  txn.end();
  await store.checkpoint();
  await store.close();
}

async function writeLog({ disk }: MemoryMember, { entries, snapshot }: OldCluster): Promise<void> {
  for (const folder of ['', '/snap', '/wal']) disk.makeDirectory(`/data/member${folder}`);
  const identity = encodeIdentity({ memberId: SELF, clusterId: 7n as ClusterId });
  const wal = await Wal.create('/data/member/wal', identity, {
    fileSystem: disk,
    segmentBytes: 64 * 1024,
  });
  wal.append({ entries, hardState: { term: TERM, vote: SELF, commit: toIndex(entries.length) } });
  await wal.sync();
  if (snapshot !== undefined) {
    await saveSnapshotFile('/data/member/snap', snapshot, disk);
    await wal.saveSnapshot(snapshot.meta);
  }
  await wal.close();
}

async function takeOver(cluster: OldCluster): Promise<MemoryMember> {
  const memory = MemoryMember.unopened();
  await writeStore(memory, cluster);
  await writeLog(memory, cluster);
  return memory;
}

function grownByLearners(): OldCluster {
  const cluster = new OldCluster();
  cluster.promote(cluster.add(true));
  cluster.promote(cluster.add(true));
  return cluster;
}

async function expectNoQuorum(memory: MemoryMember): Promise<void> {
  await memory.start();
  const call = memory.begin(kvService.put, kvService.put.request.encode(put('k', 'alone')));
  await memory.clock.advance(10_000);
  expect(call.end?.type).toBe('failed');
  expect(memory.member.peerApi.members().map((it) => it.isLearner)).toEqual([false, false, false]);
  await memory.stop();
}

describe('one of three voters, two of which are learners in the bucket', () => {
  it('acknowledges no write alone', async () => {
    await expectNoQuorum(await takeOver(grownByLearners()));
  });

  it('acknowledges none after release 0.2.0 has taken it over and cut the log', async () => {
    const cluster = grownByLearners();
    const confState = confStateOf([...cluster.bucket.values()]);
    const meta = { index: toIndex(cluster.entries.length), term: TERM, confState };
    cluster.snapshot = { meta, data: NO_BYTES };
    await expectNoQuorum(await takeOver(cluster));
  });
});

function randomStep(cluster: OldCluster, random: (bound: number) => number): void {
  const { id } = cluster.list[random(cluster.list.length)] ?? { id: SELF };
  const step = random(8);
  if (step < 2) cluster.add(random(3) > 0);
  else if (step < 4) cluster.promote(id);
  else if (step === 4) cluster.move(id);
  else if (step === 5) cluster.publish(id);
  else if (id !== SELF) cluster.remove(id, random(2) === 0);
}

it('finds the true members after any history, and again after a power failure', async () => {
  for (const seed of newSeeds(10, 25)) {
    const random = seededRandom(seed);
    const cluster = new OldCluster();
    for (let steps = random(30); steps > 0; steps--) {
      randomStep(cluster, random);
      if (random(15) === 0) cluster.takeSnapshot();
    }
    const memory = MemoryMember.unopened({ seed });
    // After a restore, the store's `confState` row still lists the members of the cluster that was backed up.
    const stranger = { id: 5n as MemberId, peerUrls: [], isLearner: false };
    const isRestored = random(3) === 0;
    const recorded = isRestored ? [{ ...stranger, name: '', clientUrls: [] }] : cluster.list;
    await writeStore(memory, cluster, recorded);
    for (let steps = random(4); steps > 0; steps--) randomStep(cluster, random);
    await writeLog(memory, cluster);

    const others = (members: readonly MemberRecord[]) => members.filter(({ id }) => id !== SELF);
    await memory.start();
    for (const restart of [() => memory.crash(), () => memory.restart(), () => memory.stop()]) {
      expect(others(memory.member.peerApi.members()), `seed ${seed}`).toEqual(others(cluster.list));
      await restart();
    }
    const store = await MvccStore.open(memory.backend.crash(memory.backend.unsyncedCommits));
    expect(Buffer.from(store.confState ?? []).toString(), `seed ${seed}`).toBe(
      confStateToJson(confStateOf(cluster.list)),
    );
    await store.close();
  }
});

describe('a snapshot', () => {
  it.each([
    ['a voter whose address is recorded nowhere', '{"Root":{"Children":{}}}', /its peer URLs/],
    ['a damaged v2 store', '{"Root":', /cannot read the v2 store/],
  ])('with %s is refused', async (_, data, reason) => {
    const cluster = grownByLearners();
    const meta = { index: toIndex(5), term: TERM, confState: confStateOf(cluster.list) };
    cluster.snapshot = { meta, data: utf8(data) };
    cluster.bucket.delete(SELF);
    await expect((await takeOver(cluster)).start()).rejects.toThrow(reason);
    expect(() => membershipBucketsOf(meta.confState, utf8(data))).toThrow(reason);
  });

  it("from an etcd leader gets the members of Raft's configuration, with their roles", () => {
    const cluster = grownByLearners();
    const truth = cluster.list;
    cluster.remove(cluster.add(false), true);
    const data = encodeV2Store({
      members: () => [...cluster.bucket.values()],
      removedIds: () => [9n as MemberId],
      clusterVersion: '3.6.0',
    });
    expect(decodeV2Store(data)?.members).toHaveLength(4);
    expect(membershipBucketsOf(confStateOf(truth), data)).toEqual(
      rowsOf({ members: truth, removed: [9n as MemberId] }),
    );
  });
});

describe('a v2 request in the log', () => {
  async function startAfter(...requests: readonly Uint8Array[]): Promise<MemoryMember> {
    const cluster = new OldCluster();
    cluster.add(true);
    const memory = await takeOver(cluster);
    for (const data of requests) await appendForeignEntry(memory.disk, '/data/member/wal', data);
    await memory.start();
    return memory;
  }

  it.each([false, true])('sets attributes and the cluster version (wrapped: %s)', async (wraps) => {
    const path = '/0/members/f000000000000002/attributes';
    const memory = await startAfter(
      v2Request('PUT', path, '{"name":"b","clientURLs":["http://b:2"]}', wraps),
      v2Request('PUT', '/0/version', '3.5.0', wraps),
      v2Request('QGET', '', '', wraps),
      v2Request('SYNC', '', '', wraps),
    );
    const request = MemberListRequest.create();
    const { members } = await memory.call(clusterService.memberList, request);
    expect(members[1]).toMatchObject({ name: 'b', clientURLs: ['http://b:2'] });
    expect(memory.member.view().clusterVersion).toBe('3.5.0');
    await memory.stop();
  });

  it('that writes a key stops the member, which names the key', async () => {
    const starting = startAfter(v2Request('PUT', '/1/config', 'x'));
    const failure = await starting.then(({ member }) => member.failed).catch((it: unknown) => it);
    expect(String(failure)).toContain("a write through etcd's v2 API (PUT /1/config)");
  });
});
