/** The labels of the metric `kv_task_overdue`. `kvctl doctor` has a remedy for each. */

export type TaskName =
  | 'backup-log'
  | 'backup-full'
  | 'backup-verification'
  | 'backup-expiry'
  | 'scrub'
  | 'hash-check'
  | 'auto-compaction'
  | 'compaction'
  | 'shrink'
  | 'index-file'
  | 'checkpoint'
  | 'lease-expiry'
  | 'idempotency-expiry'
  | 'quota-count'
  | 'follower-checks'
  | 'tls-reload';

/** `slow` means that no attempt has failed: a run is still in progress, or has not begun. The last two mean that runs are skipped. */
export type OverdueCause = 'slow' | 'failing' | 'no-memory' | 'no-space';
