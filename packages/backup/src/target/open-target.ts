/** Opens the backup target that a `--backup-dir` value names: a folder or an S3 bucket. */
import { join } from 'node:path';
import { redactUrls } from '@kv/wire';
import { BackupError } from '../errors.js';
import { FolderTarget } from './folder.js';
import { loadS3, type LoadPackage } from './s3-client.js';
import { parseBucket, S3Target } from './s3.js';
import type { BackupTarget } from './target.js';

/**
 * `address` is the path of a folder, or `s3://bucket/prefix?endpoint=...`. `below` selects a subfolder of it. Throws
 * BackupError `badAddress`, or `notInstalled` if the S3 client is missing.
 */
export async function openTarget(
  address: string,
  below: string = '',
  load?: LoadPackage,
): Promise<BackupTarget> {
  if (address.startsWith('s3://')) {
    const bucket = parseBucket(address, below);
    return new S3Target(await loadS3(load), bucket);
  }
  // Reject anything that looks like a URL. A mistyped bucket address must not silently become a folder on the member's
  // own disk.
  if (/^(\w+:\/\/|s3:)/i.test(address)) {
    throw new BackupError(
      'badAddress',
      `${redactUrls(address)} is neither a folder nor s3://bucket/prefix`,
    );
  }
  return new FolderTarget(join(address, below));
}
