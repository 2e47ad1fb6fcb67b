/**
 * Bytes of a stored lease: `leasepb.Lease { int64 ID = 1; int64 TTL = 2; int64 RemainingTTL = 3 }`, under its identifier as
 * 8 bytes big endian (etcd server/storage/schema/lease.go). Fields that are 0 are left out, as proto3 has it.
 */
import { checkBytes, checkInt64, WireReader, WireWriter } from '@kv/wire';
import { LeaseError } from './errors.js';
import { checkRecord, leaseId } from './lease.js';
import type { LeaseId, LeaseRecord } from './lease.js';

const KEY_BYTES = 8;

/** Tag of an int64 field: number in the upper bits, wire type 0. */
const TAG_ID = 0x08;
const TAG_TTL = 0x10;
const TAG_REMAINING_TTL = 0x18;

/** The key of a lease in its bucket. Negative identifiers come after positive ones, as in etcd. */
export function leaseRecordKey(id: LeaseId): Uint8Array {
  checkInt64(id, 'id');
  const key = new Uint8Array(KEY_BYTES);
  new DataView(key.buffer).setBigInt64(0, id);
  return key;
}

/** The stored bytes of a lease; a new array that the caller owns. */
export function encodeLeaseRecord(lease: LeaseRecord): Uint8Array {
  checkRecord(lease);
  const writer = new WireWriter();
  if (lease.id !== 0n) writer.uint32(TAG_ID).int64(lease.id);
  if (lease.ttlSeconds !== 0) writer.uint32(TAG_TTL).int64(BigInt(lease.ttlSeconds));
  const remaining = lease.remainingTtlSeconds;
  if (remaining !== 0) writer.uint32(TAG_REMAINING_TTL).int64(BigInt(remaining));
  return writer.finish();
}

/**
 * Reads what {@link encodeLeaseRecord} or etcd wrote; fields that we do not know are skipped, the last of equal ones counts.
 * Throws `bad_record` for bytes that are no such message, or whose seconds are beyond 2^53. The bytes are not kept.
 */
export function decodeLeaseRecord(bytes: Uint8Array): LeaseRecord {
  checkBytes(bytes, 'bytes');
  const reader = new WireReader(bytes);
  let id = 0n;
  let ttlSeconds = 0n;
  let remainingTtlSeconds = 0n;
  try {
    while (!reader.done) {
      const tag = reader.fieldTag();
      if (tag === TAG_ID) id = reader.int64();
      else if (tag === TAG_TTL) ttlSeconds = reader.int64();
      else if (tag === TAG_REMAINING_TTL) remainingTtlSeconds = reader.int64();
      else reader.skip(tag);
    }
  } catch (cause) {
    throw new LeaseError(
      'bad_record',
      `${bytes.length} bytes are no lease record: ${cause instanceof Error ? cause.message : String(cause)}`,
      { cause },
    );
  }
  return {
    id: leaseId(id),
    ttlSeconds: secondsOf('ttl', ttlSeconds),
    remainingTtlSeconds: secondsOf('remaining ttl', remainingTtlSeconds),
  };
}

function secondsOf(field: string, value: bigint): number {
  const seconds = Number(value);
  if (Number.isSafeInteger(seconds)) return seconds;
  throw new LeaseError('bad_record', `a lease record has ${field} ${String(value)} s`);
}
