/**
 * A meta page: where the root is, and how many pages there are. It is what makes a file a database, so it carries the only checksum of
 * the format.
 *
 * ```
 *   magic (4) | version (4) | page bytes (4) | flags (4) | root page (8) | sequence (8) | page of the free list (8)
 *   | page count (8) | transaction (8) | FNV-1a of all before it (8)
 * ```
 */
import {
  META_PAGES,
  NO_FREE_LIST,
  PAGE_BYTES_MAX,
  PAGE_BYTES_MIN,
  PAGE_HEADER_BYTES,
  PageType,
} from './layout.js';
import type { ByteSource } from './ports.js';
import { BoltError } from './errors.js';

const MAGIC = 0xed0cdaed;
const VERSION = 2;
const CHECKED_BYTES = 56;
const META_BYTES: number = CHECKED_BYTES + 8;

export interface Meta {
  readonly pageBytes: number;
  /** The page of the bucket of buckets. */
  readonly root: number;
  /** Undefined if the file has none: then all pages that no bucket uses are free. */
  readonly freeList: number | undefined;
  /** All pages are below this. */
  readonly pageCount: number;
  readonly transaction: number;
}

/** A whole meta page, but for the zeros behind it. */
export function encodeMeta(page: number, meta: Meta): Uint8Array {
  const bytes = new Uint8Array(PAGE_HEADER_BYTES + META_BYTES);
  const view = new DataView(bytes.buffer);
  view.setBigUint64(0, BigInt(page), true);
  view.setUint16(8, PageType.meta, true);
  const body = new DataView(bytes.buffer, PAGE_HEADER_BYTES);
  body.setUint32(0, MAGIC, true);
  body.setUint32(4, VERSION, true);
  body.setUint32(8, meta.pageBytes, true);
  body.setBigUint64(16, BigInt(meta.root), true);
  body.setBigUint64(32, meta.freeList === undefined ? NO_FREE_LIST : BigInt(meta.freeList), true);
  body.setBigUint64(40, BigInt(meta.pageCount), true);
  body.setBigUint64(48, BigInt(meta.transaction), true);
  body.setBigUint64(CHECKED_BYTES, fnv1a(bytes, PAGE_HEADER_BYTES, CHECKED_BYTES), true);
  return bytes;
}

/** The newer one of the meta pages that are whole. BoltError `notADatabase`. */
export function readMeta(source: ByteSource): Meta {
  const first = metaAt(source, 0);
  const found = typeof first === 'string' ? [] : [first];
  // Where the second one is, only the first one says: without it, each size is tried, as bbolt does.
  const sizes = typeof first === 'string' ? pageSizes() : [first.pageBytes];
  for (const pageBytes of sizes) {
    const second = metaAt(source, pageBytes);
    if (typeof second !== 'string' && second.pageBytes === pageBytes) found.push(second);
  }
  const [newest] = found.sort((a, b) => b.transaction - a.transaction);
  if (newest === undefined) {
    const reason = typeof first === 'string' ? first : '';
    throw new BoltError('notADatabase', `${source.name}: invalid database: ${reason}`);
  }
  return newest;
}

function pageSizes(): readonly number[] {
  const sizes: number[] = [];
  for (let size = PAGE_BYTES_MIN; size <= PAGE_BYTES_MAX; size *= 2) sizes.push(size);
  return sizes;
}

/** Returns the meta page at this offset, or the reason why it cannot be used. */
function metaAt(source: ByteSource, offset: number): Meta | string {
  if (offset + PAGE_HEADER_BYTES + META_BYTES > source.bytes) {
    return `${source.bytes} bytes are too few for a meta page`;
  }
  const bytes = source.read(offset + PAGE_HEADER_BYTES, META_BYTES);
  const view = new DataView(bytes.buffer, bytes.byteOffset);
  if (view.getUint32(0, true) !== MAGIC) return 'it does not begin as one';
  const found = view.getUint32(4, true);
  if (found !== VERSION) return `its format has version ${found}, not ${VERSION}`;
  if (view.getBigUint64(CHECKED_BYTES, true) !== fnv1a(bytes, 0, CHECKED_BYTES)) {
    return 'the checksum of its first page does not match';
  }
  const freeList = view.getBigUint64(32, true);
  const meta: Meta = {
    pageBytes: view.getUint32(8, true),
    root: Number(view.getBigUint64(16, true)),
    freeList: freeList === NO_FREE_LIST ? undefined : Number(freeList),
    pageCount: Number(view.getBigUint64(40, true)),
    transaction: Number(view.getBigUint64(48, true)),
  };
  return problemOf(meta) ?? meta;
}

/** What a checksum that matches does not rule out. */
function problemOf({ pageBytes, root, pageCount }: Meta): string | undefined {
  if (pageBytes < PAGE_BYTES_MIN || pageBytes > PAGE_BYTES_MAX)
    return `pages of ${pageBytes} bytes`;
  if (!Number.isSafeInteger(pageCount * pageBytes)) return `${pageCount} pages`;
  return root < META_PAGES || root >= pageCount
    ? `its root is page ${root} of ${pageCount}`
    : undefined;
}

/** The 64-bit FNV-1a hash, http://www.isthe.com/chongo/tech/comp/fnv. */
function fnv1a(bytes: Uint8Array, start: number, length: number): bigint {
  let hash = 0xcbf29ce484222325n;
  for (const byte of bytes.subarray(start, start + length)) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100000001b3n);
  }
  return hash;
}
