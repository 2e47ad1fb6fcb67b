/** Finds the log entries that etcd cannot apply, in a member's WAL and in its memory. It does not use the member's own bookkeeping. */
import type { Entry } from '@kv/raft';
import { readLog, readSnapshotFile, type FileSystem, type Recovered } from '@kv/wal';
import { WireReader } from '@kv/wire';
import type { Member } from '../member.js';

/** The lowest protobuf field number of the requests that we added to etcd's `InternalRaftRequest`. */
const FIRST_OWN_FIELD = 20_000;
/** The entries of the feature `repair` do not count, because it stays on while the simulator switches other features. */
const REPAIR_FIELDS: readonly number[] = [20_020, 20_021];

/** Returns the WAL contents that a member would recover from this disk, whose data directory is `/data`. */
export function recoveredFrom(fileSystem: FileSystem): Recovered {
  const snapshots = fileSystem
    .list('/data/member/snap')
    .filter((name) => name.endsWith('.snap'))
    .map((name) => readSnapshotFile(`/data/member/snap/${name}`, fileSystem).meta)
    .sort((a, b) => b.index - a.index);
  return readLog('/data/member/wal', { fileSystem, snapshots });
}

/** Returns the indexes of the entries that etcd cannot apply and that a restart would replay. */
export function ownEntriesOnDisk(fileSystem: FileSystem): readonly number[] {
  return recoveredFrom(fileSystem)
    .entries.filter(isOwn)
    .map(({ index }) => index);
}

/**
 * Returns the indexes of the entries that etcd cannot apply, and that the member has applied and could still send to a
 * follower.
 */
export function ownEntriesInMemory(member: Member): readonly number[] {
  const source = member.backupSource();
  const found: number[] = [];
  for (let index = source.position().index; ; index--) {
    const [entry] = source.entries(index, index, 1) ?? [];
    if (entry === undefined) return found;
    if (isOwn(entry)) found.unshift(index);
  }
}

function isOwn({ type, data }: Entry): boolean {
  if (type !== 'normal') return false;
  const reader = new WireReader(data);
  while (reader.next())
    if (reader.field >= FIRST_OWN_FIELD && !REPAIR_FIELDS.includes(reader.field)) return true;
  return false;
}
