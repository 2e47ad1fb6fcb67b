/** Reads a snapshot into its checksum without allocating, because the garbage of 30 GB would stall the writes of this process. */
import { createHash } from 'node:crypto';
import { maintenanceService } from '@kv/proto';
import { Connection } from '../kubernetes/connection.js';
import { FieldCutter } from '../kubernetes/field-cutter.js';

const DIGEST_BYTES = 32;
/** The field numbers of `SnapshotResponse`. Both servers write the fields in this order. */
const [REMAINING_BYTES, BLOB] = [2, 3];

/** Returns the size of the snapshot. Rejects if its checksum or any `remaining_bytes` is wrong. */
export async function checksumSnapshot(url: string): Promise<number> {
  const hash = createHash('sha256');
  const seen = { bytes: 0, remaining: 0, total: Number.NaN, isRight: false };
  const cutter = new FieldCutter({
    onNumber: (field, value) => {
      if (field === REMAINING_BYTES) seen.remaining = value;
    },
    onBytes: (field, bytes, start, end) => {
      if (field !== BLOB) return;
      const blob = bytes.subarray(start, end);
      if (seen.bytes === seen.total) {
        seen.isRight = blob.length === DIGEST_BYTES && hash.digest().equals(blob);
        return;
      }
      hash.update(blob);
      seen.bytes += blob.length;
      const total = seen.bytes + seen.remaining;
      seen.total = Number.isNaN(seen.total) || seen.total === total ? total : -1;
    },
    onMessageEnd: () => {
      seen.remaining = 0;
    },
  });
  let connection: Connection | undefined;
  await new Promise((resolve, reject) => {
    connection = new Connection(url, reject);
    connection.call(maintenanceService.snapshot.path, new Uint8Array(0), {
      take: cutter.take.bind(cutter),
      end: resolve,
    });
  }).finally(() => connection?.close());
  if (!seen.isRight) throw new Error('the snapshot is incomplete, or has a wrong size or checksum');
  return seen.bytes;
}
