/** Checks that the continuous backup is set up on all members, up to date, and verified. */
import { bytesText } from '@kv/base/sizes';
import {
  checkEncryption,
  encrypts,
  refusesPlaintext,
  SET_RECIPIENTS,
  type Keeper,
} from './backup-encryption.js';
import { hasProblem } from './backup-problems.js';
import {
  everyMetrics,
  memberStep,
  memberTimeMs,
  restartsOf,
  type Cluster,
  type Responder,
} from './cluster.js';
import type { Finding, Limits, Notes } from './finding.js';
import { remedyInFolder } from './folder-advice.js';
import { DAY_MS, durationText, HOUR_MS, timeText } from './text.js';

/** The advice must not lead the operator of an encrypted backup to save a plain snapshot. */
const stopgapFor = (keeper: Keeper): string =>
  `Until that is fixed, take backups with \`kvctl snapshot save${encrypts(keeper) ? ' --recipient' : ''}\`.`;

export function checkBackup(cluster: Cluster, notes: Notes, limits: Limits): void {
  const keepers: Keeper[] = [];
  const without: Responder[] = [];
  for (const member of everyMetrics(cluster, notes)) {
    const { value: backup, failure } = member.endpoint.backup;
    if (member.metrics.isEtcd) notes.gap('etcd does not report its backups');
    else if (failure === undefined) keepers.push({ ...member, backup });
    else if (failure.kind === 'absent') without.push(member);
    else notes.gap(`the backup status of ${member.label} is unavailable: ${failure.reason}`);
  }
  const evidence = without.map(({ label }) => `${label} runs without --backup-dir`);
  const advice = 'Restart the members, one at a time, with the same --backup-dir.';
  // Only the writer knows why a backup fails. The others see the same files.
  const keeper = keepers.find(({ backup }) => backup.isWriter) ?? keepers[0];
  if (keeper === undefined) {
    if (without.length === 0) return;
    notes.find({
      id: 'backup-missing',
      summary: 'The cluster keeps no continuous backup.',
      evidence,
      advice: `${advice} Ignore this if you save snapshots on a schedule.`,
      ...remedyInFolder(cluster, { code: 'begin-backup' }),
    });
    return;
  }
  if (without.length > 0) {
    const summary = 'The backup stops whenever one of these members is the leader.';
    // A member reports a bucket without its `endpoint` parameter, and a relative path depends on the working directory.
    const { target } = keeper.backup;
    const restarts = target.startsWith('/')
      ? restartsOf(cluster, without, [`--backup-dir=${target}`])
      : [];
    notes.find({ id: 'backup-partial', summary, evidence, advice, restarts });
  }
  checkSharing(keeper, keepers, notes);
  checkAges(cluster, keeper, notes, limits);
  if (keeper.backup.loss !== undefined) {
    notes.find({
      id: 'backup-files-missing',
      summary: `Older files of the backup in ${keeper.backup.target} are missing.`,
      evidence: [`${keeper.label} reports: ${keeper.backup.loss}`],
      advice:
        'Run `kvutl snapshot list` on the backup to see what it can still restore. Find out what deleted the files, and put them back if you have a copy.',
    });
  }
  checkEncryption(keepers, notes);
  const others = keeper.endpoint.now.metrics.value?.otherBackupHistories ?? 0;
  if (others === 0) return;
  const bytes = keeper.endpoint.now.metrics.value?.otherBackupBytes;
  const size = bytes === undefined ? '' : `, with ${bytesText(bytes)}`;
  notes.find({
    id: 'backup-other-histories',
    summary: 'The backup holds histories that this cluster does not write.',
    evidence: [`${keeper.backup.target} holds ${others} of them${size}`],
    advice:
      'This is expected after a restore. Otherwise the cluster may have started without its data, or two clusters share the target. Compare them with `kvutl snapshot list`.',
  });
}

/** Every member lists the target. If the leader writes and another member sees no new files, they probably have different folders. */
function checkSharing(writer: Keeper, keepers: readonly Keeper[], notes: Notes): void {
  const { isWriter, problems = [], upToDateAtMs, target } = writer.backup;
  const isFailing = problems.some((problem) => problem !== 'expiry-failed');
  if (!isWriter || isFailing || upToDateAtMs === undefined) return;
  const apart = keepers.filter(
    ({ backup, endpoint }) => endpoint.read.value === true && hasProblem(backup, 'outdated'),
  );
  if (apart.length === 0) return;
  notes.find({
    id: 'backup-partial',
    summary: 'Not every member sees the backup that the leader writes.',
    evidence: [
      `${writer.label} writes to ${target}`,
      ...apart.map(({ label, backup }) => `${label} finds no new files in ${backup.target}`),
    ],
    advice:
      'Give all members the same target. A folder must be on shared storage, and mounted on every machine. If the backup has only just begun or resumed, run doctor again in a minute.',
  });
}

/** Only the leader writes the backup, so nothing is wrong with the target if the leader is etcd or has no `--backup-dir`. */
function remedyOfOutdated(
  { leader, responders }: Cluster,
  keeper: Keeper,
): Pick<Finding, 'advice' | 'steps'> {
  if (refusesPlaintext(keeper)) return { advice: SET_RECIPIENTS };
  const successor = responders.find(
    ({ state, endpoint }) =>
      !state.isLeader &&
      !state.isLearner &&
      endpoint.read.value === true &&
      endpoint.backup.value !== undefined,
  );
  const keepsNone =
    leader?.endpoint.now.metrics.value?.isEtcd === true ||
    leader?.endpoint.backup.failure?.kind === 'absent';
  if (leader === undefined || successor === undefined || !keepsNone) {
    return {
      advice: `Check that the leader can write to the target, and that the target has free space. ${stopgapFor(keeper)}`,
    };
  }
  return {
    advice: `Move the leadership to ${successor.label}, because the leader keeps no continuous backup. Writes pause briefly.`,
    steps: [memberStep(leader, ['move-leader', successor.state.id])],
  };
}

/** A shorter interval does not help a leader that cannot keep its present one. */
function remedyOfOverdue({ endpoint }: Keeper): Pick<Finding, 'advice' | 'restarts'> | undefined {
  const overdue = endpoint.now.metrics.value?.overdueTasks ?? [];
  if (!overdue.some(({ name }) => name === 'backup-verification')) return undefined;
  return { advice: 'Follow the advice of the finding task-overdue.', restarts: [] };
}

function checkAges(cluster: Cluster, keeper: Keeper, notes: Notes, limits: Limits): void {
  const { target, upToDateAtMs, verifiedAtMs, error } = keeper.backup;
  const nowMs = memberTimeMs(cluster, keeper);
  const uptimeMs = nowMs - (keeper.endpoint.now.metrics.value?.startedAtMs ?? 0);
  const age = (ms: number): string =>
    `${timeText(ms)}, ${durationText(Math.max(0, nowMs - ms))} ago`;
  const reported = error === '' ? [] : [`${keeper.label} reports: ${error}`];
  const cannotWrite = hasProblem(keeper.backup, 'write-failed');
  const targetFirst =
    cannotWrite || hasProblem(keeper.backup, 'no-space')
      ? 'First check that the target is writable and has free space, because the leader records the result there. '
      : '';

  const backupAgeMs = upToDateAtMs === undefined ? uptimeMs : nowMs - upToDateAtMs;
  if (backupAgeMs > limits.backupAgeMs || cannotWrite || hasProblem(keeper.backup, 'outdated')) {
    notes.find({
      id: 'backup-outdated',
      summary: `The backup in ${target} is not up to date.`,
      evidence: [
        upToDateAtMs === undefined
          ? 'no restore point is known'
          : `its newest restore point is ${age(upToDateAtMs)}`,
        ...reported,
      ],
      ...remedyOfOutdated(cluster, keeper),
    });
  } else if (upToDateAtMs === undefined) notes.gap('the first backup has not been written yet');

  if (hasProblem(keeper.backup, 'verification-failed')) {
    notes.find({
      id: 'backup-verification-failed',
      summary: `The backup in ${target} failed its restore verification.`,
      evidence: reported,
      advice: `${targetFirst}Run \`kvutl snapshot verify\` on the backup, and check that the leader has disk space for another copy of the store. ${stopgapFor(keeper)}`,
    });
    return;
  }
  if (hasProblem(keeper.backup, 'check-failed')) {
    notes.find({
      id: 'backup-verification-failed',
      summary: `The encrypted backup in ${target} failed its check for damaged and missing files.`,
      evidence: reported,
      advice: `${targetFirst}Run \`kvutl snapshot list\` on the backup to see what it can still restore. ${stopgapFor(keeper)}`,
    });
    return;
  }
  if (encrypts(keeper) || refusesPlaintext(keeper)) {
    const isRecent = verifiedAtMs !== undefined && nowMs - verifiedAtMs <= limits.verificationAgeMs;
    // No member can make this verification, so there is no reason to wait for a first one.
    if (isRecent || upToDateAtMs === undefined) return;
    notes.find({
      id: 'backup-unverified',
      summary: `No recent restore verification shows that a key opens the encrypted backup in ${target}.`,
      evidence: [
        verifiedAtMs === undefined
          ? 'it has never been verified with a key of its current recipients'
          : `it was last verified at ${age(verifiedAtMs)}`,
      ],
      advice:
        'Run `kvutl snapshot verify --identity` on the backup every day, on a machine that has the key.',
      ...remedyInFolder(cluster, { code: 'verify-backup' }),
    });
    return;
  }
  // The first verification follows the first full backup, so it does not take a whole verification interval to be overdue.
  const isOverdue =
    verifiedAtMs === undefined
      ? uptimeMs > Math.min(HOUR_MS, limits.verificationAgeMs)
      : nowMs - verifiedAtMs > limits.verificationAgeMs;
  if (isOverdue) {
    // Half of the limit leaves time for the verification itself, and for another attempt.
    const seconds = Math.max(1, Math.floor(Math.min(DAY_MS, limits.verificationAgeMs / 2) / 1000));
    const flag = `--backup-verify-interval=${seconds % 3600 === 0 ? `${seconds / 3600}h` : `${seconds}s`}`;
    const keepers = cluster.responders.filter(
      ({ endpoint }) => endpoint.backup.value !== undefined,
    );
    notes.find({
      id: 'backup-unverified',
      summary: `No recent restore verification shows that the backup in ${target} works.`,
      evidence: [
        verifiedAtMs === undefined
          ? 'it has never been verified'
          : `it was last verified at ${age(verifiedAtMs)}`,
      ],
      advice: `Set ${flag} on all members. To verify the backup once, run \`kvutl snapshot verify\` on it.`,
      restarts: restartsOf(cluster, keepers, [flag]),
      ...remedyOfOverdue(keeper),
    });
  } else if (verifiedAtMs === undefined) notes.gap('the backup has not been verified yet');
}
