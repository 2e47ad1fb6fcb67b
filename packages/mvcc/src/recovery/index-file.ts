/**
 * The index file: a checkpoint of the key index, with which a large store opens without reading every record. It describes the records
 * below one sequence number, and nothing else. The store never depends on it, and rebuilds the index from the records on any doubt.
 *
 * The first block is the header in JSON. Each later block is its kind and a list of items, made of varints:
 *
 * ```
 * keys:   key | create revision | version | size | lease as text | number of revisions | (main revision, 2 * seq + isTombstone)...
 * large:  seq | size
 * end:    (no items)
 * ```
 *
 * Keys ascend, and so do the revisions of a key. The other fields are those of its newest record.
 */
import { open, rm, truncate } from 'node:fs/promises';
import { invariant } from '@kv/wire';
import { VarintReader } from '../codec/head-numbers.js';
import { BlockWriter, copyInSteps, readBlocks } from './index-file-blocks.js';
import type { Key, LeaseId } from '../model.js';
import { MvccError } from '../errors.js';
import type { StoreCore } from '../core/store-core.js';
import type { Digest, StoreState } from '../state/store-state.js';

const VERSION = 1;
const Kind = { keys: 1, large: 2, end: 3 } as const;

/** The work for one block, which takes about a millisecond. Its unit is a revision, or 64 bytes of a key. */
const BLOCK_WORK = 2000;
const HEAD_READ_WORK = 16;
/** An estimate of the size of the file, for the check of the free disk space. */
const BYTES_PER_REVISION = 128;

export interface IndexFileHeader {
  readonly version: number;
  /** The file describes the records below this sequence number. */
  readonly nextSeq: number;
  /** No such record has a higher main revision, and no later one has this or a lower one. */
  readonly revision: number;
  readonly compaction: string;
  readonly records: Pick<Digest, 'count' | 'sum'>;
  readonly puts: Pick<Digest, 'count' | 'sum'>;
}

/** Changes whenever a compaction may have removed a record, which makes every earlier index file useless. */
export function compactionMark(state: StoreState): string {
  const mark = `${state.finishedCompactRevision}/${state.scheduledCompactRevision}/${state.compactedBelowSeq}`;
  const overtaken = state.overtakenCompaction;
  return overtaken === undefined ? mark : `${mark}/${overtaken.compactedBelowSeq}`;
}

/**
 * Writes the file in short steps while the store is in use. Call it between batches. Returns undefined, and keeps the earlier file, if a
 * compaction has interfered.
 */
export async function writeIndexFile(
  core: StoreCore,
  path: string,
  signal: AbortSignal,
): Promise<IndexFileHeader | undefined> {
  invariant(!core.inTransaction, 'an index file begins between batches');
  const { nextSeq, revision, records } = core.state;
  const header: IndexFileHeader = {
    version: VERSION,
    nextSeq,
    revision,
    compaction: compactionMark(core.state),
    records: { count: records.count, sum: records.sum },
    puts: { count: core.content.puts.count, sum: core.content.puts.sum },
  };
  await assertRoom(core, BYTES_PER_REVISION * header.records.count);
  const draft = draftOf(path);
  try {
    await using file = await open(draft, 'w', 0o600);
    const out = new BlockWriter(file);
    for (const blocks = fillBlocks(core, header, out); ;) {
      signal.throwIfAborted();
      core.guard();
      if (compactionMark(core.state) !== header.compaction) return undefined;
      if (blocks.next().done === true) break;
      await out.endBlock();
    }
    // Both names stay, because one that vanishes makes `cp -r` of the data directory fail. A copy that a crash cuts off is recognized.
    await copyInSteps(draft, path, signal);
    return header;
  } finally {
    // The draft does not exist if it could not be created, and that error is the one to report.
    await truncate(draft).catch(() => undefined);
  }
}

export async function removeIndexFile(path: string): Promise<void> {
  for (const each of [path, draftOf(path)]) await rm(each, { force: true });
}

const draftOf = (path: string): string => `${path}-new`;

/** Yields whenever `out` holds a complete block. */
function* fillBlocks(core: StoreCore, header: IndexFileHeader, out: BlockWriter): Generator<void> {
  out.text(JSON.stringify(header));
  yield;
  for (let position: Key | undefined = '' as Key; position !== undefined;) {
    out.number(Kind.keys);
    position = writeKeys(core, header.nextSeq, position, out);
    yield;
  }
  let count = 0;
  out.number(Kind.large);
  for (const [seq, bytes] of core.large.entries()) {
    if (seq >= header.nextSeq) break;
    out.number(seq);
    out.number(bytes);
    if (++count % BLOCK_WORK > 0) continue;
    yield;
    out.number(Kind.large);
  }
  yield;
  out.number(Kind.end);
  yield;
}

/** Writes the keys of one block. Returns the key at which to continue, or undefined at the end. */
function writeKeys(
  core: StoreCore,
  nextSeq: number,
  start: Key,
  out: BlockWriter,
): Key | undefined {
  const { index } = core;
  /** Pairs of a main revision and a signed sequence number, newest first. */
  const revisions: number[] = [];
  const collect = (main: number, signedSeq: number): void => {
    if (Math.abs(signedSeq) < nextSeq) revisions.push(main, signedSeq);
  };
  let work = 0;
  let resume: Key | undefined;
  index.walk(start, undefined, (entry) => {
    const key = index.key(entry);
    if (work >= BLOCK_WORK) {
      resume = key;
      return false;
    }
    revisions.length = 0;
    index.forEachRevision(entry, collect);
    work += 1 + revisions.length / 2 + key.length / 64;
    if (revisions.length === 0) return true;
    out.text(key);
    work += writeNewest(core, entry, revisions[1] ?? 0, out);
    out.number(revisions.length / 2);
    for (let i = revisions.length - 2; i >= 0; i -= 2) {
      const signedSeq = revisions[i + 1] ?? 0;
      out.number(revisions[i] ?? 0);
      out.number(2 * Math.abs(signedSeq) + (signedSeq < 0 ? 1 : 0));
    }
    return true;
  });
  return resume;
}

/** Writes the fields of the newest record that the file describes for a key. Returns the additional work that this took. */
function writeNewest(core: StoreCore, entry: number, signedSeq: number, out: BlockWriter): number {
  const { index } = core;
  const write = (created: number, version: number, bytes: number, lease: bigint): void => {
    out.number(created);
    out.number(version);
    out.number(bytes);
    out.text(lease === 0n ? '' : String(lease));
  };
  if (signedSeq < 0) write(0, 0, 0, 0n);
  else if (index.isNewest(entry, signedSeq) && !index.hasLease(entry)) {
    write(index.created(entry), index.version(entry), index.bytesOf(entry, signedSeq), 0n);
  } else {
    // The index has no lease IDs, and has the other fields only for a key's newest record.
    const run = core.heads(core.backend.scanHeads(signedSeq, 1, 1), signedSeq - 1);
    if (!run.next() || run.seq !== signedSeq) {
      throw core.corruptRecord(signedSeq, 'the record is missing');
    }
    const { created, version, headEnd, keyValueStart, tailBytes, lease } = run.head;
    write(created, version, headEnd - keyValueStart + tailBytes, lease);
    return HEAD_READ_WORK;
  }
  return 0;
}

/**
 * Loads the file into the empty index of `core`, whose state row has been read, and adds the keys with leases to `leases`. The caller must
 * add the later records and compare the digest of all records. Throws an error that says why the file cannot be used; `core` is then
 * unusable.
 */
export async function loadIndexFile(
  core: StoreCore,
  path: string,
  leases: Map<Key, LeaseId>,
): Promise<IndexFileHeader> {
  await using file = await open(path, 'r');
  const numbers = new VarintReader();
  let header: IndexFileHeader | undefined;
  for await (const block of readBlocks(file)) {
    numbers.reset(block, 0, block.length);
    const kind = numbers.read();
    if (header === undefined) {
      header = JSON.parse(block.toString('latin1', numbers.offset)) as IndexFileHeader;
      checkHeader(header, core.state);
    } else if (kind === Kind.keys) {
      while (numbers.offset < block.length) loadKey(core, block, numbers, leases);
    } else if (kind === Kind.large) {
      while (numbers.offset < block.length) core.large.add(numbers.read(), numbers.read());
    } else {
      Object.assign(core.content.puts, header.puts);
      return header;
    }
  }
  throw new Error('it is cut short');
}

function checkHeader({ version, compaction, nextSeq }: IndexFileHeader, state: StoreState): void {
  if (version !== VERSION) throw new Error('another release wrote it');
  if (compaction !== compactionMark(state))
    throw new Error('a compaction has run since it was written');
  if (nextSeq > state.nextSeq) throw new Error('it is newer than the store');
}

function loadKey(
  { index }: StoreCore,
  block: Buffer,
  numbers: VarintReader,
  leases: Map<Key, LeaseId>,
): void {
  const keyBytes = numbers.read();
  const start = numbers.offset;
  const end = start + keyBytes;
  numbers.skip(keyBytes);
  const created = numbers.read();
  const version = numbers.read();
  const bytes = numbers.read();
  const leaseBytes = numbers.read();
  if (leaseBytes > 0) {
    const lease = BigInt(block.toString('latin1', numbers.offset, numbers.offset + leaseBytes));
    leases.set(block.toString('latin1', start, end) as Key, lease as LeaseId);
    numbers.skip(leaseBytes);
  }
  for (let left = numbers.read(); left > 0; left--) {
    const main = numbers.read();
    const code = numbers.read();
    const signedSeq = code % 2 === 0 ? code / 2 : -(code - 1) / 2;
    if (left > 1) index.load(block, start, end, main, signedSeq, 0, 0);
    else index.load(block, start, end, main, signedSeq, created, version, bytes, leaseBytes > 0);
  }
  invariant(!numbers.failed, 'a block of the index file ends after a whole key');
}

/** The backend's own error would speak of a copy of the store. */
async function assertRoom({ backend }: StoreCore, bytesMax: number): Promise<void> {
  try {
    await backend.assertRoom?.(bytesMax);
  } catch (error) {
    if (!(error instanceof MvccError) || error.code !== 'disk-full') throw error;
    const message = error.message.replace(
      'a copy of the store: it takes',
      'the key index: it may take',
    );
    throw new MvccError('disk-full', message, { cause: error });
  }
}
