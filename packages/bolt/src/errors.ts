/** The one error class of this package. */
import { brandError, CodedError } from '@kv/wire';

/**
 * - `notADatabase`: neither of the two meta pages can be used: another kind of file, or one whose beginning is lost.
 * - `damaged`: a page is not what it should be, or is missing.
 * - `outOfOrder`: what is written does not come in the order of keys.
 * - `tooLarge`: a key or value beyond what the format holds, or a number beyond what its reader supports.
 * - `io`: a call of the file system failed.
 */
export type BoltErrorCode = 'notADatabase' | 'damaged' | 'outOfOrder' | 'tooLarge' | 'io';

export interface BoltErrorDetail {
  /** The damaged page. */
  readonly page?: number;
  readonly cause?: unknown;
}

/** Any failure that is not a bug. Recognised across duplicate installs of this package. */
export class BoltError extends CodedError<BoltErrorCode> {
  static {
    brandError(this, '@kv/bolt.BoltError');
  }

  readonly page: number | undefined;

  constructor(code: BoltErrorCode, message: string, detail: BoltErrorDetail = {}) {
    super(code, message, detail.cause === undefined ? undefined : { cause: detail.cause });
    this.page = detail.page;
  }
}

export function damaged(where: string, page: number, reason: string): BoltError {
  return new BoltError('damaged', `${where}: page ${page}: ${reason}`, { page });
}
