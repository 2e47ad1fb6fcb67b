/** Checks whether a stopped member has features or log entries that prevent exporting its data directory for etcd. */
import { StoreContents, type StoreSource } from '@kv/mvcc';
import type { Entry } from '@kv/raft';
import { bufferOver } from '@kv/base';
import {
  featureOfEntry,
  featureSet,
  featuresOfEtcd,
  releaseWith,
  switchableFeatures,
} from '../requests/features.js';
import { following } from '../requests/features/following.js';
import { RequestField, requestIn } from '../requests/request-field.js';
import { decodeLeaseCheckpoint } from '../requests/state-codec.js';
import { featuresOf } from './store-features.js';

/**
 * Returns a message that explains why etcd could not replace this member and what to do about it, or undefined if it
 * could. `entries` are the WAL entries that a start would replay, whether committed or not. This changes nothing on
 * disk. Throws MvccError `corrupt` if the store is damaged.
 */
export function findExportObstacle(
  store: StoreSource,
  entries: readonly Entry[],
): string | undefined {
  const { enabled, disabled, purgeIndex } = featuresOf(store);
  // Check the WAL's entries too. The WAL can be ahead of the store, so it may hold the only sign that a feature is in
  // use.
  const logged = new Set(entries.flatMap((entry) => featureOfEntry(entry)?.name ?? []));
  const turningOn = switchableFeatures
    .map(({ name }) => name)
    .filter((name) => logged.has(name) && !disabled.includes(name));
  const inUse = [...new Set([...enabled, ...turningOn])].filter(
    (name) => !featuresOfEtcd.includes(name),
  );
  if (inUse.length > 0) {
    const commands = inUse.map((name) => `\`kvctl feature disable ${name}\``).join(' and ');
    const ifFollower = inUse.includes(following.name)
      ? '. A follower refuses these commands until it is promoted. To get its data into etcd without a promotion, run `kvctl snapshot save` at the follower and restore that file'
      : '';
    return (
      `the cluster uses ${inUse.join(', ')}, which etcd does not have. Start this member again, run ${commands} ` +
      `(all members need ${releaseWith([featureSet.name, ...inUse])}), then stop the member and export it${ifFollower}`
    );
  }
  if (purgeIndex === 0 && logged.size === 0) return pendingCheckpoint(store, entries);
  const change = disabled.length > 0 ? `disabling ${disabled.join(', ')}` : 'a change of features';
  return (
    `${change} is not complete: the log of this or another member may hold entries that etcd cannot apply. ` +
    'Start this member again, wait until `kvctl feature list` no longer says that it is waiting, then stop the member and export it'
  );
}

/** The exported database has no lease checkpoints, but etcd would apply one that is only in the log, and never clear it. */
function pendingCheckpoint(store: StoreSource, entries: readonly Entry[]): string | undefined {
  const last = entries.findLast(setsCheckpoint);
  if (last === undefined || last.index <= new StoreContents(store).position.consistentIndex)
    return undefined;
  return (
    `entry ${last.index} of the log has not been applied, and holds the remaining time of a lease, with which etcd would expire ` +
    'that lease early. Start this member again, wait until it is healthy, then stop the member and export it'
  );
}

function setsCheckpoint({ type, data }: Entry): boolean {
  if (type !== 'normal' || data.length === 0) return false;
  const { field, request } = requestIn(bufferOver(data));
  if (field !== RequestField.leaseCheckpoint) return false;
  return decodeLeaseCheckpoint(request).checkpoints.some((each) => each.remainingTtlSeconds > 0);
}
