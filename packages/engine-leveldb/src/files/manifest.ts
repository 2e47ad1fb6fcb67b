/** Reads LevelDB's manifest, which is a log of the tables that were added and deleted. */
import { WireReader } from '@kv/wire';
import { hasChecksum } from './checksum.js';

export interface Table {
  readonly number: number;
  readonly bytes: number;
  readonly firstKey: Uint8Array;
  readonly lastKey: Uint8Array;
}

export interface Manifest {
  /** The tables that belong to the database. Its folder may hold others, which a crash has left unfinished. */
  readonly tables: readonly Table[];
  /** The number of the oldest write-ahead log whose writes are not in those tables. */
  readonly log: number;
}

const BLOCK_BYTES = 32_768;
/** A fragment begins with its checksum, its length and its type. */
const [LENGTH_AT, TYPE_AT, HEADER_BYTES] = [4, 6, 7];
const [WHOLE_RECORD, LAST_FRAGMENT] = [1, 4];
/** The tags of fields. Each of the others has one number. */
const [COMPARATOR, LOG, COMPACTION_POINTER, DELETED_TABLE, NEW_TABLE] = [1, 2, 5, 6, 7];

export function parseManifest(file: Buffer): Manifest {
  const tables = new Map<number, Table>();
  let log = 0;
  for (const record of recordsOf(file)) {
    const reader = new WireReader(record);
    while (!reader.done) {
      const tag = reader.uint32();
      if (tag === COMPARATOR) {
        reader.bytes();
        continue;
      }
      // This is the field's only number, or else a level.
      const first = reader.uint64();
      if (tag === LOG) log = Number(first);
      if (tag === COMPACTION_POINTER) reader.bytes();
      // A table that moves to another level is deleted first, and then added.
      if (tag === DELETED_TABLE) tables.delete(reader.counter());
      if (tag === NEW_TABLE) {
        const [number, bytes] = [reader.counter(), reader.counter()];
        tables.set(number, { number, bytes, firstKey: reader.bytes(), lastKey: reader.bytes() });
      }
    }
  }
  return { tables: [...tables.values()], log };
}

/** Stops at a torn or damaged record. */
function* recordsOf(log: Buffer): Generator<Buffer> {
  const fragments: Buffer[] = [];
  for (let at = 0; at + HEADER_BYTES <= log.length;) {
    const end = at + HEADER_BYTES + log.readUInt16LE(at + LENGTH_AT);
    if (end > log.length || !hasChecksum(log, at + TYPE_AT, end, at)) return;
    fragments.push(log.subarray(at + HEADER_BYTES, end));
    const type = log.readUInt8(at + TYPE_AT);
    if (type === WHOLE_RECORD || type === LAST_FRAGMENT) yield Buffer.concat(fragments.splice(0));
    // The rest of a block is padding if no header fits into it.
    const rest = BLOCK_BYTES - (end % BLOCK_BYTES);
    at = rest < HEADER_BYTES ? end + rest : end;
  }
}
