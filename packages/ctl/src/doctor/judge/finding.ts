/** What a check produces: findings with their remedies, and the reasons why it could not look at something. */

/** Scripts depend on these IDs and severities. Never rename one. */
export const SEVERITIES = {
  'endpoint-unreachable': 'warning',
  'endpoint-wrong-scheme': 'warning',
  'endpoint-balanced': 'info',
  'endpoint-proxy': 'warning',
  'credentials-refused': 'warning',
  'different-clusters': 'critical',
  'cluster-forked': 'critical',
  'no-quorum': 'critical',
  'no-fault-tolerance': 'warning',
  'single-voter': 'info',
  'even-voters': 'info',
  'member-down': 'warning',
  'member-in-maintenance': 'info',
  'member-not-started': 'warning',
  'member-unreachable': 'warning',
  'member-waiting': 'warning',
  'wal-deleted': 'critical',
  'member-cut-off': 'warning',
  'member-unhealthy': 'warning',
  'member-recovering': 'info',
  'peer-link-down': 'warning',
  'member-lagging': 'warning',
  'learner-not-promoted': 'info',
  'frequent-elections': 'warning',
  'leader-priorities': 'info',
  'leader-outranked': 'warning',
  'slow-disk': 'warning',
  'disk-space-low': 'warning',
  'slow-leader': 'warning',
  'clock-drift': 'warning',
  'local-clock-drift': 'info',
  'certificate-expired': 'critical',
  'certificate-expiring': 'warning',
  'certificate-name': 'warning',
  'certificate-untrusted': 'warning',
  plaintext: 'warning',
  'mixed-tls': 'warning',
  'mixed-versions': 'warning',
  'downgrade-enabled': 'warning',
  'takeover-refused': 'warning',
  'takeover-risk': 'info',
  'quota-nearly-full': 'warning',
  'quota-differs': 'warning',
  'prefix-quota-nearly-full': 'warning',
  'prefix-history-large': 'warning',
  fragmented: 'warning',
  'memory-nearly-full': 'warning',
  'client-memory-nearly-full': 'warning',
  'inodes-low': 'warning',
  'inodes-exhausted': 'critical',
  'descriptors-nearly-used': 'warning',
  'log-lines-dropped': 'info',
  'restart-required': 'warning',
  'alarm-nospace': 'critical',
  'alarm-corrupt': 'critical',
  'store-damaged': 'critical',
  'store-differs': 'critical',
  'stores-disagree': 'critical',
  'members-diverged': 'critical',
  'disk-rolled-back': 'critical',
  'log-conflict': 'critical',
  'lost-writes': 'warning',
  'may-found-again': 'warning',
  'autopilot-partial': 'warning',
  'repair-disabled': 'warning',
  'repair-in-progress': 'info',
  'repair-refused': 'warning',
  'compaction-denied': 'warning',
  'compaction-missing': 'warning',
  'task-overdue': 'warning',
  'tls-reload-failed': 'warning',
  'slow-watchers': 'warning',
  follower: 'info',
  'follower-lagging': 'warning',
  'follower-history-short': 'warning',
  'follower-open': 'warning',
  'promoted-without-users': 'critical',
  'promoted-restricted': 'info',
  'follower-kept-file': 'warning',
  'follower-stopped': 'critical',
  'follower-found-difference': 'critical',
  'promotion-risk': 'info',
  'backup-missing': 'info',
  'backup-partial': 'warning',
  'backup-outdated': 'warning',
  'backup-unverified': 'warning',
  'backup-verification-failed': 'critical',
  'backup-files-missing': 'warning',
  'backup-other-histories': 'info',
  'backup-plain-files': 'warning',
  'backup-recipients-differ': 'warning',
  recipe: 'info',
} as const;

export type FindingId = keyof typeof SEVERITIES;
export type Severity = (typeof SEVERITIES)[FindingId];

export const isFindingId = (text: string): text is FindingId => Object.hasOwn(SEVERITIES, text);

/** One run of kvctl, without the flags for TLS and credentials. */
export interface Step {
  readonly endpoints: readonly string[];
  readonly args: readonly string[];
}

/** A restart of one member with changed settings. */
export interface Restart {
  readonly memberId: string;
  readonly label: string;
  /** Each is a flag, as `--name=value` or `--name`, or an environment variable, as `NAME=value`. */
  readonly settings: readonly string[];
}

export interface Finding {
  readonly id: FindingId;
  readonly summary: string;
  readonly evidence: readonly string[];
  /** What to do. It warns about any step that cannot be undone. */
  readonly advice: string;
  /** Each step may run only if the one before it succeeded. Absent where kvctl cannot fix the problem. */
  readonly steps?: readonly Step[];
  /** In the order in which to restart the members. The advice must be complete without them, because they can be withheld. */
  readonly restarts?: readonly Restart[];
  /** The background task that the finding is about, and why it is overdue. */
  readonly task?: { readonly memberId: string; readonly name: string; readonly cause: string };
}

/** The limits that depend on how the operator has set up the backup. */
export interface Limits {
  readonly backupAgeMs: number;
  readonly verificationAgeMs: number;
}

/** Collects the outcome of one check. */
export class Notes {
  readonly findings: Finding[] = [];
  readonly gaps: Set<string> = new Set<string>();

  find(finding: Finding): void {
    this.findings.push(finding);
  }

  /** Records that the check could not look at something, so that it does not count as passed. */
  gap(reason: string): void {
    this.gaps.add(reason);
  }
}
