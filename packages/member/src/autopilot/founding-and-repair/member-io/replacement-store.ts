/**
 * Fetches the leader's copy of the store, and makes the WAL refer to it. The files end up as if a snapshot had arrived just before a crash, so
 * the next start installs the store (`startup/storage.ts`).
 */
import { join } from 'node:path';
import { retry, sleep } from '@kv/base';
import { MvccStore } from '@kv/mvcc';
import { NONE, toIndex, toTerm, type SnapshotMeta } from '@kv/raft';
import { loadSnapshots, saveSnapshotFile, Wal } from '@kv/wal';
import type { ResolvedPorts } from '../../../member-ports.js';
import type { MemberConfig } from '../../../ports/member-config.js';
import { receivedName, RECEIVING } from '../../../snapshots/snapshot-inbox.js';
import { WITHOUT_DATA } from '../../../startup/abridged-log.js';
import type { DataDir } from '../../../startup/data-dir.js';
import { confStateOf } from '../../../state/conf-state.js';
import { Membership } from '../../../state/membership.js';
import type { Offered } from '../member-machine/types.js';
import { SPARE_BYTES } from '../rules.js';
import type { Asker } from './asker.js';

/** How often in a row the request for a part may fail before the member asks for a new copy. */
const PART_ATTEMPTS_MAX = 3;
const PART_RETRY_MS = 250;

export interface Transfer {
  readonly asker: Asker;
  readonly url: string;
  readonly offered: Offered;
  readonly onProgress: (doneBytes: number) => void;
}

/** Returns the room that a repair has, or undefined if it cannot be measured. */
export function freeBytesFor(
  { snapDir, walDir }: DataDir,
  { fileSystem }: ResolvedPorts,
): number | undefined {
  const [forStore, forLog] = [snapDir, walDir].map((directory) => {
    try {
      return fileSystem.freeBytes?.(directory);
    } catch {
      // The directory may have been deleted under the member.
      return undefined;
    }
  });
  // The WAL may have a disk of its own, on which only the spare room is needed.
  const free = (forLog ?? Infinity) < SPARE_BYTES ? forLog : forStore;
  return free !== undefined && Number.isFinite(free) ? Math.floor(free) : undefined;
}

/** Resolves with the position of the verified store, or with undefined if the transfer broke off. Throws if the copy is damaged. */
export async function fetchStore(
  transfer: Transfer,
  { snapDir }: DataDir,
  ports: ResolvedPorts,
): Promise<SnapshotMeta | undefined> {
  const { offered, onProgress } = transfer;
  const { fileSystem } = ports;
  const file = fileSystem.open(join(snapDir, RECEIVING), 'create');
  try {
    for (let offset = 0; offset < offered.bytes;) {
      onProgress(offset);
      const part = await fetchPart(transfer, offset, ports);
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

function fetchPart(
  { asker, url, offered }: Transfer,
  offset: number,
  { clock }: ResolvedPorts,
): Promise<Uint8Array | undefined> {
  return retry(
    (count) =>
      count > PART_ATTEMPTS_MAX ? undefined : asker.fetchPart(url, offered.index, offset),
    () => sleep(clock, PART_RETRY_MS),
  );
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
  const opened = await Wal.open(walDir, { ...options, abridge: WITHOUT_DATA });
  await using wal = opened.wal;
  const own = opened.recovered.hardState;
  const kept = own !== undefined && own.term >= term ? own : { term: toTerm(term), vote: NONE };
  const commit = toIndex(Math.max(meta.index, own?.commit ?? 0));
  await saveSnapshotFile(snapDir, { meta, data: new Uint8Array(0) }, fileSystem);
  await wal.saveSnapshot(meta);
  wal.append({ entries: [], hardState: { ...kept, commit } });
  await wal.sync();
}
