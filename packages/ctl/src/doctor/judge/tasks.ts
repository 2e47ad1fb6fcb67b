/** Reports the background tasks that a member finds overdue, with the remedy for each task and cause. */
import { everyMetrics, type Cluster } from './cluster.js';
import type { OverdueTask } from './facts.js';
import type { Finding, Notes } from './finding.js';
import { capitalized } from './text.js';

interface Remedy {
  /** Completes "Member a is overdue with ...". */
  readonly work: string;
  readonly slow: string;
  readonly failing?: string;
}

const BUSY = "Check the latency of the member's disk and its CPU load, or reduce the writes.";
const SLOW_TARGET = 'Check the latency and the bandwidth between the leader and the backup target.';
const WRITE_TARGET =
  'Check that the leader can write to the backup target, and that the target has free space.';
const NO_WRITES =
  'The leader does this through the Raft log. Check `kvctl alarm list`, and whether writes are slow or refused.';
const READ_LOG = "The member's log has the error.";

/** The keys are the values of `TaskName` in `@kv/base`, but for `tls-reload`, which has a finding of its own. */
export const REMEDIES: ReadonlyMap<string, Remedy> = new Map(
  Object.entries({
    'backup-log': { work: 'backing up its log', slow: SLOW_TARGET, failing: WRITE_TARGET },
    'backup-full': {
      work: 'a full backup',
      slow: `${SLOW_TARGET} If it cannot be faster, raise --backup-full-interval.`,
      failing: WRITE_TARGET,
    },
    'backup-verification': {
      work: 'verifying the backup',
      slow: `${SLOW_TARGET} If it cannot be faster, raise --backup-verify-interval.`,
      failing:
        'Check that the leader can read the backup, and has disk space and memory for another copy of the store.',
    },
    'backup-expiry': {
      work: 'deleting old backups',
      slow: SLOW_TARGET,
      failing: 'Allow the leader to delete files in the backup target, which grows until then.',
    },
    scrub: {
      work: 'scrubbing its store',
      slow: `${BUSY} For a very large store, raise --scrub-interval.`,
      failing: "Check the member's disk for read errors.",
    },
    'hash-check': {
      work: "comparing the members' hashes",
      slow: BUSY,
      failing:
        'Check that the leader reaches the other members, and time `kvctl endpoint hashkv --cluster`: each must hash its store within the request timeout, and before the next compaction.',
    },
    'auto-compaction': { work: 'its automatic compaction', slow: NO_WRITES },
    compaction: {
      work: 'removing compacted history',
      slow: `End any snapshot download that has stalled, and check --compaction-batch-limit and --compaction-sleep-interval. ${BUSY}`,
    },
    shrink: {
      work: 'shrinking its store',
      slow: 'Shrinking yields to writes. To return the space now, run `kvctl defrag` on the member.',
      failing: "Check the member's disk.",
    },
    'index-file': {
      work: 'saving its key index',
      slow: BUSY,
      failing:
        'Check the free space and the permissions of the data directory. Until then, a start takes longer.',
    },
    checkpoint: { work: 'syncing its store and deleting old WAL files', slow: BUSY },
    'lease-expiry': { work: 'revoking expired leases', slow: NO_WRITES },
    'idempotency-expiry': { work: 'expiring idempotency keys', slow: NO_WRITES },
    'quota-count': { work: 'counting the keys of a new quota', slow: NO_WRITES },
    'follower-checks': {
      work: "checking its source's leases, users and hashes, or its own history",
      slow: 'Check the load of the source, and the network to it.',
      failing:
        "Check that the source is healthy, and that the follower's user has the role root there.",
    },
  }),
);

const CAUSES: ReadonlyMap<string, string> = new Map([
  ['slow', 'it has not finished in time'],
  ['failing', 'its last attempt failed'],
  ['no-memory', 'the member lacks the memory for it'],
  ['no-space', 'the member lacks the disk space for it'],
]);

export const reportsTasks = ({ responders }: Cluster): boolean =>
  responders.some(({ endpoint }) => endpoint.now.metrics.value?.overdueTasks !== undefined);

export function checkTasks(cluster: Cluster, notes: Notes): void {
  for (const { label, metrics } of everyMetrics(cluster, notes)) {
    if (metrics.overdueTasks === undefined)
      notes.gap(`${label} does not report its background tasks`);
    for (const task of metrics.overdueTasks ?? []) {
      notes.find({
        ...findingOf(capitalized(label), task),
        task: { ...task, memberId: metrics.id },
      });
    }
  }
}

/** A newer member may report a task or a cause that this release does not know. */
function findingOf(subject: string, task: OverdueTask): Finding {
  const { name, cause } = task;
  if (name === 'tls-reload') {
    return {
      id: 'tls-reload-failed',
      summary: `${subject} cannot load a changed certificate, key, CA or revocation list.`,
      evidence: [
        'it still uses the previous contents, so a renewal or a revocation in that file has no effect',
      ],
      advice:
        "Correct the file that the member's log names. The member then loads it by itself. Do not restart the member before that, because it would not start.",
    };
  }
  const stopgap =
    name === 'backup-verification'
      ? ' Meanwhile, run `kvutl snapshot verify` on another machine.'
      : '';
  return {
    id: 'task-overdue',
    summary: `${subject} is overdue with ${REMEDIES.get(name)?.work ?? 'a background task'}.`,
    evidence: [`task ${name}: ${CAUSES.get(cause) ?? cause}`],
    advice: adviceFor(task) + stopgap,
  };
}

function adviceFor({ name, cause }: OverdueTask): string {
  if (cause === 'no-memory') return "Raise the member's memory limit, or make the store smaller.";
  if (cause === 'no-space')
    return "Free some space on the disk that the member's log names, or enlarge it.";
  const remedy = REMEDIES.get(name);
  if (remedy === undefined) return "Run the doctor of the member's release, which knows this task.";
  return cause === 'slow' || remedy.failing === undefined
    ? remedy.slow
    : `${READ_LOG} ${remedy.failing}`;
}
