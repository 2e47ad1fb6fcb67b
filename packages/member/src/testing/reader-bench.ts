/**
 * A test fixture for the read path of the KV service, with its own store. The test decides when each step of a long
 * read runs.
 */
import { noMetrics, silentLogger } from '@kv/base';
import { MemoryBudget } from '@kv/load';
import { MvccStore, WorkMeter } from '@kv/mvcc';
import { finishSteps } from '@kv/mvcc/internal';
import type { Backend, Key, LeaseId, PausableTxn, Revision } from '@kv/mvcc';
import { MemoryBackend } from '@kv/mvcc/testing';
import { invariant } from '@kv/wire';
import { toTerm } from '@kv/raft';
import type { ClusterId, MemberId } from '../ports/ids.js';
import { defaultMemberConfig } from '../ports/member-config.js';
import { RequestMetrics } from '../replication/request-metrics.js';
import type { TxnCommand } from '../requests/command.js';
import type { TxnOutcome } from '../requests/outcome.js';
import { KeyAccess } from '../pipeline/access/key-access.js';
import { ResponseHeaders } from '../context/header.js';
import { ReadHandlers } from '../services/kv/read-handlers.js';
import { SharedReadLimits } from '../services/kv/shared-read-limits.js';
import type { RangeStreamPorts } from '../services/kv/range-stream.js';
import { Traffic } from '../pipeline/traffic/traffic.js';
import { loadReplicatedState } from '../state/replicated-state.js';
import { PrefixQuotas } from '../state/prefix-quotas.js';
import { executeTxn, planTxn } from '../state/txn.js';
import { FakeClock } from './time/fake-clock.js';

export class ReaderBench {
  readonly store: MvccStore;
  readonly budget: MemoryBudget;
  readonly clock: FakeClock = new FakeClock();
  readonly headers: ResponseHeaders = new ResponseHeaders(1n as ClusterId, 2n as MemberId, {
    term: toTerm(3),
  });
  /** The steps of long reads that are waiting to run. This list stands in for the scheduler. */
  readonly steps: (() => void)[] = [];
  readonly limits: SharedReadLimits;
  readonly reader: ReadHandlers;
  readonly streamPorts: RangeStreamPorts;

  private constructor(store: MvccStore, limitBytes: number) {
    const { clock, headers } = this;
    this.store = store;
    this.budget = new MemoryBudget({ limitBytes });
    this.limits = new SharedReadLimits({
      store,
      budget: this.budget,
      scheduler: {
        step: (_client, step) => void this.steps.push(step),
        addResponseTime: () => undefined,
      },
      clock,
      logger: silentLogger,
      collectYoungGarbage: () => undefined,
      isOutOfSpace: () => false,
      onError: (error) => {
        throw error;
      },
    });
    const state = loadReplicatedState(store, defaultMemberConfig);
    const access = new KeyAccess(state, { known: () => undefined });
    const metrics = new RequestMetrics(clock, silentLogger, noMetrics, Infinity);
    const traffic = new Traffic(clock, () => 0);
    this.reader = new ReadHandlers(this.limits, headers, metrics, access, traffic);
    this.streamPorts = { limits: this.limits, headers, access, traffic, chunkBytes: 64 * 1024 };
  }

  /** The store caches next to nothing, so that a record that was removed too early cannot be read from memory. */
  static async open(
    limitBytes: number,
    backend: Backend = new MemoryBackend(),
  ): Promise<ReaderBench> {
    const store = await MvccStore.open(backend, { limits: { recordCacheBytesMax: 4096 } });
    return new ReaderBench(store, limitBytes);
  }

  /** Writes the keys `k00000`, `k00001` and so on, in one revision. */
  fill(count: number, valueOf: (n: number) => Uint8Array): void {
    const txn = this.store.begin();
    txn.beginRequest();
    for (let n = 0; n < count; n++) {
      txn.put(`k${String(n).padStart(5, '0')}` as Key, valueOf(n), 0n as LeaseId);
    }
    txn.endRequest();
    txn.end();
  }

  /**
   * Applies a transaction within the batch `txn`, and builds its responses as the member that received the request
   * would.
   */
  execute(txn: PausableTxn, command: TxnCommand): TxnOutcome {
    const meter = new WorkMeter();
    const quotas = new PrefixQuotas(this.store, { leaseOf: () => 0n as LeaseId });
    const state = { hasLease: () => true, compactRevision: this.store.compactRevision, quotas };
    const plan = finishSteps(planTxn(command, this.store, state, meter));
    invariant(!('rejection' in plan), 'the transaction is valid');
    txn.beginRequest();
    const outcome = finishSteps(executeTxn(txn, plan, true, meter));
    txn.endRequest();
    return outcome;
  }

  compact(revision: number): void {
    const txn = this.store.begin();
    txn.compact(revision as Revision);
    txn.end();
  }

  /**
   * Deletes the records that the last compaction made obsolete. Returns false if a read's pinned revision prevents
   * that.
   */
  removeCompacted(): boolean {
    for (;;) {
      const progress = this.store.compactSlice();
      if (progress !== 'more') return progress === 'done';
    }
  }

  /** Runs the queued steps of long reads until none is left, and returns how many ran. */
  runSteps(): number {
    let count = 0;
    for (let step = this.steps.shift(); step !== undefined; step = this.steps.shift()) {
      step();
      count++;
    }
    return count;
  }

  /** The resources that reads currently hold. All are zero once every read has finished. */
  get held(): { readonly pins: number; readonly budgetBytes: number; readonly keptBytes: number } {
    const { pins } = this.store.counts;
    return { pins, budgetBytes: this.budget.usedBytes, keptBytes: this.limits.keptBytes };
  }
}
