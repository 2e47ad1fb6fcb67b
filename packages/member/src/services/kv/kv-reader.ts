/**
 * Builds the unary responses that contain key-value pairs: for Range, for read-only Txn, and for writes that return
 * pairs. A lookup of one key is served directly. Everything else runs as a {@link LongRead}, which finishes in its
 * first step if the read is small.
 */
import type { Key, MvccStore, Revision, Steps } from '@kv/mvcc';
import type { UnaryCall } from '@kv/rpc';
import type { ResponseHeaders } from '../../context/header.js';
import { rpcErrorOf, type CallProblem } from '../../pipeline/status.js';
import type { RangeCommand, TxnCommand } from '../../requests/command.js';
import type { TxnOutcome } from '../../requests/outcome.js';
import { deferredRange, isPlain, readTxn } from '../../state/txn.js';
import { DeferredResponse, type Measured } from './deferred-response.js';
import { encodeResponse, responseSize, type FullOpOutcome } from './kv-encode.js';
import { LongRead } from './long-read.js';
import type { SharedReadLimits } from './shared-read-limits.js';

/** Receives the outcome of a transaction before its pairs are read, or undefined if the transaction was rejected. */
type Executed = (outcome: TxnOutcome | undefined) => void;

export class KvReader {
  readonly #limits: SharedReadLimits;
  readonly #store: MvccStore;
  readonly #headers: ResponseHeaders;

  constructor(limits: SharedReadLimits, headers: ResponseHeaders) {
    this.#limits = limits;
    this.#store = limits.ports.store;
    this.#headers = headers;
  }

  /** Responds with the newest pair of one key. Returns the encoded size of the pair, or 0 if there is none. */
  lookUp(call: UnaryCall, key: Key): number {
    const { revision } = this.#store;
    const kv = this.#store.readNewest().get(key);
    const kvs = kv === undefined ? [] : [kv];
    this.reply(call, { type: 'range', revision, kvs, count: kvs.length, more: false });
    return kv?.encoded.length ?? 0;
  }

  /** Responds to a Range whose revision can be read. */
  range(call: UnaryCall, command: RangeCommand, measured: Measured): void {
    const { revision } = this.#store;
    const view = this.#store.fixView(
      command.revision > 0 ? (command.revision as Revision) : revision,
    );
    const outcome = deferredRange(revision, { view, query: command.query });
    const read = new LongRead(this.#limits, call);
    read.run(new DeferredResponse(read, call, this.#headers, outcome).measureAndSend(measured));
  }

  /** Executes a read-only transaction and responds to it. */
  txn(call: UnaryCall, command: TxnCommand, executed: Executed, measured: Measured): void {
    const view = this.#store.fixView();
    const read = new LongRead(this.#limits, call);
    read.pin(view);
    const plan = readTxn(command, view, this.#store, read.meter, read);
    read.run(this.#txnSteps(call, read, plan, executed, measured));
  }

  /** Responds with an outcome as it is, without reading the store. */
  reply(call: UnaryCall, outcome: FullOpOutcome): void {
    call.reply(encodeResponse(this.#headers, outcome, responseSize(this.#headers, outcome)));
  }

  /**
   * Responds to a write whose response has pairs that must still be read. A later entry of the same batch may have compacted their
   * revision. That is safe in the event-loop iteration in which the write was applied: compaction deletes records only in later
   * iterations, and by then this method has pinned the revision.
   */
  replyWithPairs(call: UnaryCall, outcome: FullOpOutcome, measured: Measured): void {
    const read = new LongRead(this.#limits, call, true);
    const response = new DeferredResponse(read, call, this.#headers, outcome);
    read.run(response.measureAndSend(measured), () => {
      this.reply(call, outcome);
    });
  }

  *#txnSteps(
    call: UnaryCall,
    read: LongRead,
    plan: ReturnType<typeof readTxn>,
    executed: Executed,
    measured: Measured,
  ): Steps<void> {
    const outcome = yield* plan;
    if ('rejection' in outcome) {
      call.fail(rpcErrorOf(outcome.rejection));
      executed(undefined);
      return;
    }
    executed(outcome);
    yield* new DeferredResponse(read, call, this.#headers, outcome).measureAndSend(measured);
  }
}

/** Returns the key if the Range asks for nothing but the newest pair of one key, and otherwise undefined. */
export function keyToLookUp(command: RangeCommand): Key | undefined {
  const { range } = command.query;
  return command.revision <= 0 && range.type === 'single' && isPlain(command)
    ? range.key
    : undefined;
}

/** Returns the reason why the revision that a Range or RangeStream asks for cannot be read, or undefined if it can. */
export function revisionProblem(
  store: MvccStore,
  { revision }: RangeCommand,
): CallProblem | undefined {
  if (revision <= 0) return undefined;
  if (revision > store.revision) return 'futureRevision';
  return revision < store.compactRevision ? 'compacted' : undefined;
}
