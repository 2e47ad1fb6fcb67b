/**
 * Sends a unary response whose key-value pairs are still in the store. The size of the response is computed first. A
 * small response is then sent in one piece, and a large one in parts, no faster than the client reads.
 */
import { COST_US, RangeReader } from '@kv/mvcc/internal';
import type { Steps } from '@kv/mvcc';
import type { Piece } from '@kv/mvcc/response-plan';
import { replyInParts, RpcCode } from '@kv/rpc';
import type { UnaryCall } from '@kv/rpc';
import { invariant } from '@kv/wire';
import { MESSAGE_BYTES_MAX, PART_BYTES_MAX } from '../../ports/request-limits.js';
import type { DeferredRead, TxnOpOutcome } from '../../requests/outcome.js';
import type { ResponseHeaders } from '../../context/header.js';
import { costOfPiece, encodePieces, encodeResponse, pieceSize, responseSize } from './kv-encode.js';
import type { FullOpOutcome } from './kv-encode.js';
import type { LongRead } from './long-read.js';
import { memoryToSend, Outlet, PLANNED_BYTES_MIN } from './outlet.js';
import { ResponseLayout } from './response-layout.js';

/** The part size that replaces `PART_BYTES_MAX` while the memory budget is nearly used up. */
export const TIGHT_PART_BYTES_MAX: number = 16 * 1024;
/**
 * The pairs of several steps are written together once they have this size. One step loads only tens of kilobytes of
 * small pairs, and each write costs a system call and wakes the client.
 */
const WRITE_BYTES_MIN = 256 * 1024;
/** Larger pieces are never held back, because copying them a second time would cost more than the write. */
const HELD_PIECE_BYTES_MAX = 64 * 1024;
/** A plan for another thread covers about this much. That thread serves no other client meanwhile, which takes about half a millisecond. */
const PLAN_BYTES = 512 * 1024;
/** The estimated memory of one `RangeReader` and its segments. */
const READER_BYTES = 1024;

/** Called once the size of a response is known. Without `success`, the call has been failed instead. */
export type Measured = (success: boolean, response: DeferredResponse) => void;

export class DeferredResponse {
  readonly #read: LongRead;
  readonly #call: UnaryCall;
  readonly #headers: ResponseHeaders;
  readonly outcome: FullOpOutcome;
  readonly #readers = new Map<DeferredRead, RangeReader>();

  /**
   * Pins the revisions that the response has yet to read, so that compaction keeps their records. It must be called in
   * the event-loop iteration that produced the outcome, before compaction can delete them.
   */
  constructor(read: LongRead, call: UnaryCall, headers: ResponseHeaders, outcome: FullOpOutcome) {
    this.#read = read;
    this.#call = call;
    this.#headers = headers;
    this.outcome = outcome;
    this.#addReaders(outcome);
  }

  /**
   * Computes the size of the response, then sends it. `measured` is called between the two, so that latency metrics do
   * not include the time that a slow client takes.
   */
  *measureAndSend(measured: Measured): Steps<void> {
    const success = yield* this.#measure();
    measured(success, this);
    if (success) yield* this.#send();
  }

  /** Returns the encoded size of the pairs of one range of the response, once the response has been measured. */
  bytesOf(read: DeferredRead): number {
    return this.#readers.get(read)?.fieldBytes ?? 0;
  }

  /**
   * Computes the size of every range in the response. If a sort needs too much memory, fails the call and returns
   * false.
   */
  *#measure(): Steps<boolean> {
    const read = this.#read;
    for (const reader of this.#readers.values()) {
      if (read.meter.isSpent) yield;
      read.meter.spend(COST_US.record);
      if (yield* reader.measure(read.meter)) continue;
      read.fail(
        RpcCode.resourceExhausted,
        'etcdserver: not enough memory to sort this range; use a limit, a smaller range or key order',
      );
      return false;
    }
    return true;
  }

  *#send(): Steps<void> {
    const read = this.#read;
    let pairBytes = 0;
    let isKept = true;
    for (const reader of this.#readers.values()) {
      pairBytes += reader.fieldBytes;
      isKept &&= reader.keptPairs !== undefined;
    }
    if (isKept) read.unpin();
    if (isKept && pairBytes <= this.#partBytesMax()) {
      const outcome = this.#withPairs(this.outcome);
      const size = responseSize(this.#headers, outcome);
      this.#call.reply(encodeResponse(this.#headers, outcome, size));
      return;
    }
    const layout = new ResponseLayout(this.#headers, this.outcome, this.#readers);
    if (layout.byteLength > MESSAGE_BYTES_MAX) {
      read.fail(RpcCode.resourceExhausted, tooLarge(layout.byteLength));
    } else yield* this.#sendParts(layout);
  }

  #addReaders(outcome: TxnOpOutcome): void {
    if (outcome.type === 'txn') for (const op of outcome.responses) this.#addReaders(op);
    else if (outcome.type !== 'empty' && outcome.read !== undefined) {
      const { view, query } = outcome.read;
      this.#read.pin(view);
      this.#read.hold(READER_BYTES);
      const count = outcome.type === 'deleteRange' ? outcome.deleted : undefined;
      this.#readers.set(outcome.read, new RangeReader(view, query, this.#read, count));
    }
  }

  #withPairs(outcome: FullOpOutcome): FullOpOutcome {
    if (outcome.type === 'txn') {
      const responses = outcome.responses.map((op) =>
        op.type === 'empty' ? op : this.#withPairs(op),
      );
      return { ...outcome, responses };
    }
    const reader = outcome.read && this.#readers.get(outcome.read);
    const kvs = reader?.keptPairs;
    if (reader === undefined || kvs === undefined) return outcome;
    if (outcome.type === 'put') return { ...outcome, previous: kvs[0] };
    if (outcome.type === 'deleteRange') return { ...outcome, previous: kvs };
    const { revision } = outcome;
    return { type: 'range', revision, kvs, count: reader.count, more: reader.more };
  }

  #partBytesMax(): number {
    return this.#read.isBudgetTight ? TIGHT_PART_BYTES_MAX : PART_BYTES_MAX;
  }

  /**
   * Sends the response in parts. Everything loaded is written before the read waits for its client or for memory, so a
   * stalled response holds only the pairs that it cached while measuring.
   */
  *#sendParts({ segments, byteLength }: ResponseLayout): Steps<void> {
    const read = this.#read;
    const outlet = new Outlet(replyInParts(this.#call, byteLength), read);
    const parts = new Parts(outlet, byteLength, read);
    for (const segment of segments) {
      if (segment instanceof Uint8Array) {
        parts.add(segment);
        continue;
      }
      const { field, reader } = segment;
      // Only bytes can end a response, because a plan may be declined.
      const isWorthPlans =
        reader.keptPairs === undefined &&
        reader.fieldBytes >= PLANNED_BYTES_MIN &&
        reader.fieldBytes < parts.missingBytes;
      if (isWorthPlans && outlet.takesPlans) yield* this.#sendPlans(outlet, parts, field, reader);
      // If the range's key-value pairs are large, sending smaller parts cannot save memory, so such a range waits for
      // room in the memory budget instead.
      const needsRoom =
        reader.keptPairs === undefined &&
        reader.fieldBytes / reader.pairCount > TIGHT_PART_BYTES_MAX;
      while (!reader.done && !parts.isComplete) {
        if (parts.pendingBytes >= TIGHT_PART_BYTES_MAX || read.meter.isSpent) {
          const mayContinue = parts.holdBack() || parts.flush();
          if (!mayContinue || read.meter.isSpent) yield;
        }
        if (needsRoom && read.isBudgetTight) {
          if (!parts.flush()) yield;
          yield* read.whenRoom();
        }
        this.#addPairs(parts, field, reader);
      }
    }
    invariant(parts.isComplete, 'a response has the size that was announced', { byteLength });
    parts.flush();
  }

  /** Lets the thread that owns the socket read the pairs of a range, until they end or memory becomes short. */
  *#sendPlans(outlet: Outlet, parts: Parts, field: number, reader: RangeReader): Steps<void> {
    if (!parts.flush()) yield;
    const pieces: Piece[] = [];
    while (!reader.done && outlet.takesPlans) {
      parts.missingBytes -= yield* this.#planPart(pieces, field, reader);
      yield* outlet.send(pieces);
      yield;
    }
    yield* reader.done ? outlet.whenSent() : outlet.whenReady();
  }

  /** Adds the pairs of the next plan to `pieces`, and returns their size. */
  *#planPart(pieces: Piece[], field: number, reader: RangeReader): Steps<number> {
    const read = this.#read;
    let bytes = 0;
    while (!reader.done && bytes < PLAN_BYTES) {
      if (read.meter.isSpent) yield;
      const run = reader.planRun(read.meter, PLAN_BYTES);
      read.hold(memoryToSend(run));
      pieces.push({ field, run });
      bytes += run.fieldBytes;
    }
    return bytes;
  }

  /** This is not part of the generator, whose temporary values would keep the pairs alive, and uncounted, while it waits. */
  #addPairs(parts: Parts, field: number, reader: RangeReader): void {
    parts.add({ field, run: reader.planRun(this.#read.meter, this.#partBytesMax()) });
  }
}

/** Collects the pieces of a response and writes them as parts. Only pieces that are held back are copied twice. */
class Parts {
  pendingBytes = 0;
  /** The bytes of the response that have been neither added nor sent in another way. */
  missingBytes: number;
  readonly #outlet: Outlet;
  readonly #read: LongRead;
  #pending: Piece[] = [];
  /** Encoded bytes that precede the pending pieces and wait for the next write. */
  #held: Uint8Array[] = [];
  #heldBytes = 0;

  constructor(outlet: Outlet, byteLength: number, read: LongRead) {
    this.#outlet = outlet;
    this.#read = read;
    this.missingBytes = byteLength;
  }

  get isComplete(): boolean {
    return this.missingBytes === 0;
  }

  add(piece: Piece): void {
    const bytes = pieceSize(piece);
    this.missingBytes -= bytes;
    invariant(this.missingBytes >= 0, 'a response is no larger than was announced');
    this.pendingBytes += bytes;
    this.#read.meter.spend(costOfPiece(piece));
    if (bytes > 0) this.#pending.push(piece);
  }

  /**
   * Encodes the pending pieces and keeps them for a later write. Returns false, and does nothing, if they must be
   * written now, because there is enough for a write or because memory is short.
   */
  holdBack(): boolean {
    const bytes = this.pendingBytes;
    const read = this.#read;
    if (bytes === 0) return true;
    const isEnough = bytes > HELD_PIECE_BYTES_MAX || this.#heldBytes + bytes >= WRITE_BYTES_MIN;
    if (isEnough || read.isBudgetTight || !read.keep(bytes)) return false;
    this.#held.push(encodePieces(this.#pending, bytes));
    this.#heldBytes += bytes;
    this.#pending = [];
    this.pendingBytes = 0;
    return true;
  }

  /**
   * Writes the held and the pending pieces as one part. Returns false on backpressure; the caller must then yield, which pauses
   * the read until the client catches up.
   */
  flush(): boolean {
    const bytes = this.#heldBytes + this.pendingBytes;
    if (bytes === 0) return true;
    const part = encodePieces([...this.#held, ...this.#pending], bytes);
    this.#read.drop(this.#heldBytes);
    this.#held = [];
    this.#heldBytes = 0;
    this.#pending = [];
    this.pendingBytes = 0;
    return this.#outlet.write(part);
  }
}

/** Returns the error text with which grpc-go, and therefore etcd, refuses to send a message of this size. */
function tooLarge(bytes: number): string {
  return bytes >= 2 ** 32
    ? `grpc: message too large (${bytes} bytes)`
    : `grpc: trying to send message larger than max (${bytes} vs. ${MESSAGE_BYTES_MAX})`;
}

/** Returns whether the response needs key-value pairs that have not been read from the store yet. */
export function hasDeferredReads(outcome: TxnOpOutcome): boolean {
  if (outcome.type === 'txn') return outcome.responses.some(hasDeferredReads);
  return outcome.type !== 'empty' && outcome.read !== undefined;
}
