/**
 * Builds the unary responses that contain key-value pairs: for Range, for read-only Txn, and for writes that return
 * pairs. A lookup of one key is served directly. Everything else runs as a {@link LongRead}, which finishes in its
 * first step if the read is small.
 */
import type { MvccStore, Revision, Steps } from '@kv/mvcc';
import type { UnaryCall } from '@kv/rpc';
import type { RequestMetrics } from '../../replication/request-metrics.js';
import type { RangeCommand, TxnCommand, TxnOp } from '../../requests/command.js';
import type { RangeOutcome } from '../../requests/outcome.js';
import { deferredRange, isPlain, readTxn } from '../../state/txn.js';
import type { KeyAccess } from '../../pipeline/access/key-access.js';
import type { AnswerRead } from '../../pipeline/call-waiter.js';
import type { ResponseHeaders } from '../../context/header.js';
import { isReplaced, rpcErrorOf, type CallProblem } from '../../pipeline/status.js';
import type { Traffic } from '../../pipeline/traffic/traffic.js';
import { countTraffic } from './count-traffic.js';
import { DeferredResponse, hasDeferredReads } from './deferred-response.js';
import { encodeResponse, responseSize, type FullOpOutcome } from './kv-encode.js';
import { LongRead } from './long-read.js';
import type { LongReads } from './long-reads.js';

/** Sending a pair of this size or more takes longer than reading it from the cache. */
const LARGE_PAIR_BYTES = 64 * 1024;
const SENT_BYTES_PER_MS = 1_000_000;

export class KvReader {
  readonly #reads: LongReads;
  readonly #store: MvccStore;
  readonly #headers: ResponseHeaders;
  readonly #metrics: RequestMetrics;
  readonly #access: KeyAccess;
  readonly #traffic: Traffic;

  constructor(
    reads: LongReads,
    headers: ResponseHeaders,
    metrics: RequestMetrics,
    access: KeyAccess,
    traffic: Traffic,
  ) {
    this.#reads = reads;
    this.#store = reads.ports.store;
    this.#headers = headers;
    this.#metrics = metrics;
    this.#access = access;
    this.#traffic = traffic;
  }

  /** Serves a Range from the newest revision, or from the revision that the request names. */
  readonly range: AnswerRead<RangeCommand> = (call, command, arrivedMs, nowMs) => {
    try {
      return this.#range(call, command, arrivedMs, nowMs ?? this.#metrics.now());
    } catch (error) {
      this.#failed(call, error);
      return undefined;
    }
  };

  /** Serves a read-only transaction. */
  readonly txn: AnswerRead<TxnCommand> = (call, command, arrivedMs) => {
    try {
      this.#txn(call, command, arrivedMs);
    } catch (error) {
      this.#failed(call, error);
    }
    return undefined;
  };

  /**
   * Responds to a write. It must be called in the event-loop iteration in which the write was applied. A later entry of
   * the same batch may have compacted the revision that the response reads. That is safe: compaction deletes records
   * only in later iterations, and by then this method has pinned the revision. Pass `op` to have the write counted
   * for `kvctl top`.
   */
  respondToWrite(call: UnaryCall, outcome: FullOpOutcome, op?: TxnOp): void {
    // Reply even if the client has disconnected, because the audit log takes the revision from the response.
    if (call.cancelled || !hasDeferredReads(outcome)) {
      if (op !== undefined) this.#count(call, op, outcome);
      this.#reply(call, outcome);
      return;
    }
    const read = new LongRead(this.#reads, call, true);
    const response = new DeferredResponse(read, call, this.#headers, outcome);
    const measured = (): void => {
      if (op !== undefined) this.#count(call, op, outcome, response);
    };
    read.run(response.measureAndSend(measured), () => {
      this.#reply(call, outcome);
    });
  }

  #range(
    call: UnaryCall,
    command: RangeCommand,
    arrivedMs: number,
    startedMs: number,
  ): number | undefined {
    const store = this.#store;
    const { query } = command;
    const problem = this.#access.range(call, query.range) ?? revisionProblem(store, command);
    if (problem !== undefined) {
      call.fail(rpcErrorOf(problem));
      return this.#metrics.read('Range', false, arrivedMs, startedMs, call, command);
    }
    const { revision } = store;
    if (command.revision <= 0 && query.range.type === 'single' && isPlain(command)) {
      const kv = store.readNewest().get(query.range.key);
      const kvs = kv === undefined ? [] : [kv];
      if (this.#traffic.isOn) {
        this.#traffic.count('read', call, query.range, 1, kv?.encoded.length ?? 0);
      }
      if (kv !== undefined && kv.encoded.length >= LARGE_PAIR_BYTES) {
        this.#reads.ports.scheduler.addResponseTime(kv.encoded.length / SENT_BYTES_PER_MS);
      }
      this.#reply(call, { type: 'range', revision, kvs, count: kvs.length, more: false });
      return this.#metrics.read('Range', true, arrivedMs, startedMs, call, command);
    }
    const view = store.fixView(command.revision > 0 ? (command.revision as Revision) : revision);
    const outcome: RangeOutcome = deferredRange(revision, { view, query });
    const read = new LongRead(this.#reads, call);
    const response = new DeferredResponse(read, call, this.#headers, outcome);
    read.run(
      response.measureAndSend((success) => {
        if (success) this.#count(call, command, outcome, response);
        this.#metrics.read('Range', success, arrivedMs, startedMs, call, command);
      }),
    );
    return undefined;
  }

  #txn(call: UnaryCall, command: TxnCommand, arrivedMs: number): void {
    const startedMs = this.#metrics.now();
    const measured = (success: boolean): void => {
      this.#metrics.read('ReadonlyTxn', success, arrivedMs, startedMs, call, command);
    };
    const problem = this.#access.txn(call, command);
    if (problem !== undefined) {
      call.fail(rpcErrorOf(problem));
      measured(false);
      return;
    }
    const view = this.#store.fixView();
    const read = new LongRead(this.#reads, call);
    read.pin(view);
    const plan = readTxn(command, view, this.#store, read.meter);
    read.run(this.#txnSteps(call, command, read, plan, measured));
  }

  *#txnSteps(
    call: UnaryCall,
    command: TxnCommand,
    read: LongRead,
    plan: ReturnType<typeof readTxn>,
    measured: (success: boolean) => void,
  ): Steps<void> {
    const outcome = yield* plan;
    if ('rejection' in outcome) {
      call.fail(rpcErrorOf(outcome.rejection));
      measured(false);
      return;
    }
    this.#metrics.txnRead(outcome);
    const response = new DeferredResponse(read, call, this.#headers, outcome);
    yield* response.measureAndSend((success) => {
      if (success) this.#count(call, command, outcome, response);
      measured(success);
    });
  }

  #count(call: UnaryCall, op: TxnOp, outcome: FullOpOutcome, response?: DeferredResponse): void {
    if (this.#traffic.isOn) countTraffic(this.#traffic, call, op, outcome, response);
  }

  #reply(call: UnaryCall, outcome: FullOpOutcome): void {
    call.reply(encodeResponse(this.#headers, outcome, responseSize(this.#headers, outcome)));
  }

  /**
   * Fails the call after the store has thrown. Unless a snapshot merely replaced the store, the error is fatal: a
   * member that cannot read its store must stop serving.
   */
  #failed(call: UnaryCall, error: unknown): void {
    const wasReplaced = isReplaced(error);
    call.fail(rpcErrorOf(wasReplaced ? 'leaderChanged' : 'stopped'));
    if (!wasReplaced) this.#reads.ports.onError(error);
  }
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
