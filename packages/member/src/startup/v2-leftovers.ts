/**
 * Handles what etcd 3.5's v2 API leaves in a data directory: v2 keys, which a takeover would lose, and v2 log entries,
 * on which etcd 3.7 panics.
 */
import { bufferOver } from '@kv/base';
import type { StoreContents } from '@kv/mvcc';
import { toIndex, toTerm, type Entry } from '@kv/raft';
import { loadSnapshots, readLog, Wal } from '@kv/wal';
import { MemberError } from '../ports/errors.js';
import type { Command } from '../requests/command.js';
import { decodeV2Command } from '../requests/v2-codec.js';
import { confStateOf } from '../state/conf-state.js';
import { Membership } from '../state/membership.js';
import { decodeV2Store } from '../state/v2-store.js';
import type { DataDir } from './data-dir.js';
import type { LogStart } from './log-start.js';
import { shortVersion } from './version-text.js';

/**
 * Matches the cluster versions 3.1 to 3.5, which mean that some member may still write v2 entries. Version 3.0 is
 * excluded, because it only means that the cluster has not decided on a version yet.
 */
const VERSION_WITH_V2 = /^3\.[1-5]\./;

/** Throws MemberError `unsupported_data` if applications have written through the v2 API. etcd 3.6 refuses such a directory too. */
export function assertNoV2Keys({ snapshot, entries }: LogStart): void {
  const keyCount = snapshot === undefined ? 0 : (decodeV2Store(snapshot.data)?.keyCount ?? 0);
  const write = entries.map(v2WriteOf).find((it) => it !== undefined);
  if (keyCount === 0 && write === undefined) return;
  const found = keyCount > 0 ? `${keyCount} in its snapshot` : `${String(write)} in its log`;
  throw new MemberError(
    'unsupported_data',
    `this member has keys of etcd's v2 API (${found}), which a takeover would lose: copy what you need to v3, ` +
      'restart every etcd member without --enable-v2, and then start with --v2-deprecation=write-only-drop-data',
  );
}

/**
 * Prepares a copy of a member's WAL for etcd 3.7, which panics on a v2 entry even if its database has already applied
 * it. etcd reads the WAL from the last snapshot record on, so adding a record at the store's consistent index hides
 * such entries.
 *
 * Throws MemberError `unsupported_data` if etcd 3.7 could still encounter a v2 entry.
 */
export async function hideV2Entries(
  { snapDir, walDir }: Pick<DataDir, 'snapDir' | 'walDir'>,
  contents: Pick<StoreContents, 'position' | 'rows'>,
): Promise<void> {
  const membership = membershipIn(contents);
  const { clusterVersion = '' } = membership;
  if (VERSION_WITH_V2.test(clusterVersion) && !membership.isAlone) {
    throw new MemberError(
      'unsupported_data',
      `the cluster version is ${shortVersion(clusterVersion)}, and etcd 3.7 panics beside members of that release: take over or remove ` +
        'them, and let this member run until /version shows the cluster version 3.6 or later',
    );
  }
  const { snapshots } = await loadSnapshots(snapDir);
  const { entries, hardState } = readLog(walDir, { snapshots });
  const last = entries.findLast((entry) => v2CommandOf(entry) !== undefined);
  if (last === undefined || hardState === undefined) return;
  const index = toIndex(contents.position.consistentIndex);
  if (last.index > index) {
    throw new MemberError(
      'unsupported_data',
      `entry ${last.index} of the log was written by etcd 3.5 and has not been applied, and etcd 3.7 would panic on it: ` +
        'start this member, wait until it is healthy, and stop it again',
    );
  }
  const { wal } = await Wal.open(walDir, { snapshots });
  try {
    // etcd ignores a snapshot record that is above the commit index. The commit index in the WAL can lag behind the
    // store, so raise it first.
    if (hardState.commit < index)
      wal.append({ entries: [], hardState: { ...hardState, commit: index } });
    const term = toTerm(contents.position.term);
    await wal.saveSnapshot({ index, term, confState: confStateOf(membership.members()) });
  } finally {
    await wal.close();
  }
}

function v2CommandOf({ type, data }: Entry): Command | undefined {
  return type === 'normal' ? decodeV2Command(bufferOver(data)) : undefined;
}

function v2WriteOf(entry: Entry): string | undefined {
  const command = v2CommandOf(entry);
  return command?.type === 'unsupported' ? command.v2Write : undefined;
}

function membershipIn(contents: Pick<StoreContents, 'rows'>): Membership {
  const membership = new Membership(Infinity);
  membership.load((name) => ({
    entries: () => contents.rows(name),
    get: (key) => [...contents.rows(name)].find(([it]) => Buffer.compare(it, key) === 0)?.[1],
  }));
  return membership;
}
