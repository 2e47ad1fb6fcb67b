/** The one error class of this package, and the mapping from a failed system call to it. */
import { constants } from 'node:os';
import { systemCode } from '@kv/base/files';
import { brandError, CodedError } from '@kv/wire';

/**
 * - `exists`: a log is already there; `not-found`: none is, or an open log was deleted or moved.
 * - `io`: a call of the file system failed; `no-space`: one failed, a flush among them, because the disk is full or a
 *   quota or size limit is reached; `sync-failed`: a flush to disk failed otherwise. A log never repeats a failed call.
 *   A log that is open elsewhere is refused with `io`, and a `cause` whose code is `EBUSY`. A Node that is too old causes `io` too.
 * - `dead`: an earlier write or sync failed (`cause`), so this log accepts nothing any more; `closed`: after `close()`.
 * - `backlog`: more un-synced bytes than `unsyncedBytesMax`.
 * - `crc-mismatch`, `corrupt`: acknowledged data is damaged; `unknown-record`: a type that this version does not know.
 * - `sequence-gap`: a segment is missing; `entry-gap`: an index is missing.
 * - `metadata-conflict`: segments of two members; `snapshot-missing`: no snapshot to start from; `snapshot-mismatch`:
 *   file and record of one snapshot differ in term; `commit-beyond-log`: the hard state commits what is not there.
 */
export type WalErrorCode =
  | 'exists'
  | 'not-found'
  | 'io'
  | 'no-space'
  | 'sync-failed'
  | 'dead'
  | 'closed'
  | 'backlog'
  | 'crc-mismatch'
  | 'corrupt'
  | 'unknown-record'
  | 'sequence-gap'
  | 'entry-gap'
  | 'metadata-conflict'
  | 'snapshot-missing'
  | 'snapshot-mismatch'
  | 'commit-beyond-log';

/** Where in which file, and what lies behind it. */
export interface WalErrorDetail {
  /** Path of the file or directory concerned. */
  readonly file?: string;
  /** Byte offset in `file`. */
  readonly offset?: number;
  readonly cause?: unknown;
}

/** Any failure of the log that is not a bug. Recognised across duplicate installs of this package. */
export class WalError extends CodedError<WalErrorCode> {
  static {
    brandError(this, '@kv/wal.WalError');
  }

  readonly file: string | undefined;
  readonly offset: number | undefined;

  constructor(code: WalErrorCode, message: string, detail: WalErrorDetail = {}) {
    super(code, message, detail.cause === undefined ? undefined : { cause: detail.cause });
    this.file = detail.file;
    this.offset = detail.offset;
  }
}

/** `error` as a WalError: itself if it is one, else the failure of `operation` on `file`. */
export function ioError(operation: string, file: string, error: unknown): WalError {
  if (error instanceof WalError) return error;
  const reason = error instanceof Error ? error.message : String(error);
  return new WalError(
    isNoSpace(error) ? 'no-space' : 'io',
    `${operation} ${file} failed: ${reason}`,
    {
      file,
      cause: error,
    },
  );
}

/** A full disk, a used up quota, or a limit of the file's size: whatever the call, what is missing is room. */
const NO_SPACE: ReadonlySet<string | undefined> = new Set(['ENOSPC', 'EDQUOT', 'EFBIG']);

export function isNoSpace(error: unknown): boolean {
  return NO_SPACE.has(systemCode(error)) || isFullQuota(error);
}

/** libuv has no name for EDQUOT: only its number comes through, and a code that reads `Unknown system error`. */
function isFullQuota(error: unknown): boolean {
  if (typeof error !== 'object' || error === null || !('errno' in error)) return false;
  return error.errno === -constants.errno.EDQUOT;
}
