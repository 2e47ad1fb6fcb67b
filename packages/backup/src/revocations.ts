/**
 * The serial numbers of the certificates that a cluster has revoked. They lie beside its backup, because the backup may be all that is left of
 * the cluster, and the copy of the cluster's folder with which it is restored may be older than a revocation.
 *
 * Each member has a file of its own, so one that has not got the newest list yet takes nothing back.
 */
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import type { BackupTarget, StoredFile } from './target/target.js';

export interface Revocations {
  readonly clusterId: string;
  /** In hexadecimal. */
  readonly serials: readonly string[];
}

const FILE = /^([\da-f]{1,16})\/revoked-[\da-f]{1,16}$/;
const SERIAL = /^([\da-f]{2}){1,21}$/;
/** This has room for 100,000 serial numbers. A larger file is not one of ours. */
const FILE_BYTES_MAX: number = 4 * 1024 * 1024;

/** `stored` is the listing of the whole target. Rejects if a file cannot be read, because its revocations would be undone. */
export async function readAllRevocations(
  target: BackupTarget,
  stored: readonly StoredFile[],
): Promise<Revocations[]> {
  const found: Revocations[] = [];
  for (const { name, bytes } of stored) {
    const clusterId = FILE.exec(name)?.[1];
    if (clusterId === undefined || bytes > FILE_BYTES_MAX) continue;
    const lines = (await text(target.read(name))).split('\n');
    found.push({ clusterId, serials: lines.filter((line) => SERIAL.test(line)) });
  }
  return found;
}

/** `target` is the folder of the member's cluster, and `memberId` is in hexadecimal. */
export async function writeRevocations(
  target: BackupTarget,
  memberId: string,
  serials: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const [name, content] = [`revoked-${memberId}`, serials.map((each) => `${each}\n`).join('')];
  if ((await text(target.read(name)).catch(() => undefined)) === content) return;
  await target.write(name, Readable.from([Buffer.from(content)]), signal);
}
