/**
 * Fetches the leader's copy of the store, and makes the WAL refer to it. The files end up as if a snapshot had arrived just before a crash, so
 * the next start installs the store (`startup/storage.ts`).
 */
import { join } from 'node:path';
import { MvccStore } from '@kv/mvcc';
import { NONE, toIndex, toTerm, type SnapshotMeta } from '@kv/raft';
import { loadSnapshots, saveSnapshotFile, Wal } from '@kv/wal';
import type { ResolvedPorts } from '../member-ports.js';
import { humanBytes } from '../ports/human-bytes.js';
import type { MemberConfig } from '../ports/member-config.js';
import type { Decision } from '../services/repair/protocol.js';
import { receivedName, RECEIVING, removeReceived } from '../snapshots/snapshot-inbox.js';
import type { DataDir } from '../startup/data-dir.js';
import { confStateOf } from '../state/conf-state.js';
import { Membership } from '../state/membership.js';
import type { Asker } from './asker.js';

export type Offered = Extract<Decision, { readonly type: 'store' }>;

/** The space that must remain for the WAL, which preallocates a segment. */
const SPARE_BYTES: number = 128 * 1024 * 1024;
/** How often in a row the request for a part may fail before the member asks for a new copy. */
const PART_ATTEMPTS_MAX = 3;

/** Returns what is missing, or undefined if there is room. A store on RocksDB or LevelDB is built from the copy, and so needs twice its size. */
export function lacksRoom(
  { bytes }: Offered,
  { snapDir }: DataDir,
  { fileSystem }: ResolvedPorts,
): string | undefined {
  removeReceived(fileSystem, snapDir);
  const neededBytes = 2 * bytes + SPARE_BYTES;
  const freeBytes = fileSystem.freeBytes?.(snapDir) ?? Infinity;
  return freeBytes >= neededBytes
    ? undefined
    : `the new store needs ${humanBytes(neededBytes)} beside the damaged one, and the disk of ${snapDir} has less free space`;
}

/** Resolves with the position of the verified store, or with undefined if the transfer broke off. Throws if the copy is damaged. */
export async function fetchStore(
  asker: Asker,
  url: string,
  offered: Offered,
  { snapDir }: DataDir,
  ports: ResolvedPorts,
): Promise<SnapshotMeta | undefined> {
  const { fileSystem } = ports;
  const file = fileSystem.open(join(snapDir, RECEIVING), 'create');
  try {
    for (let offset = 0; offset < offered.bytes;) {
      const part = await fetchPart(asker, url, offered.index, offset);
      if (part === undefined || part.length === 0) return undefined;
      for (let at = 0; at < part.length;) at += file.write(part.subarray(at), offset + at);
      offset += part.length;
    }
    await file.sync();
  } finally {
    file.close();
  }
  const path = join(snapDir, receivedName(toIndex(offered.index)));
  fileSystem.rename(join(snapDir, RECEIVING), path);
  await fileSystem.syncDirectory(snapDir);
  const meta = await verify(path, ports);
  return meta.index === offered.index ? meta : undefined;
}

async function fetchPart(
  asker: Asker,
  url: string,
  index: number,
  offset: number,
): Promise<Uint8Array | undefined> {
  for (let attempts = 0; attempts < PART_ATTEMPTS_MAX; attempts++) {
    try {
      return await asker.fetchPart(url, index, offset);
    } catch {
      await asker.wait('the leader did not send the next part of its store');
    }
  }
  return undefined;
}

/** Checks every record and row, before the damaged store is moved away. */
async function verify(path: string, ports: ResolvedPorts): Promise<SnapshotMeta> {
  await using store = await MvccStore.open(await ports.openImage(path));
  const pass = store.scrub();
  while (pass.step() === 'more') {
    await new Promise<void>((resolve) => {
      ports.clock.soon(resolve);
    });
  }
  const membership = new Membership(Infinity);
  membership.load((name) => store.bucket(name));
  const { index, term } = store.consistentIndex;
  return {
    index: toIndex(index),
    term: toTerm(term),
    confState: confStateOf(membership.members()),
  };
}

/**
 * Records the new store in the WAL as a snapshot. The entries after it stay if the log has the snapshot's last entry, and are dropped
 * otherwise, as Raft does with a leader's snapshot. The term and the vote stay, unless the leader's term is higher.
 */
export async function recordStore(
  meta: SnapshotMeta,
  { term }: Offered,
  { walDir, snapDir }: DataDir,
  { unsafeNoFsync }: MemberConfig,
  { fileSystem, walSegmentBytes }: ResolvedPorts,
): Promise<void> {
  const { snapshots } = await loadSnapshots(snapDir, fileSystem);
  const options = { fileSystem, fsync: !unsafeNoFsync, segmentBytes: walSegmentBytes, snapshots };
  const opened = await Wal.open(walDir, options);
  await using wal = opened.wal;
  const own = opened.recovered.hardState;
  const kept = own !== undefined && own.term >= term ? own : { term: toTerm(term), vote: NONE };
  const commit = toIndex(Math.max(meta.index, own?.commit ?? 0));
  await saveSnapshotFile(snapDir, { meta, data: new Uint8Array(0) }, fileSystem);
  await wal.saveSnapshot(meta);
  wal.append({ entries: [], hardState: { ...kept, commit } });
  await wal.sync();
}
