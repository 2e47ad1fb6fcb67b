/**
 * The buckets of etcd's database (etcd v3.7.1 server/storage/schema). Rows of leases, alarms, users, roles and members are the same bytes
 * in a store of ours; what is different is here.
 *
 * | bucket | key                                            | value                                  |
 * | ------ | ---------------------------------------------- | -------------------------------------- |
 * | `key`  | main (8), `_`, sub (8); of a tombstone: and `t` | `mvccpb.KeyValue`                      |
 * | `meta` | `consistent_index`, `term`                     | 8 bytes                                |
 * | `meta` | `scheduledCompactRev`, `finishedCompactRev`    | a revision, as in the keys of `key`    |
 */
import { BoltError } from '@kv/bolt/writing';
import type { BucketName } from '@kv/mvcc';
import { utf8Encoder } from '@kv/wire';

/** All buckets but that of the records. etcd expects each of them, also when it is empty. */
export const ROW_BUCKETS: readonly BucketName[] = [
  'alarm',
  'auth',
  'authRoles',
  'authUsers',
  'cluster',
  'lease',
  'members',
  'members_removed',
  'meta',
];

export const RECORD_BUCKET = 'key' as const;

/** Keys of `meta` that a store of ours keeps elsewhere. */
export const META_KEYS = {
  consistentIndex: 'consistent_index',
  term: 'term',
  scheduledCompact: 'scheduledCompactRev',
  finishedCompact: 'finishedCompactRev',
} as const;

export const CONF_STATE_KEY = 'confState';

export const nameOf = (name: string): Uint8Array => utf8Encoder.encode(name);

const REVISION_BYTES = 17;
const SEPARATOR_AT = 8;
const SEPARATOR = 0x5f;
const TOMBSTONE_MARK = 0x74;

/** The key of a record. */
export function revisionKey(main: number, sub: number, isTombstone = false): Uint8Array {
  const key = new Uint8Array(REVISION_BYTES + (isTombstone ? 1 : 0));
  key[SEPARATOR_AT] = SEPARATOR;
  if (isTombstone) key[REVISION_BYTES] = TOMBSTONE_MARK;
  return writeRevision(key, main, sub);
}

/** Makes `key`, which {@link revisionKey} has made, that of another record of its kind. */
export function writeRevision(key: Uint8Array, main: number, sub: number): Uint8Array {
  writeNumber(key, 0, main);
  writeNumber(key, SEPARATOR_AT + 1, sub);
  return key;
}

export interface RevisionKey {
  readonly main: number;
  readonly sub: number;
  readonly isTombstone: boolean;
}

/** Reads keys of records without an object for each. */
export class RevisionReader implements RevisionKey {
  main = 0;
  sub = 0;
  isTombstone = false;

  /** False for bytes that are no revision. Throws BoltError `tooLarge` for a revision that etcd allows and we do not. `end` is exclusive. */
  read(bytes: Uint8Array, start: number, end: number): boolean {
    const length = end - start;
    this.isTombstone = length === REVISION_BYTES + 1 && bytes[end - 1] === TOMBSTONE_MARK;
    if (length !== REVISION_BYTES && !this.isTombstone) return false;
    if (bytes[start + SEPARATOR_AT] !== SEPARATOR) return false;
    this.main = readNumber(bytes, start);
    this.sub = readNumber(bytes, start + SEPARATOR_AT + 1);
    if (Number.isSafeInteger(this.main)) return Number.isSafeInteger(this.sub);
    const main = new DataView(bytes.buffer, bytes.byteOffset + start).getBigInt64(0);
    if (main < 0n) return false;
    throw new BoltError(
      'tooLarge',
      `the database has the revision ${main}, but this store supports revisions only up to ${Number.MAX_SAFE_INTEGER} (2^53 - 1). A huge --bump-revision of etcdutl causes that. Copy the keys into a new cluster instead, for example with "kvctl make-mirror"`,
    );
  }
}

/** Undefined for bytes that are no revision. Throws as `RevisionReader.read` does. */
export function readRevisionKey(key: Uint8Array): RevisionKey | undefined {
  const reader = new RevisionReader();
  if (!reader.read(key, 0, key.length)) return undefined;
  const { main, sub, isTombstone } = reader;
  return { main, sub, isTombstone };
}

export function numberBytes(value: number): Uint8Array {
  const bytes = new Uint8Array(8);
  writeNumber(bytes, 0, value);
  return bytes;
}

/** Eight bytes, big endian. */
export function readNumber(bytes: Uint8Array, at: number): number {
  let value = 0;
  for (let i = at; i < at + 8; i++) value = value * 256 + (bytes[i] ?? 0);
  return value;
}

function writeNumber(bytes: Uint8Array, at: number, value: number): void {
  writeHalf(bytes, at, Math.floor(value / 2 ** 32));
  writeHalf(bytes, at + 4, value >>> 0);
}

function writeHalf(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}
