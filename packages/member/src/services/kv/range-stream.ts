/**
 * Serves RangeStream: sends a range of any size in chunks, all from one revision and no faster than the client reads.
 * At most one chunk is in memory.
 */
import { COST_US, orderChunk, RangeReader, readsKeysOnly } from '@kv/mvcc';
import type { RangeQuery, Revision, Steps, StoredKeyValue } from '@kv/mvcc';
import type { StreamCall } from '@kv/rpc';
import type { RangeCommand } from '../../requests/command.js';
import type { KeyAccess } from '../../pipeline/access/key-access.js';
import type { ResponseHeaders } from '../../context/header.js';
import { rpcErrorOf } from '../../pipeline/status.js';
import type { Traffic } from '../../pipeline/traffic/traffic.js';
import { TIGHT_PART_BYTES_MAX } from './deferred-response.js';
import { encodeRangeChunk } from './kv-encode.js';
import { revisionProblem } from './kv-reader.js';
import { LongRead } from './long-read.js';
import type { SharedReadLimits } from './shared-read-limits.js';

/**
 * The number of pairs in the first chunk (etcd's `rangeStreamInitialLimit`). Later chunks double or halve the number to
 * approach the target size in bytes.
 */
const FIRST_CHUNK_KEYS = 10;
/** The maximum number of pairs in a chunk. It is limited because a chunk is sorted and encoded in a single step. */
const CHUNK_KEYS_MAX = 2000;
/** The estimated memory of one key-value pair in addition to its encoded bytes. */
const PAIR_OVERHEAD_BYTES = 240;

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
  call.onDrain(() => {
    read.drained();
  });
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
  // The encoded chunk is a local of this inner function so that it can be garbage-collected. A paused generator would
  // keep its own variables alive.
  const write = (kvs: StoredKeyValue[]): number => {
    const chunk = encodeRangeChunk(
      { kvs: orderChunk(query, kvs), more: false, count: 0 },
      undefined,
    );
    const { length } = chunk;
    read.meter.spend(length * COST_US.byte);
    if (traffic.isOn) traffic.count('read', call, query.range, 0, length);
    if (!call.write(chunk)) read.waitForClient();
    return length;
  };
  const kvs: StoredKeyValue[] = [];
  for (;;) {
    const heldBytes = yield* collect(source, kvs, chunkKeys, 2 * chunkBytes);
    if (reader.done) break;
    const bytes = write(kvs);
    kvs.length = 0;
    read.hold(-heldBytes);
    if (bytes < chunkBytes / 2) chunkKeys = Math.min(2 * chunkKeys, CHUNK_KEYS_MAX);
    else if (bytes > chunkBytes * 2) chunkKeys = Math.max(1, chunkKeys >>> 1);
    yield;
    if (bytes > TIGHT_PART_BYTES_MAX && read.isBudgetTight) {
      read.waitForRoom();
      yield;
    }
  }
  yield* reader.finishCount(read.meter);
  const last = { kvs: orderChunk(query, kvs), more: reader.more, count: reader.count };
  const chunk = encodeRangeChunk(last, { headers, revision });
  if (traffic.isOn) traffic.count('read', call, query.range, 1, chunk.length);
  call.write(chunk);
  call.end();
}

/** Appends the pairs of one chunk to `into`. Returns the number of bytes that it has charged to the read for them. */
function* collect(
  { reader, read }: Source,
  into: StoredKeyValue[],
  keysMax: number,
  chunkBytesMax: number,
): Steps<number> {
  let bytes = 0;
  while (!reader.done && into.length < keysMax) {
    const bytesMax = read.isBudgetTight ? TIGHT_PART_BYTES_MAX / 2 : chunkBytesMax;
    if (bytes >= bytesMax) break;
    if (read.meter.isSpent) yield;
    for (const kv of reader.next(read.meter, bytesMax - bytes, keysMax - into.length)) {
      into.push(kv);
      bytes += kv.encoded.length;
      read.hold(kv.encoded.length + PAIR_OVERHEAD_BYTES);
    }
  }
  return bytes + into.length * PAIR_OVERHEAD_BYTES;
}
