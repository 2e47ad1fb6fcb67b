/** The metrics of a member's health, and of the syncs that it is judged by. */
import type { Clock, Counter, Metrics } from '@kv/base';
import { HEALTH_CAUSES, HEALTH_STATES, type MemberHealth } from '../../ports/member-health.js';
import type { DiskWaits } from '../../replication/loop-parts.js';

const RECENT_MS = 60_000;

/** Returns the counter of actions. */
export function describeHealth(
  { metrics, clock }: { readonly metrics: Metrics; readonly clock: Clock },
  disk: DiskWaits,
  health: () => Pick<MemberHealth, 'state' | 'cause' | 'isAside'>,
): Counter {
  metrics.seriesOf?.(
    'gauge',
    'kv_server_health_state',
    "1 for the current state of the member's health, and 0 for the others.",
    'state',
    () => HEALTH_STATES.map((state) => [state, Number(state === health().state)]),
  );
  metrics.seriesOf?.(
    'gauge',
    'kv_server_health_cause',
    'Why the member is not healthy: 1 for the current cause, and 0 for the others.',
    'cause',
    () => HEALTH_CAUSES.map((cause) => [cause, Number(cause === health().cause)]),
  );
  metrics.gaugeOf(
    'kv_server_stepped_aside',
    '1 while the member sends its clients away, and 0 otherwise.',
    () => Number(health().isAside),
  );
  metrics.gaugeOf(
    'kv_disk_wal_sync_pending_seconds',
    'Age of the WAL sync in progress, or 0 if there is none.',
    () => disk.logSyncAgeMs / 1000,
  );
  metrics.gaugeOf(
    'kv_disk_wal_sync_recent_seconds',
    'Median duration of the last 16 WAL syncs within a minute, or 0 if there were none.',
    () => {
      const recent = disk.recentLogSyncs.filter(
        ({ endedMs }) => clock.monotonicMs() - endedMs <= RECENT_MS,
      );
      return (recent.sort((a, b) => a.tookMs - b.tookMs)[recent.length >> 1]?.tookMs ?? 0) / 1000;
    },
  );
  const actions = metrics.counter(
    'kv_server_health_actions_total',
    'Times that --step-aside made the member try to hand over, try to replace a silent leader, or send its clients away.',
    ['action'],
  );
  for (const action of ['hand-over', 'replace-leader', 'step-aside']) actions.inc(0, action);
  return actions;
}
