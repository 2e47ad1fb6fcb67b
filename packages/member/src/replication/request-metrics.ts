/** Measures how long requests take inside the server, both writes and reads, and logs the slow ones. */
import {
  doublingBuckets,
  SeriesByOutcome,
  type Clock,
  type Counter,
  type Logger,
  type Metrics,
} from '@kv/base';
import type { UnaryCall } from '@kv/rpc';
import { nameOfCommand } from '../requests/command.js';
import type { Command, RangeCommand, TxnCommand } from '../requests/command.js';
import { describeCommand } from '../requests/describe-command.js';
import type { Outcome } from '../requests/outcome.js';
import { READ_INDEX_RETRY_MS } from '../ports/request-limits.js';
import type { TxnOutcome } from '../requests/outcome.js';
import type { StoreOperations } from '../state/apply-observer.js';
import { SlowLog } from '../state/slow-log.js';
import type { ReadFailure } from './read-index-rounds.js';
import type { Proposal } from '../requests/proposal.js';

/** The gRPC method for each type of key-value request, as shown in the log message for a slow request. */
const METHODS: Readonly<Record<string, string>> = {
  Range: '/etcdserverpb.KV/Range',
  Put: '/etcdserverpb.KV/Put',
  DeleteRange: '/etcdserverpb.KV/DeleteRange',
  Txn: '/etcdserverpb.KV/Txn',
  ReadonlyTxn: '/etcdserverpb.KV/Txn',
};

export class RequestMetrics {
  readonly #clock: Clock;
  readonly #slowRequests: SlowLog;
  readonly #lateRounds: SlowLog;
  readonly #slowMs: number;
  readonly #requests: SeriesByOutcome;
  readonly #ranges: SeriesByOutcome;
  readonly #failed: Counter;
  readonly #slowRounds: Counter;
  readonly #failedRounds: Counter;
  readonly #operations: StoreOperations | undefined;

  /** A request is logged as slow if more than `slowMs` pass between its arrival and its response. */
  constructor(
    clock: Clock,
    logger: Logger,
    metrics: Metrics,
    slowMs: number,
    operations?: StoreOperations,
  ) {
    this.#operations = operations;
    this.#clock = clock;
    this.#slowRequests = new SlowLog(clock, logger, 'request stats');
    this.#lateRounds = new SlowLog(
      clock,
      logger,
      'waiting for ReadIndex response took too long, retrying',
    );
    this.#slowMs = slowMs;
    const requests = metrics.histogram(
      'etcd_server_request_duration_seconds',
      'Time that a request spends in the server.',
      doublingBuckets(0.001, 14),
      ['type', 'success'],
    );
    const ranges = metrics.histogram(
      'etcd_server_range_duration_seconds',
      'Duration of one range read from the store.',
      doublingBuckets(0.0001, 20),
      ['success'],
    );
    this.#requests = new SeriesByOutcome((type, success) => requests.of(type, success));
    this.#ranges = new SeriesByOutcome((_type, success) => ranges.of(success));
    this.#failed = metrics.counter(
      'etcd_server_proposals_failed_total',
      'Proposals that were refused or timed out.',
    );
    this.#slowRounds = metrics.counter(
      'etcd_server_slow_read_indexes_total',
      'ReadIndex requests for linearizable reads that timed out.',
    );
    this.#failedRounds = metrics.counter(
      'etcd_server_read_indexes_failed_total',
      'ReadIndex requests for linearizable reads that failed.',
    );
  }

  /** Returns the monotonic time in milliseconds. */
  now(): number {
    return this.#clock.monotonicMs();
  }

  /** Records the duration of a proposal whose outcome is being returned to its caller. */
  answered(proposal: Proposal, outcome: Outcome, nowMs: number): void {
    const { command } = proposal;
    const type = nameOfCommand(command);
    const tookMs = nowMs - proposal.startedMs;
    this.#requests.get(type, outcome.type !== 'rejected').observe(tookMs / 1000);
    if (tookMs > this.#slowMs) this.#logSlow(type, tookMs, command, proposal.waiter.remote);
  }

  proposalFailed(): void {
    this.#failed.inc();
  }

  /**
   * Records the duration of a finished read. `arrivedMs` is when the request arrived, and `startedMs` is when it began
   * to read the store. Returns the current monotonic time.
   */
  read(
    type: 'Range' | 'ReadonlyTxn',
    success: boolean,
    arrivedMs: number,
    startedMs: number,
    call: UnaryCall,
    command: RangeCommand | TxnCommand,
  ): number {
    const nowMs = this.now();
    if (type === 'Range') {
      this.#ranges.get(type, success).observe((nowMs - startedMs) / 1000);
      this.#operations?.ranged();
    }
    const tookMs = nowMs - arrivedMs;
    this.#requests.get(type, success).observe(tookMs / 1000);
    if (tookMs > this.#slowMs) this.#logSlow(type, tookMs, command, call.peer.address);
    return nowMs;
  }

  /** Counts the store operations of a read-only Txn. */
  txnRead(outcome: TxnOutcome): void {
    this.#operations?.txn(outcome);
  }

  roundIsLate(): void {
    this.#lateRounds.warn(() => ({ 'retry-timeout': `${String(READ_INDEX_RETRY_MS)}ms` }));
  }

  /** Counts a round of linearizable reads that failed without obtaining a read index. */
  roundFailed(failure: ReadFailure): void {
    if (failure === 'timedOut') this.#slowRounds.inc();
    else if (failure === 'leaderChanged') this.#failedRounds.inc();
  }

  /** Logs a slow request. All fields except `request` have the same names as in etcd. */
  #logSlow(
    type: string,
    tookMs: number,
    command: Command | RangeCommand,
    remote: string | undefined,
  ): void {
    this.#slowRequests.warn(() => ({
      'time spent': `${tookMs.toFixed(3)}ms`,
      remote,
      'response type': METHODS[type],
      request: type,
      'request content': describeCommand(command),
    }));
  }
}
