/**
 * A feature with replicated tables needs only its own module and a line in the list of features. This test declares such a feature,
 * adds it to the list from outside, and follows its tables through whole members in memory.
 */
import { textOf, utf8 } from '@kv/base';
import { MvccStore, StoreContents } from '@kv/mvcc';
import { encodeFeatureSet, featureSetKey } from '@kv/mvcc/internal';
import { MemoryBackend } from '@kv/mvcc/testing';
import { AlarmRequest_AlarmAction, AlarmType, kvService, maintenanceService } from '@kv/proto';
import { FeatureStatus_State as State, featuresService } from '@kv/proto/features';
import { readDatabase, type ByteSource } from '@kv/snapshot';
import { afterEach, expect, it, vi } from 'vitest';
import { defaultMemberConfig } from './ports/member-config.js';
import { noPeers } from './ports/peer-transport.js';
import { Proposer } from './replication/proposer.js';
import { featuresOfEtcd, featuresUsedIn } from './requests/features.js';
import { featureField } from './requests/features/define.js';
import type { FeatureEntry } from './requests/feature.js';
import type * as list from './requests/features/list.js';
import type { Outcome } from './requests/outcome.js';
import { findExportObstacle } from './startup/export-obstacle.js';
import { Replay } from './startup/replay.js';
import { restoreOn } from './startup/restore.js';
import { MemoryCluster, MemoryMember, type MemoryMemberOptions } from './testing/index.js';
import { ownEntriesOnDisk, recoveredFrom } from './testing/own-entries.js';
import { put } from './testing/requests.js';

/** Stands for the daemon's command-line flag that asks for the test's feature. A member reads it when it starts. */
const flag = vi.hoisted(() => ({ isSet: true }));

/** This block is what the module of a real feature would contain. */
const { NOTES, ADD_NOTE, EXPIRE_NOTES, notes } = await vi.hoisted(async () => {
  const { defineEntry, defineFeature } = await import('./requests/features/define.js');
  const NOTES = 'table/notes' as const;
  const text = {
    encode: (value: string) => Buffer.from(value),
    decode: (bytes: Buffer) => bytes.toString(),
  };
  /** Stores a note under its text, with the current revision. The result is the revision of an earlier note with that text. */
  const ADD_NOTE = defineEntry<string>({
    ...text,
    field: 29_001,
    name: 'AddNote',
    costBytes: (note) => note.length,
    apply(note, { table, revision }) {
      const earlier = table(NOTES).get(Buffer.from(note));
      if (earlier === undefined) table(NOTES).put(Buffer.from(note), Buffer.from(`${revision}`));
      return earlier;
    },
  });
  /** Deletes the notes that sort after the given text. */
  const EXPIRE_NOTES = defineEntry<string>({
    ...text,
    field: 29_002,
    name: 'ExpireNotes',
    apply(after, { table }) {
      for (const [key] of table(NOTES).entries(Buffer.from(after))) table(NOTES).delete(key);
      return undefined;
    },
  });
  const notes = defineFeature({
    name: 'notes',
    release: '9.0.0',
    flag: '--notes',
    isWanted: () => flag.isSet,
    turnOnField: 29_000,
    entries: [ADD_NOTE, EXPIRE_NOTES],
    tables: [NOTES],
  });
  return { NOTES, ADD_NOTE, EXPIRE_NOTES, notes };
});

vi.mock('./requests/features/list.js', async (original) => ({
  FEATURES: [...(await original<typeof list>()).FEATURES, notes],
}));

/**
 * Longer than the leader needs to turn a feature on, and than members need to discard a disabled feature's log entries.
 */
const SETTLE_MS = 2000;
const NAME = { name: notes.name };

const drafts = vi.spyOn(Proposer.prototype, 'draft');

let stop: () => Promise<void> = () => Promise.resolve();
afterEach(async () => {
  await stop();
  drafts.mockClear();
  flag.isSet = true;
});

async function openAlone(options: MemoryMemberOptions = {}): Promise<MemoryMember> {
  const member = await MemoryMember.open(options);
  stop = () => (member.isOpen ? member.stop() : Promise.resolve());
  await member.clock.advance(SETTLE_MS);
  return member;
}

/**
 * Proposes an entry as the feature's service would. The test has no such service, so it sends a put and takes the
 * member's proposer from a spy on that call.
 */
async function propose(
  member: MemoryMember,
  entry: FeatureEntry<string>,
  request: string,
): Promise<Outcome | string> {
  member.begin(kvService.put, kvService.put.request.encode(put('k', 'v')));
  await member.clock.settle();
  const proposer = drafts.mock.contexts.at(-1) as Proposer;
  const draft = proposer.draft(entry.field, entry.encode(request));
  const outcome = new Promise<Outcome | string>((resolve) => {
    proposer.propose(draft, { applied: resolve, failed: resolve });
  });
  await member.clock.settle();
  return outcome;
}

const rowsIn = (store: MvccStore): string[] =>
  Array.from(store.table(NOTES).entries(), ([key, value]) => `${textOf(key)}=${textOf(value)}`);

/** Stops the member, opens a copy of its store, and starts the member again. */
async function storeOf(member: MemoryMember): Promise<MvccStore> {
  await member.stop();
  const store = await MvccStore.open(member.backend.crash(member.backend.unsyncedCommits));
  await member.start();
  await member.clock.advance(SETTLE_MS);
  return store;
}

const exportObstacleOf = ({ backend, disk }: MemoryMember): string | undefined =>
  findExportObstacle(backend.crash(backend.unsyncedCommits), recoveredFrom(disk).entries);

it('applies entries to the table, returns their results, and keeps the rows over a restart and a power loss', async () => {
  const member = await openAlone();
  for (const note of ['c', 'a', 'b']) await propose(member, ADD_NOTE, note);
  await member.restart();
  const outcome = { type: 'featureEntry', revision: 5, result: Uint8Array.from(utf8('3')) };
  expect(await propose(member, ADD_NOTE, 'a')).toEqual(outcome);
  await propose(member, EXPIRE_NOTES, 'b');
  await member.crash({ disk: 'none', commitsKept: 0 });
  expect(rowsIn(await storeOf(member))).toEqual(['a=3', 'b=4']);
});

it('keeps the entry of a feature that is off out of the log, where it would stop an older member', async () => {
  flag.isSet = false;
  const member = await openAlone();
  expect(await propose(member, ADD_NOTE, 'a')).toEqual({ type: 'featureOff' });
  expect([ownEntriesOnDisk(member.disk), member.backend.formats.current]).toEqual([[], 1]);
});

it('refuses to propose an entry that no feature lists, and goes on serving', async () => {
  const member = await openAlone();
  const unlisted = { ...ADD_NOTE, field: featureField(29_003) };
  await expect(propose(member, unlisted, 'a')).rejects.toThrow(/`entries`.*field=29003/);
  expect(await propose(member, ADD_NOTE, 'a')).toMatchObject({ type: 'featureEntry' });
});

it('waits until every member supports the feature, and leaves revision times on', async () => {
  flag.isSet = false;
  const cluster = await MemoryCluster.open(3, { revisionTimesIntervalMs: 100 });
  stop = () => cluster.stop();
  await cluster.clock.advance(SETTLE_MS);
  const [older] = cluster.members;
  if (older === undefined) throw new Error('there are three');
  older.newestFormat = 3;
  flag.isSet = true;
  for (const member of cluster.members) await member.restart();
  await cluster.leader();
  await cluster.clock.advance(SETTLE_MS);
  expect(cluster.members.map(({ backend }) => backend.formats.current)).toEqual([2, 2, 2]);

  older.newestFormat = undefined;
  await older.restart();
  await cluster.leader();
  await cluster.clock.advance(SETTLE_MS);
  expect(featuresUsedIn(await storeOf(older))).toEqual(['notes', 'revision-times', 'feature-set']);
});

it('sends the table in a snapshot to a follower that is too far behind', async () => {
  const cluster = await MemoryCluster.open(3, { snapshotCount: 5, snapshotCatchupEntries: 1 });
  stop = () => cluster.stop();
  await cluster.clock.advance(SETTLE_MS);
  const leader = await cluster.leader();
  const [follower] = cluster.others(leader);
  if (follower === undefined) throw new Error('there are three');
  await propose(leader, ADD_NOTE, 'z');
  await follower.stop();
  await propose(leader, EXPIRE_NOTES, 'y');
  await propose(leader, ADD_NOTE, 'a');
  const { index } = leader.member.backupSource().position();
  for (let n = 0; n < 12; n++) {
    await leader.call(kvService.put, put('k', 'v'));
    await cluster.clock.advance(200);
  }
  expect(leader.member.backupSource().entries(index, index, 1)).toBeUndefined();
  await follower.start();
  await cluster.clock.advance(SETTLE_MS);
  expect(rowsIn(await storeOf(follower))).toEqual(['a=4']);
});

async function backUp(member: MemoryMember) {
  const source = member.member.backupSource();
  const image = await source.exportImage(new AbortController().signal);
  const chunks: Uint8Array[] = [];
  for await (const chunk of image.chunks) chunks.push(chunk);
  await image.close();
  const bytes = Buffer.concat(chunks);
  const file: ByteSource = {
    name: 'backup',
    bytes: bytes.length,
    read: (at, length) => bytes.subarray(at, at + length),
  };
  return { file, image };
}

it('puts the table into a backup, restores it, and replays later entries onto it', async () => {
  const member = await openAlone();
  // Neither an empty key nor one of 40,000 bytes could be stored unchanged in etcd's database format (bbolt).
  const long = 'l'.repeat(40_000);
  for (const note of ['', long]) await propose(member, ADD_NOTE, note);
  const source = member.member.backupSource();
  const { file, image } = await backUp(member);
  await propose(member, ADD_NOTE, 'z');

  const restored = new MemoryBackend();
  await readDatabase(file, restored, { keepsTables: true });
  await using replay = await Replay.open(restored);
  const from = image.consistentIndex.index + 1;
  replay.apply(source.entries(from, source.position().index, Infinity) ?? []);
  expect(rowsIn(replay.store)).toEqual(['=2', `${long}=3`, 'z=4']);

  // Read the same backup file as if it came from an etcd member. Such a cluster cannot use the feature, so the table
  // stays empty.
  const imported = new MemoryBackend();
  await readDatabase(file, imported);
  await using store = await MvccStore.open(imported);
  expect([rowsIn(store), featuresUsedIn(store)]).toEqual([[], ['feature-set']]);
});

it.each([
  ['changed', /checksum of row 61 of bucket table\/notes/],
  ['lost', /its rows are not those that were written/],
])('finds a %s row at the start and when it copies the store', async (damage, message) => {
  const member = await openAlone();
  await propose(member, ADD_NOTE, 'a');
  await member.stop();
  const backend = member.backend.crash(member.backend.unsyncedCommits);
  const stored = backend.readRow(NOTES, utf8('a')) ?? expect.unreachable('the row was written');
  backend.begin();
  if (damage === 'lost') backend.deleteRow(NOTES, utf8('a'));
  else backend.writeRow(NOTES, utf8('a'), stored.with(0, 0));
  backend.commit();
  expect(() => new StoreContents(backend)).toThrow(message);
  member.backend = backend;
  await expect(member.start()).rejects.toThrow(message);
});

it('refuses an entry that costs space during a NOSPACE alarm, but not one that frees space', async () => {
  const member = await openAlone();
  await member.call(maintenanceService.alarm, {
    action: AlarmRequest_AlarmAction.ACTIVATE,
    memberID: member.member.view().memberId,
    alarm: AlarmType.NOSPACE,
  });
  expect(await propose(member, ADD_NOTE, 'a')).toEqual({ type: 'rejected', reason: 'noSpace' });
  expect(await propose(member, EXPIRE_NOTES, '')).toMatchObject({ type: 'featureEntry' });
});

it('is listed, prevents an export, and is turned off with its rows and entries', async () => {
  let required: readonly string[] = [];
  const requireFeatures = (names: readonly string[]): void => {
    required = names;
  };
  const member = await openAlone({ peers: () => ({ ...noPeers, requireFeatures }) });
  const stateOf = async (): Promise<State | undefined> => {
    const { features } = await member.call(featuresService.list, {});
    return features.find(({ name }) => name === notes.name)?.state;
  };
  await propose(member, ADD_NOTE, 'a');
  expect(await stateOf()).toBe(State.ENABLED);
  expect(exportObstacleOf(member)).toMatch(/`kvctl feature disable notes`.*release 9\.0\.0/);

  // Propose a note right behind the entry that disables the feature, so that it reaches the log and is applied too late.
  const late = vi.fn();
  const proposals = vi.spyOn(Proposer.prototype, 'propose');
  proposals.mockImplementationOnce(function (this: Proposer, draft, waiter) {
    proposals.mockRestore();
    this.propose(draft, waiter);
    this.propose(this.draft(ADD_NOTE.field, ADD_NOTE.encode('late')), {
      applied: late,
      failed: late,
    });
    expect(late).not.toHaveBeenCalled();
  });
  await member.call(featuresService.disable, NAME);
  await member.clock.settle();
  expect(late.mock.calls[0]?.[0]).toEqual({ type: 'featureOff' });
  // Peers must support the feature until its entries are discarded from the log, because the member could still send
  // them.
  expect(required).toContain(notes.name);
  await member.clock.advance(SETTLE_MS);
  expect(await stateOf()).toBe(State.DISABLED);
  expect(featuresOfEtcd).toEqual(expect.arrayContaining([...required]));
  expect([ownEntriesOnDisk(member.disk), exportObstacleOf(member)]).toEqual([[], undefined]);
  expect(rowsIn(await storeOf(member))).toEqual([]);

  await member.call(featuresService.enable, NAME);
  await member.clock.advance(SETTLE_MS);
  await propose(member, ADD_NOTE, 'b');
  expect(rowsIn(await storeOf(member))).toEqual(['b=3']);
});

it('refuses to start on, or to export, a store that uses a feature of a newer release', async () => {
  const member = await openAlone();
  await member.stop();
  member.backend = member.backend.crash(member.backend.unsyncedCommits);
  const store = await MvccStore.open(member.backend);
  const txn = store.begin();
  const set = { enabled: ['later'], disabled: [], purgeIndex: 0 };
  txn.bucket('meta').put(featureSetKey, encodeFeatureSet(set));
  txn.end();
  await store.close();
  expect(exportObstacleOf(member)).toContain('the cluster uses later');
  await expect(member.start()).rejects.toThrow('feature later, which this release does not know');
});

it('refuses to restore a backup that uses a feature of a newer release', async () => {
  const member = await openAlone();
  const { file } = await backUp(member);
  const bytes = Buffer.from(file.read(0, file.bytes));
  // The feature gets a name of the same length that this release does not know.
  const newer = Buffer.from(bytes.toString('latin1').replaceAll('notes', 'later'), 'latin1');
  const restoring = restoreOn(
    { fileSystem: member.disk, openBackend: () => Promise.resolve(new MemoryBackend()) },
    { ...file, read: (at, length) => newer.subarray(at, at + length) },
    { config: { ...defaultMemberConfig, dataDir: '/restored', walDir: '/restored/member/wal' } },
  );
  await expect(restoring).rejects.toThrow('the backup uses the feature later');
});
