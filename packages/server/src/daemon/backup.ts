/** Starts the continuous backup if `--backup-dir` is set, and completes it when a standalone member stops. */
import { access } from 'node:fs/promises';
import { isAbsolute } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import {
  AgeError,
  BackupError,
  Catalogue,
  highestRevision,
  openPlace,
  openTarget,
  parseRecipients,
} from '@kv/backup';
import type { BackupTarget, ContinuousBackup } from '@kv/backup';
import { errorOf, systemClock, type Logger, type Metrics } from '@kv/base';
import { isMounted, UNKNOWN_MOUNT } from '@kv/base/mounts';
import { system } from '@kv/base/system';
import type { Member, MemberConfig } from '@kv/member';
import { CodedError } from '@kv/wire';
import { openBackup } from '../backup/open-backup.js';
import type { DaemonConfig } from '../config/daemon-config.js';
import { freeMemoryBytes } from './process-memory.js';
import { StartError } from './start-error.js';

/** How long a standalone member may take to complete its backup when it stops. */
const FINISH_MS = 60_000;

/** How long a forced start waits for the listing of the backup. The disaster may have hit the backup too. */
const LISTING_MS = 20_000;

class IncompleteBackupError extends CodedError<'io'> {}

export interface BackupOptions {
  readonly member: Pick<MemberConfig, 'dataDir'>;
  readonly daemon: Pick<DaemonConfig, 'backup'>;
  readonly logger: Logger;
  readonly isStandalone?: boolean;
}

/** The backup starts only after a join or a founding, which a member with an unusable recipient must not begin. */
export async function checkRecipients({ backup }: BackupOptions['daemon']): Promise<void> {
  if (backup?.recipients === undefined) return;
  await parseRecipients(backup.recipients).catch((error: unknown) => {
    if (!(error instanceof AgeError)) throw error;
    throw new StartError('discovery failed', `--backup-recipient: ${error.message}`, {
      cause: error,
    });
  });
}

/** Refuses a malformed address, or a bucket whose client is not installed. The target is not accessed, because it may be down for now. */
export async function checkBackupAddress({ backup }: BackupOptions['daemon']): Promise<void> {
  if (backup === undefined) return;
  const target = await openTarget(backup.address).catch(refuseTarget);
  target.close();
  if (backup.mount === UNKNOWN_MOUNT) return;
  if (backup.mount === undefined || (system.hasLinuxInterfaces && isAbsolute(backup.mount))) return;
  throw new StartError(
    'discovery failed',
    `KV_BACKUP_MOUNT must be the absolute path of a mount point on Linux, but is ${backup.mount}`,
  );
}

const MOUNT_POLL_MS = 1000;

/** Like `isMounted`, but first looks at a missing mount, because autofs mounts it only then. */
async function mounts(point: string): Promise<boolean> {
  if (!isMounted(point)) await access(`${point}/.`).catch(() => undefined);
  return isMounted(point);
}

/**
 * Resolves when the backup's file system is mounted. Only a member without data calls this: it would take an empty mount point for proof that
 * its cluster has never run, or for a backup from which nothing can be restored.
 */
export async function awaitBackupMount(
  { daemon: { backup }, logger }: Pick<BackupOptions, 'daemon' | 'logger'>,
  report: (progress: { readonly reason: string; readonly hint: string }) => void,
): Promise<void> {
  const mount = backup?.address.startsWith('s3://') === false ? backup.mount : undefined;
  if (mount === undefined || mount === UNKNOWN_MOUNT || (await mounts(mount))) return;
  const hint = `mount ${mount}. The member then continues by itself`;
  logger.log('warn', 'the member has no data, and waits for the mount of its backup', {
    mount,
    hint,
  });
  report({ reason: `it has no data, and ${mount}, which holds its backup, is not mounted`, hint });
  while (!(await mounts(mount))) await wait(MOUNT_POLL_MS);
}

/**
 * Resolves with the highest revision in any history of the backup, as a restore computes it. The survivor of a forced start may be older
 * than an earlier recovery. Without a usable backup, it resolves with 0.
 */
export async function highestRevisionInBackup({
  daemon: { backup },
  logger,
}: Pick<BackupOptions, 'daemon' | 'logger'>): Promise<number> {
  if (backup === undefined) return 0;
  const { promise: overdue, reject } = Promise.withResolvers<never>();
  let target: BackupTarget | undefined;
  let timer: { cancel(): void } | undefined;
  try {
    target = await openPlace({ ...backup, below: '' });
    timer = systemClock.after(LISTING_MS, () => {
      reject(new Error(`it was not listed within ${LISTING_MS / 1000} s`));
    });
    return highestRevision(new Catalogue(await Promise.race([target.list(), overdue])).histories);
  } catch (error) {
    logger.log(
      'warn',
      'cannot read the highest revision in the backup, so the default number of revisions is skipped',
      {
        error: errorOf(error).message,
        hint: 'revisions can repeat if the cluster was restored or recovered after this member last ran in it',
      },
    );
    return 0;
  } finally {
    timer?.cancel();
    target?.close();
  }
}

function refuseTarget(error: unknown): never {
  if (!(error instanceof BackupError)) throw error;
  throw new StartError('discovery failed', `--backup-dir: ${error.message}`, { cause: error });
}

export async function backupPort(
  { member: { dataDir }, daemon: { backup }, logger, isStandalone = false }: BackupOptions,
  member: Member,
  metrics: Metrics,
): Promise<ContinuousBackup | undefined> {
  if (backup === undefined) return undefined;
  try {
    return await openBackup(backup, member, {
      dataDir,
      isForced: member.isForced,
      isEmbedded: isStandalone,
      freeMemoryBytes,
      clock: systemClock,
      logger,
      metrics,
    });
  } catch (error) {
    await member.close();
    return refuseTarget(error);
  }
}

/**
 * Completes and closes the backup of a standalone member, which has no successor to do that and may never run for long. Returns an error if
 * the backup still lacks something.
 */
export async function finishBackup(
  backup: ContinuousBackup | undefined,
  member: Member,
): Promise<Error | undefined> {
  const startedMs = systemClock.monotonicMs();
  if (backup === undefined || (await backup.finish(FINISH_MS))) return undefined;
  const { target, error } = backup.status();
  const loss = member.loss();
  if (loss !== undefined) {
    const message = `the store is closed, and the backup in ${target} may lack its last writes: ${loss.message}`;
    return new IncompleteBackupError('io', message, { cause: loss });
  }
  const seconds = Math.ceil((systemClock.monotonicMs() - startedMs) / 1000);
  const reason = error || `it still lacked writes after ${seconds} s`;
  const message = `the store is closed and has all its writes, but the backup in ${target} is incomplete: ${reason}`;
  return new IncompleteBackupError('io', message);
}
