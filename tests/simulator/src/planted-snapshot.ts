/**
 * A planted defect: a snapshot from another member is installed even if it was corrupted in transit. Both the
 * transfer's SHA-256 and the store's own checksums are bypassed, because either would catch the corruption.
 */
import { createHash } from 'node:crypto';
import type { Sabotage } from './sabotage.js';

/** The sizes of the length prefix and of the trailing digest in a snapshot body (see `snapshots/snapshot-body.ts`). */
const LENGTH_BYTES = 8;
const DIGEST_BYTES = 32;

export function uncheckedSnapshots(): Sabotage {
  /** The intact database that was sent, keyed by the SHA-256 of the corrupted one that arrived. */
  const intact = new Map<string, Uint8Array>();
  const nameOf = (bytes: Uint8Array): string => createHash('sha256').update(bytes).digest('hex');
  return {
    arrived: (sent, damaged) => {
      const start = LENGTH_BYTES + Number(sent.readBigUInt64BE());
      const end = sent.length - DIGEST_BYTES;
      const database = damaged.subarray(start, end);
      intact.set(nameOf(database), sent.subarray(start, end));
      const body = Buffer.concat([sent.subarray(0, start), database]);
      return Buffer.concat([body, createHash('sha256').update(body).digest()]);
    },
    verified: (image) => intact.get(nameOf(image)) ?? image,
  };
}
