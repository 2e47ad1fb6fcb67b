/** The thresholds of the health machine, which follow the configured timeouts. `docs/reference/health.md` states them for operators. */
import type { MemberConfig } from '../../ports/member-config.js';

export interface Thresholds {
  /** A heartbeat interval at the default ratio of the timeouts. A sync or a response that takes longer is slow. */
  readonly unitMs: number;
  /** The longest silence of a healthy leader, which omits spare heartbeats. */
  readonly usualSilenceMs: number;
  /** The silence after which a leader is replaced. */
  readonly replaceMs: number;
  /** The trouble after which the peers are asked. Idle followers may respond to their leader almost this rarely. */
  readonly suspectMs: number;
  /** For how long the peers must have done better, or no better. */
  readonly confirmMs: number;
  /** The time that slow syncs must add up to. Single syncs of a few hundred milliseconds are common on healthy disks. */
  readonly slowDiskMs: number;
  readonly stalledDiskMs: number;
  /** An election timeout at the default ratio. After it, a link counts as broken. */
  readonly timeoutMs: number;
  /** The longest silence that Raft, with its randomized timeout, may sit out without an election. */
  readonly electionMsMax: number;
  /** For how long a peer's report about its links counts. Few reports get through a lossy link. */
  readonly linkReportMs: number;
  readonly probationMsMin: number;
  readonly probationMsMax: number;
  /** For how long a sync or a recovery counts as recent. */
  readonly recentMs: number;
  /** The period in which changes of leader are counted, and for which an idle disk keeps a bad record. */
  readonly unrestMs: number;
}

/** A stall fails readiness probes without any flag, so short timeouts must not make an ordinary sync count as one. */
const STALLED_DISK_MS_MIN = 1000;

export function thresholdsOf(
  config: Pick<MemberConfig, 'heartbeatIntervalMs' | 'electionTimeoutMs'>,
): Thresholds {
  const unitMs = Math.max(config.heartbeatIntervalMs, config.electionTimeoutMs / 10);
  return {
    unitMs,
    usualSilenceMs: 2 * unitMs,
    replaceMs: 3.5 * unitMs,
    suspectMs: 5 * unitMs,
    confirmMs: 2 * unitMs,
    slowDiskMs: 7 * unitMs,
    stalledDiskMs: Math.max(10 * unitMs, STALLED_DISK_MS_MIN),
    timeoutMs: 10 * unitMs,
    electionMsMax: 20 * unitMs,
    linkReportMs: 50 * unitMs,
    probationMsMin: 20 * unitMs,
    probationMsMax: 160 * unitMs,
    recentMs: 100 * unitMs,
    unrestMs: 300 * unitMs,
  };
}
