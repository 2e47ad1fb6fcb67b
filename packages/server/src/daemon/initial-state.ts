/** Builds the state with which a strict founding begins: the backup of `--initial-restore-from`, and the user root. */
import { createHash } from 'node:crypto';
import { rm } from 'node:fs/promises';
import { restoreAnyInThread } from '@kv/backup';
import { errorOf, type Logger } from '@kv/base';
import { enforce } from '@kv/base/preflight';
import { passwordOfFile, readSecretFile } from '@kv/base/secrets';
import { initialStateFolder, writeInitialState } from '@kv/member';
import type { MemberConfig, StartProgress } from '@kv/member';
import { SALT_BYTES } from '@kv/member/bcrypt';
import { hashWithSalt } from '../auth/password-hasher.js';
import type { DaemonConfig } from '../config/daemon-config.js';
import { systemText } from '../logging/sink.js';
import { codesOf, StartError } from './start-error.js';

const TITLE = 'failed to build the initial state';

/** See `RepairHost.prepareInitialState`. */
export async function prepareInitialState(
  member: MemberConfig,
  { initialState = {}, backup, bcryptCost }: DaemonConfig,
  logger: Logger,
  report: (progress: StartProgress) => void,
  supersedes: string | undefined,
): Promise<string> {
  const { name, dataDir, initialCluster, initialClusterToken } = member;
  const config = { name, dataDir, initialCluster, initialClusterToken };
  const { rootPasswordFile, hasRootWithoutPassword, restore } = initialState;
  const withoutFile = hasRootWithoutPassword === true ? '' : undefined;
  const rootHash =
    rootPasswordFile === undefined
      ? withoutFile
      : await hashOf(readRootPassword(rootPasswordFile, logger), member, bcryptCost);
  if (restore === undefined) {
    await rm(initialStateFolder(dataDir), { recursive: true, force: true });
    return writeInitialState({ config, rootHash });
  }
  const reason = 'all founders are empty, so it restores the backup of --initial-restore-from';
  report({ phase: 'founding', reason });
  logger.log('info', 'restoring a backup for the founding');
  const task = { ...restore, config, rootHash, backupAddress: backup?.address, supersedes };
  const restored = await restoreAnyInThread(task).catch((error: unknown) => {
    const hint = codesOf(error).includes('BackupError.locked')
      ? 'set --initial-restore-identity to the file with the private key, and start all founders again'
      : 'no cluster was founded, and the backup is unchanged. Correct the cause, and start all founders again. ' +
        'If all members have lost their data, restore the backup that they wrote instead, with "kvutl cluster recover" if the cluster has a folder';
    // The error has no cause, so that damage in the backup is not taken for damage to this member.
    throw new StartError(TITLE, `--initial-restore-from: ${errorOf(error).message}`, {
      hint,
    });
  });
  const { digest, point, bypassed, bumpRevision = restore.bumpRevision, checks = [] } = restored;
  enforce('restore', checks, logger);
  for (const problem of bypassed) {
    logger.log('warn', 'worked around a damaged file; no data is lost', { problem });
  }
  logger.log('info', 'restored a backup for the founding', {
    history: point?.history,
    entry: point?.index,
    revision: point?.revision,
    'bump-revision': bumpRevision,
  });
  return digest;
}

/** The first of several lines is easy to guess if it is a comment or the head of a PEM file, and may be very short in binary data. */
const NO_PASSWORD = /^#|^-----BEGIN |[\p{Cc}\ufffd]/u;

export function readRootPassword(path: string, logger: Logger): string {
  const hint =
    "--initial-root-password-file must name a file that this user can read, with root's password as its only line";
  let read: ReturnType<typeof passwordOfFile>;
  try {
    read = passwordOfFile(readSecretFile(path));
  } catch (error) {
    throw new StartError(TITLE, systemText('open', path, error), { hint });
  }
  const { password, hasMoreText } = read;
  if (password === '') throw new StartError(TITLE, `${path} is empty`, { hint });
  if (hasMoreText && (password.trim() === '' || NO_PASSWORD.test(password))) {
    const problem = `${path} has several lines, and the first does not look like a password`;
    throw new StartError(TITLE, problem, { hint });
  }
  if (hasMoreText)
    logger.log('warn', "only the first line of the file is root's password", { path });
  if (/^\s|\s$|[\p{Cc}\ufffd]/u.test(password)) {
    const message = "root's password begins or ends with a space, or is not printable UTF-8";
    logger.log('warn', message, { path });
  }
  return password;
}

/** All founders must write the same log entries, so the salt follows from the flags that they share. */
function hashOf(
  password: string,
  { initialCluster, initialClusterToken }: MemberConfig,
  cost: number | undefined,
): Promise<string> {
  const urls = initialCluster.flatMap(({ peerUrls }) => peerUrls).sort();
  const seed = createHash('sha256').update([initialClusterToken, ...urls].join());
  const salt = seed.digest().subarray(0, SALT_BYTES);
  return hashWithSalt(password, salt, cost);
}
