/** Converts the errors of an engine or the file system to errors of the store. */
import { dirname } from 'node:path';
import { MvccError } from '@kv/mvcc';
import { isDiskFullError } from '@kv/mvcc/internal';
import { corruptError, isDiskFull } from '@kv/mvcc/backend';

/** Engines pass on the text of a system error without its code. */
const FULL_TEXT = /no space left|quota exceeded/i;
const FAILED_WRITE = /IO error|IOError/i;
/** An engine may call a file corrupt that it could not read. These are the texts of EIO in glibc and in musl. */
const FAILED_READ = /Input\/output error|I\/O error/i;
const DAMAGED = /corrupt/i;
/** Two files have no checksum. Damage to RocksDB's options shows as an invalid option, and damage to `CURRENT` as a missing manifest. */
const DAMAGED_AT_OPENING =
  /column family options.*Invalid argument|Database failed to open.*No such file/s;

/** `doing` names the operation that failed, and `path` the store. An `MvccError` is returned unchanged. */
export function storeError(error: unknown, path: string, doing: string): MvccError {
  if (error instanceof MvccError) return error;
  const causes: string[] = [];
  for (let at = error; at instanceof Error && causes.length < 5; at = at.cause) {
    causes.push(at.message);
  }
  const text = causes.length === 0 ? String(error) : causes.join(': ');
  const message = `${path}: ${doing} failed: ${text}`;
  if (
    isDiskFullError(error) ||
    FULL_TEXT.test(text) ||
    (FAILED_WRITE.test(text) && isDiskFull(dirname(path)))
  ) {
    return new MvccError(
      'disk-full',
      `${message}: the disk or a quota on it is full. Free disk space, then restart`,
      { cause: error },
    );
  }
  if (!FAILED_READ.test(text) && (DAMAGED.test(text) || DAMAGED_AT_OPENING.test(text))) {
    return corruptError(path, `${doing}: ${text}`, error);
  }
  return new MvccError('io', message, { cause: error });
}
