/** Finds the keys that exist at the newest revision of a database in etcd's format, without building a store. */
import { BoltError, BoltReader, type ByteSource } from '@kv/bolt';
import type { Key } from '@kv/mvcc';
import type { RecordCursor } from '@kv/mvcc/internal';
import { WireError, WireReader, WireType } from '@kv/wire';
import { crc32c } from '@kv/wire/crc32c';
import { openRecords } from './read-database.js';

const KEY_FIELD = 1;
const VALUE_FIELD = 5;
/** The memory for the keys of one pass, and what a `Map` takes for each beyond its characters. */
const PASS_BYTES: number = 256 * 1024 * 1024;
const ENTRY_BYTES = 80;

/**
 * Yields each selected key once, with the length of its value, in no particular order. If the keys need more memory than `passBytes`, they
 * are divided by their checksums, and the database is read once for each part. Throws BoltError.
 */
export function* liveKeys(
  source: ByteSource,
  selects: (key: Key) => boolean,
  passBytes: number = PASS_BYTES,
): Generator<readonly [key: Key, valueBytes: number], void> {
  const parts = [{ divisor: 1, remainder: 0 }];
  for (const { divisor, remainder } of parts) {
    const { records } = openRecords(new BoltReader(source), source.name, {});
    const live = new Map<Key, number>();
    // Keys with equal checksums cannot be divided.
    let roomBytes = divisor < 1024 ? passBytes : Infinity;
    while (roomBytes >= 0 && records.next()) {
      const { keyBytes, valueBytes } = fieldsOf(records, source.name);
      if (divisor > 1 && crc32c(keyBytes) % divisor !== remainder) continue;
      const key = keyBytes.toString('latin1') as Key;
      if (key === '' || !selects(key)) continue;
      const before = live.size;
      if (records.isTombstone) live.delete(key);
      else live.set(key, valueBytes);
      roomBytes -= (live.size - before) * (key.length + ENTRY_BYTES);
    }
    if (roomBytes >= 0) yield* live;
    else {
      parts.push({ divisor: 2 * divisor, remainder });
      parts.push({ divisor: 2 * divisor, remainder: remainder + divisor });
    }
  }
}

function fieldsOf(
  { bytes, start, end }: RecordCursor,
  where: string,
): { readonly keyBytes: Buffer; readonly valueBytes: number } {
  const message = Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start);
  const reader = new WireReader(message);
  let [keyStart, keyEnd, valueBytes] = [0, 0, 0];
  try {
    while (reader.next()) {
      if (reader.is(KEY_FIELD, WireType.length)) [keyStart, keyEnd] = [reader.from, reader.to];
      if (reader.is(VALUE_FIELD, WireType.length)) valueBytes = reader.to - reader.from;
    }
  } catch (cause) {
    if (!(cause instanceof WireError)) throw cause;
    throw new BoltError('damaged', `${where}: a record cannot be decoded: ${cause.message}`, {
      cause,
    });
  }
  return { keyBytes: message.subarray(keyStart, keyEnd), valueBytes };
}
