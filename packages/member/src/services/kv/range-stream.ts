/**
 * Serves RangeStream: sends a range of any size in chunks, all from one revision and no faster than the client reads.
 * At most one chunk is in memory, beside the plan of the next.
 */
import { orderChunk, RangeReader, readsKeysOnly, runOfPairs } from '@kv/mvcc/internal';
import type { PairRun, RangeQuery, Revision, Steps, StoredKeyValue } from '@kv/mvcc';
import type { StreamCall } from '@kv/rpc';
import type { RangeCommand } from '../../requests/command.js';
import type { KeyAccess } from '../../pipeline/access/key-access.js';
import type { ResponseHeaders } from '../../context/header.js';
import { rpcErrorOf } from '../../pipeline/status.js';
import type { Traffic } from '../../pipeline/traffic/traffic.js';
import { TIGHT_PART_BYTES_MAX } from './deferred-response.js';
import { chunkPieces, sizeOfPieces, type LastChunk } from './kv-encode.js';
import { revisionProblem } from './kv-reader.js';
import { LongRead } from './long-read.js';
import { memoryToSend, Outlet } from './outlet.js';
import type { SharedReadLimits } from './shared-read-limits.js';

/**
 * The number of pairs in the first chunk (etcd's `rangeStreamInitialLimit`). Later chunks double or halve the number to
 * approach the target size in bytes.
 */
const FIRST_CHUNK_KEYS = 10;
/** The maximum number of pairs in a chunk. It is limited because a chunk is sorted in a single step. */
const CHUNK_KEYS_MAX = 2000;
/** The size of a chunk while the memory budget is neither ample nor tight. */
const MODEST_CHUNK_BYTES = 128 * 1024;

export interface RangeStreamPorts {
  readonly limits: SharedReadLimits;
  readonly headers: ResponseHeaders;
  readonly access: KeyAccess;
  readonly traffic: Traffic;
  /** The target size of a chunk, in bytes. */
  readonly chunkBytes: number;
}

/** Starts to send the range. The stream is ended or failed later, without any further action by the caller. */
export function streamRange(
  call: StreamCall,
  command: RangeCommand,
  ports: RangeStreamPorts,
): void {
  const { access, limits } = ports;
  const { store } = limits.ports;
  const { query } = command;
  const problem = access.range(call, query.range) ?? revisionProblem(store, command);
  if (problem !== undefined) {
    call.fail(rpcErrorOf(problem));
    return;
  }
  const { revision } = store;
  const view = store.fixView(command.revision > 0 ? (command.revision as Revision) : revision);
  const read = new LongRead(limits, call);
  read.pin(view);
  // A request with a sort target but no sort order sorts each chunk. Sorting may need the values even if the client
  // asked only for keys.
  const reader = new RangeReader(view, { ...query, keysOnly: readsKeysOnly(query) }, read);
  read.run(sendChunks(call, { query, reader, read, revision }, ports));
}

interface Source {
  readonly query: RangeQuery;
  readonly reader: RangeReader;
  readonly read: LongRead;
  /** The store's revision when the stream began. It goes into the response header. */
  readonly revision: Revision;
}

function* sendChunks(
  call: StreamCall,
  source: Source,
  { headers, traffic, chunkBytes }: RangeStreamPorts,
): Steps<void> {
  const { query, reader, read, revision } = source;
  let chunkKeys = FIRST_CHUNK_KEYS;
  const runs: PairRun[] = [];
  const outlet = new Outlet(call, read);
  for (;;) {
    yield* collect(source, runs, chunkKeys, 2 * chunkBytes);
    if (reader.done) break;
    const bytes = yield* sendChunk(outlet, runs);
    if (traffic.isOn) traffic.count('read', call, query.range, 0, bytes);
    if (bytes < chunkBytes / 2) chunkKeys = Math.min(2 * chunkKeys, CHUNK_KEYS_MAX);
    else if (bytes > chunkBytes * 2) chunkKeys = Math.max(1, chunkKeys >>> 1);
    yield;
  }
  yield* reader.finishCount(read.meter);
  const { more, count } = reader;
  const bytes = yield* sendChunk(outlet, runs, { headers, revision, more, count });
  if (traffic.isOn) traffic.count('read', call, query.range, 1, bytes);
  yield* outlet.whenSent();
  call.end();
}

/** Appends the pairs of one chunk to `into`, and charges their memory to the read. */
function* collect(
  { query, reader, read }: Source,
  into: PairRun[],
  keysMax: number,
  chunkBytesMax: number,
): Steps<void> {
  // Only a chunk that is sorted needs its pairs as objects.
  const isSorted = query.sortTarget !== 'key' || query.sortOrder === 'descend';
  const unsorted: StoredKeyValue[] = [];
  let keys = 0;
  let bytes = 0;
  while (!reader.done && keys < keysMax) {
    if (read.meter.isSpent) yield;
    // A smaller chunk cannot save the memory of a large pair, so the stream sends what it has, and waits before it takes that pair.
    if (read.isBudgetTight && reader.isNextLarge(read.meter)) {
      if (keys > 0) break;
      yield* read.whenRoom();
    }
    const bytesMax = affordableBytes(read, chunkBytesMax);
    if (bytes >= bytesMax) break;
    const kvs = isSorted ? reader.next(read.meter, bytesMax - bytes, keysMax - keys) : undefined;
    const run = kvs
      ? runOfPairs(kvs)
      : reader.planRun(read.meter, bytesMax - bytes, keysMax - keys);
    if (kvs) unsorted.push(...kvs);
    else into.push(run);
    keys += run.count;
    bytes += run.fieldBytes;
    read.hold(kvs ? run.memoryBytes : memoryToSend(run));
  }
  if (!isSorted) return;
  read.hold(-runOfPairs(unsorted).memoryBytes);
  const sorted = runOfPairs(orderChunk(query, unsorted));
  read.hold(memoryToSend(sorted));
  into.push(sorted);
}

/** Chunks shrink as the memory budget fills, so that many streams at once are slowed and not shed. */
function affordableBytes(read: LongRead, wantedBytes: number): number {
  if (read.isBudgetTight) return TIGHT_PART_BYTES_MAX / 2;
  return read.isBudgetAmple ? wantedBytes : Math.min(wantedBytes, MODEST_CHUNK_BYTES);
}

/** Sends the runs as one message, and returns its size. It empties `runs`, so that they do not stay in memory while the read waits. */
function* sendChunk(outlet: Outlet, runs: PairRun[], last?: LastChunk): Steps<number> {
  const pieces = chunkPieces(runs.splice(0), last);
  const bytes = sizeOfPieces(pieces);
  yield* outlet.send(pieces);
  return bytes;
}
