/** Reads from the facts what is wrong with a member's disk and links, without regard to its peers' health. */
import type { Facts, PeerFacts } from './facts.js';
import type { Thresholds } from './thresholds.js';

const SLOW_SYNCS_MIN = 3;

export interface DiskSymptoms {
  readonly cause: 'disk-slow' | 'disk-stalled' | undefined;
  readonly isSuspect: boolean;
  /** The wait to compare with those of the peers. */
  readonly waitMs: number;
}

/** `runningMs` is the time since the member's last pause. A sync that seems older may have ended unnoticed. */
export function diskSymptomsOf(
  { disk, nowMs }: Facts,
  limits: Thresholds,
  extraMs: number,
  runningMs: number,
): DiskSymptoms {
  const pendingMs = Math.min(disk.logSyncAgeMs, runningMs);
  // The store's backpressure is normal under load, so it gets twice the time, and never counts as merely slow.
  const blockedMs = Math.max(pendingMs, Math.min(disk.storeWaitMs, runningMs) / 2);
  const slowMs = limits.unitMs + extraMs;
  const syncs = disk.recentLogSyncs;
  const lastGood = syncs.findLastIndex(
    ({ tookMs, endedMs }) => tookMs < slowMs || nowMs - endedMs > limits.recentMs,
  );
  const slow = syncs.slice(lastGood + 1).map(({ tookMs }) => tookMs);
  const waitMs = Math.max(blockedMs, slow.at(-1) ?? 0);
  if (pendingMs >= slowMs) slow.push(pendingMs);
  const totalMs = slow.reduce((sum, tookMs) => sum + tookMs, 0);
  const suspectMs = Math.max(blockedMs, slow.length > 1 ? totalMs : 0);
  const isSuspect = suspectMs >= limits.suspectMs - limits.unitMs + extraMs;
  if (blockedMs >= limits.stalledDiskMs + extraMs)
    return { cause: 'disk-stalled', isSuspect, waitMs };
  const isSlow =
    (slow.length >= SLOW_SYNCS_MIN ? totalMs : pendingMs) >= limits.slowDiskMs + extraMs;
  return { cause: isSlow ? 'disk-slow' : undefined, isSuspect, waitMs };
}

/**
 * A disk that has repeatedly been slow is not cured because it is idle, or because its next sync has only just begun. This returns
 * the symptoms of the last syncs in that case. They expire, because a cluster without writes would never see a quick sync.
 */
export function lastingSymptomsOf(
  { disk, nowMs }: Facts,
  limits: Thresholds,
): DiskSymptoms | undefined {
  const [earlier, last] = disk.recentLogSyncs.slice(-2);
  if (earlier === undefined || last === undefined) return undefined;
  const waitMs = Math.min(earlier.tookMs, last.tookMs);
  if (waitMs < limits.slowDiskMs || nowMs - last.endedMs > limits.unrestMs) return undefined;
  const cause = waitMs >= limits.stalledDiskMs ? 'disk-stalled' : 'disk-slow';
  return { cause, isSuspect: true, waitMs };
}

export function wasLastSyncSlow({ disk, nowMs }: Facts, limits: Thresholds): boolean {
  const last = disk.recentLogSyncs.at(-1);
  return (
    last !== undefined && last.tookMs >= limits.unitMs && nowMs - last.endedMs <= limits.recentMs
  );
}

/** The longest of the waits in progress, the last sync, and the other syncs of the last election timeout. */
export function longestDiskWaitMs({ disk, nowMs }: Facts, limits: Thresholds): number {
  const recent = disk.recentLogSyncs.filter(
    ({ endedMs }, at, all) =>
      nowMs - endedMs <= (at === all.length - 1 ? limits.recentMs : limits.timeoutMs),
  );
  return Math.max(disk.logSyncAgeMs, disk.storeWaitMs, ...recent.map(({ tookMs }) => tookMs));
}

/** Returns the latest time that enough peers have reached to form a quorum with this member. It is Infinity if none is needed. */
export function quorumTimeOf(
  { peers, quorum }: Facts,
  timeOf: (peer: PeerFacts) => number,
): number {
  return peers.map(timeOf).sort((a, b) => (a > b ? -1 : Number(a < b)))[quorum - 2] ?? Infinity;
}
