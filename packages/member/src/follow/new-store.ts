/** Fetches a snapshot of the source, and builds a follower's store from it. */
import { createHash } from 'node:crypto';
import { hexOf, stripDigest, type Clock, type Logger, type Random } from '@kv/base';
import { decodeLeaseRecord, encodeLeaseRecord } from '@kv/lease';
import { maintenanceService } from '@kv/proto';
import type { Row } from '@kv/snapshot';
import type { MemberConfig } from '../ports/member-config.js';
import {
  encodeJson,
  FOLLOW_BUMP_KEY,
  FOLLOW_RECORD_KEY,
  FOLLOW_TABLE,
  following,
  type FollowRecord,
} from '../requests/features/following.js';
import { Feed } from './feed.js';
import { FollowError } from './ports.js';
import type { FollowerFiles, FollowSettings, ReceivedSnapshot, SourceEndpoint } from './ports.js';
import type { SourceMembers } from './source-members.js';

/** A snapshot is given up after this time without a byte. While it is open, etcd cannot reuse free pages, so its file grows. */
const STALL_MS = 30_000;
/**
 * The limits of endpoints that need more than `STALL_MS`. A member of this store sends nothing while it prepares its snapshot, which takes
 * long if its store is large or its machine is busy. So each limit is twice the longest silence of the endpoint's last transfer.
 */
const stallLimitsMs = new WeakMap<SourceEndpoint, number>();
const SNAPSHOT_BACKOFF_CHECKS_MAX = 60;

export interface SnapshotParts {
  readonly members: SourceMembers;
  readonly files: FollowerFiles;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  readonly onProgress?: (doneBytes: number, totalBytes: number) => void;
}

export interface NewStoreParts extends SnapshotParts {
  readonly config: Pick<MemberConfig, 'name' | 'initialAdvertisePeerUrls'>;
  readonly settings: FollowSettings;
  readonly random: Random;
}

/** The pause after `failures` snapshots in a row have failed. Each attempt costs the source, so it grows quickly. */
export const snapshotBackoffMs = ({ checkIntervalMs }: FollowSettings, failures: number): number =>
  checkIntervalMs * Math.min(2 ** (failures - 1), SNAPSHOT_BACKOFF_CHECKS_MAX);

/** Writes a snapshot to a file as fast as it arrives, and verifies its digest. */
export async function fetchSnapshot(
  { files, clock, logger, signal, onProgress }: SnapshotParts,
  endpoint: SourceEndpoint,
): Promise<ReceivedSnapshot> {
  const { url } = endpoint;
  const stall = new AbortController();
  const startedMs = clock.monotonicMs();
  let heardMs = startedMs;
  let doneBytes = 0;
  let longestSilenceMs = 0;
  const limitMs = Math.max(STALL_MS, stallLimitsMs.get(endpoint) ?? 0);
  const timer = clock.every(STALL_MS / 10, () => {
    if (clock.monotonicMs() - heardMs < limitMs) return;
    stallLimitsMs.set(endpoint, 2 * limitMs);
    stall.abort(new FollowError('unavailable', `the snapshot from ${url} has stalled`));
  });
  async function* chunks(): AsyncGenerator<Uint8Array> {
    const { snapshot } = maintenanceService;
    for await (const message of endpoint.stream(
      snapshot,
      {},
      AbortSignal.any([signal, stall.signal]),
    )) {
      const { blob, remainingBytes } = snapshot.response.decode(message);
      const nowMs = clock.monotonicMs();
      longestSilenceMs = Math.max(longestSilenceMs, nowMs - heardMs);
      heardMs = nowMs;
      doneBytes += blob.length;
      onProgress?.(doneBytes, doneBytes + Number(remainingBytes));
      yield blob;
    }
  }
  const damaged = (): Error =>
    new FollowError('unavailable', `the snapshot from ${url} is incomplete or damaged`);
  try {
    const received = await files.receive(stripDigest(chunks(), createHash('sha256'), damaged));
    stallLimitsMs.set(endpoint, 2 * longestSilenceMs);
    const tookMs = Math.round(clock.monotonicMs() - startedMs);
    logger.log('info', 'received a snapshot of the source', {
      endpoint: url,
      bytes: doneBytes,
      took: `${tookMs}ms`,
    });
    return received;
  } catch (error) {
    stall.signal.throwIfAborted();
    throw error;
  } finally {
    timer.cancel();
  }
}

/**
 * Stages the files of a new follower, and returns a watch that began before the snapshot. It holds the events that arrive during the
 * conversion, so the source may compact meanwhile. `earlier` is what a previous store hands on.
 */
export async function stageNewStore(
  parts: NewStoreParts,
  earlier: Partial<FollowRecord> = {},
): Promise<Feed> {
  const { members, config, settings, clock, random } = parts;
  const [endpoint] = await members.survey();
  const timeMs = Math.floor(clock.wallMs());
  const revision = await members.revisionAt(endpoint);
  const record: FollowRecord = {
    sinceMs: timeMs,
    earlierRevisions: 0,
    hashesCompared: 0,
    hashRevision: 0,
    hashMs: 0,
    scanMs: 0,
    differences: [],
    ...earlier,
    sourceClusterId: hexOf(members.clusterId ?? 0n),
    // The follower fills it in when it has opened the store.
    snapshotRevision: 0,
    current: { timeMs, revision },
    usersMs: timeMs,
    isLocked: false,
  };
  const feed = new Feed(members, endpoint, revision, settings.bufferBytes);
  try {
    const snapshot = await fetchSnapshot(parts, endpoint);
    try {
      // The random token gives each store its own cluster ID and member ID, whatever the flags of the source's members are.
      const founder = {
        name: config.name,
        initialCluster: [{ name: config.name, peerUrls: config.initialAdvertisePeerUrls }],
        initialClusterToken: `follower-${random(2 ** 32)}-${random(2 ** 32)}`,
      };
      const lease = snapshot.rows('lease').map(withFullTtl);
      const rows = [[FOLLOW_RECORD_KEY, encodeJson(record)] as const];
      await snapshot.stage(founder, (founded) => ({
        ...founded,
        buckets: { ...founded.buckets, lease, alarm: [], cluster: [] },
        onlyFeature: { name: following.name, table: FOLLOW_TABLE, rows, bumpKey: FOLLOW_BUMP_KEY },
      }));
    } finally {
      await snapshot.discard();
    }
    return feed;
  } catch (error) {
    feed.abort(new Error('the store was not built'));
    throw error;
  }
}

/** A checkpoint of a lease's remaining time is out of date as soon as its holder renews it at the source. */
const withFullTtl = ([key, value]: Row): Row => [
  key,
  encodeLeaseRecord({ ...decodeLeaseRecord(value), remainingTtlSeconds: 0 }),
];
