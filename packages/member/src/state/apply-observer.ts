/**
 * Measures the applier and reports durations and counts under etcd's metric names. The observer reads the clock so that
 * the applier does not have to, and it has no influence on what is applied.
 */
import {
  doublingBuckets,
  SeriesByOutcome,
  type Clock,
  type Counter,
  type Histogram,
  type Logger,
  type Metrics,
} from '@kv/base';
import { nameOfCommand, type Command } from '../requests/command.js';
import { describeCommand } from '../requests/describe-command.js';
import type { Outcome, TxnOpOutcome, TxnOutcome } from '../requests/outcome.js';
import { SlowLog } from './slow-log.js';

export interface ApplyObserver {
  /** Called before a request is applied. */
  started(): void;
  /** Called with the outcome after a request has been applied. */
  applied(command: Command, outcome: Outcome): void;
  /** Called just before the store transaction of a batch ends. `committed` is called just after. */
  committing(): void;
  committed(): void;
}

/**
 * Counts operations on the store, both writes from the log and reads. The counts are plain fields that are read only
 * when metrics are scraped.
 */
export class StoreOperations {
  #puts = 0;
  #deletes = 0;
  #ranges = 0;
  #txns = 0;

  constructor(metrics: Metrics) {
    metrics.counterOf('etcd_mvcc_put_total', 'Put operations.', () => this.#puts);
    metrics.counterOf('etcd_mvcc_delete_total', 'Delete-range operations.', () => this.#deletes);
    metrics.counterOf('etcd_mvcc_range_total', 'Range operations.', () => this.#ranges);
    const help = 'Transactions with more than one operation.';
    metrics.counterOf('etcd_mvcc_txn_total', help, () => this.#txns);
  }

  ranged(): void {
    this.#ranges++;
  }

  txn({ responses }: TxnOutcome): void {
    if (responses.length > 1) this.#txns++;
    for (const response of responses) this.operation(response);
  }

  operation(outcome: TxnOpOutcome): void {
    if (outcome.type === 'put') this.#puts++;
    else if (outcome.type === 'deleteRange') this.#deletes++;
    else if (outcome.type === 'range') this.#ranges++;
    else if (outcome.type === 'txn') {
      for (const response of outcome.responses) this.operation(response);
    }
  }
}

export class ApplyMetrics implements ApplyObserver {
  readonly operations: StoreOperations;
  readonly #clock: Clock;
  readonly #slowLog: SlowLog;
  readonly #slowMs: number;
  readonly #duration: SeriesByOutcome;
  readonly #slow: Counter;
  readonly #commit: Histogram;
  readonly #granted: Counter;
  readonly #revoked: Counter;
  readonly #ttl: Histogram;
  #startedMs = 0;
  /** Within a batch, a request starts when the one before it has ended, which saves a reading of the clock. */
  #followsRequest = false;

  /** A request that takes longer than `slowMs` to apply is counted as slow and logged. */
  constructor(clock: Clock, logger: Logger, metrics: Metrics, slowMs: number) {
    this.#clock = clock;
    this.#slowLog = new SlowLog(clock, logger, 'apply request took too long');
    this.#slowMs = slowMs;
    const duration = metrics.histogram(
      'etcd_server_apply_duration_seconds',
      'Time to apply one committed request.',
      doublingBuckets(0.0001, 20),
      ['version', 'op', 'success'],
    );
    this.#duration = new SeriesByOutcome((op, success) => duration.of('v3', op, success));
    this.#slow = metrics.counter(
      'etcd_server_slow_apply_total',
      'Requests that took longer to apply than the warning duration.',
    );
    this.#commit = metrics.histogram(
      'etcd_disk_backend_commit_duration_seconds',
      'Time to commit the transaction of one batch.',
      doublingBuckets(0.001, 14),
    );
    this.operations = new StoreOperations(metrics);
    this.#granted = metrics.counter('etcd_debugging_lease_granted_total', 'Leases granted.');
    this.#revoked = metrics.counter(
      'etcd_debugging_lease_revoked_total',
      'Leases revoked, including expired ones.',
    );
    this.#ttl = metrics.histogram(
      'etcd_debugging_lease_ttl_total',
      'Time to live of each lease granted, in seconds.',
      doublingBuckets(1, 24),
    );
  }

  started(): void {
    if (!this.#followsRequest) this.#startedMs = this.#clock.monotonicMs();
  }

  applied(command: Command, outcome: Outcome): void {
    const nowMs = this.#clock.monotonicMs();
    const tookMs = nowMs - this.#startedMs;
    this.#startedMs = nowMs;
    this.#followsRequest = true;
    const success = outcome.type !== 'rejected' || outcome.reason === 'compacted';
    const op = nameOfCommand(command);
    this.#duration.get(op, success).observe(tookMs / 1000);
    if (tookMs > this.#slowMs) this.#logSlow(op, command, tookMs);
    this.#count(outcome);
  }

  committing(): void {
    this.#followsRequest = false;
    this.#startedMs = this.#clock.monotonicMs();
  }

  committed(): void {
    this.#commit.observe((this.#clock.monotonicMs() - this.#startedMs) / 1000);
  }

  #logSlow(op: string, command: Command, tookMs: number): void {
    this.#slow.inc();
    this.#slowLog.warn(() => ({
      took: `${tookMs.toFixed(3)}ms`,
      'expected-duration': `${this.#slowMs}ms`,
      request: op,
      'request content': describeCommand(command),
    }));
  }

  #count(outcome: Outcome): void {
    switch (outcome.type) {
      case 'put':
      case 'deleteRange':
        this.operations.operation(outcome);
        return;
      case 'txn':
        this.operations.txn(outcome);
        return;
      case 'leaseGrant':
        this.#granted.inc();
        this.#ttl.observe(outcome.ttlSeconds);
        return;
      case 'leaseRevoke':
        this.#revoked.inc();
        return;
      case 'compact':
      case 'alarm':
      case 'auth':
      case 'authenticate':
      case 'featureEntry':
      case 'featureOff':
      case 'notExecuted':
      case 'done':
      case 'rejected':
        return;
    }
  }
}
