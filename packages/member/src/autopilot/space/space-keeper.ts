/**
 * Keeps this member's store below its quota: proposes the compactions that the policy asks for, and returns free
 * pages to the file system. Every member does so for its own store, because sizes and quotas can differ between members.
 */
import { errorOf, formatDuration, PeriodicTask, type Counter } from '@kv/base';
import type { Scheduler } from '@kv/load';
import type { Steps } from '@kv/mvcc';
import { MEMBER_ITSELF } from '../../pipeline/fairness/assemble.js';
import { isReplaced } from '../../pipeline/status.js';
import { RequestField } from '../../requests/entry-codec.js';
import { encodeCompact } from '../../requests/state-codec.js';
import type { MemberContext } from '../../context/context.js';
import { sizeFields } from '../../tasks/compaction/size-fields.js';
import { CompactionPolicy, LOWER_MARK, type Decision } from './compaction-policy.js';

/** Kubernetes expects to find five minutes of history. */
const DEFAULT_PROTECTED_MS = 300_000;
/** The file is defragmented once it has this part of the quota, if that frees at least `FREE_PART` of the quota. */
const LARGE_FILE_PART = 0.8;
const FREE_PART = 0.2;
/** After a defragmentation, the next one waits this many times as long as it took. After a failed one, it waits a minute. */
const DEFRAGMENT_PAUSE_FACTOR = 5;
const DEFRAGMENT_RETRY_MS = 60_000;
const RETRY_MS = 1000;

export class SpaceKeeper {
  readonly #context: MemberContext;
  readonly #scheduler: Scheduler;
  readonly #protectedMs: number;
  /** Undefined with `--keep-history`. */
  readonly #policy: CompactionPolicy | undefined;
  readonly #compactions: Counter;
  /** The earliest time for the next attempt. It is Infinity while one is in progress. */
  #compactFromMs = -Infinity;
  readonly #defragmentation: PeriodicTask;

  constructor(context: MemberContext, scheduler: Scheduler) {
    this.#context = context;
    this.#scheduler = scheduler;
    this.#defragmentation = new PeriodicTask(context.ports.clock);
    const { autopilot = false, autopilotProtectedHistoryMs, keepHistory = false } = context.config;
    this.#protectedMs = autopilotProtectedHistoryMs ?? DEFAULT_PROTECTED_MS;
    this.#policy = keepHistory
      ? undefined
      : new CompactionPolicy(
          context.storage.store,
          context.quota.limitBytes,
          this.#protectedMs,
          autopilot,
        );
    this.#compactions = context.ports.metrics.counter(
      'kv_autopilot_compactions_total',
      'Compactions that this member has started because it was near its quota or its memory limit.',
    );
  }

  tick(nowMs: number): void {
    const { storage, state } = this.#context;
    const isCompacting = storage.store.finishedCompactRevision < storage.store.compactRevision;
    // During CORRUPT, compactions are refused, and the store is evidence.
    const isCorrupt = state.alarms.inForce('corrupt');
    const isBusy = isCorrupt || nowMs < this.#compactFromMs;
    const { compactAt, search } = this.#observe(nowMs, isCompacting, isBusy);
    if (isCorrupt) return;
    if (compactAt !== undefined) this.#compact(compactAt);
    else if (search !== undefined) this.#search(search);
    else if (!isCompacting && this.#defragmentation.isDue) this.#defragmentIfDue();
  }

  /** Passes the policy's decision on to the quota, and returns it. */
  #observe(nowMs: number, isCompacting: boolean, isBusy: boolean): Partial<Decision> {
    if (this.#policy === undefined) return {};
    const { quota, storage, state } = this.#context;
    const { store } = storage;
    this.#policy.quotaBytes = quota.limitBytes;
    const decision = this.#policy.observe({
      nowMs,
      revision: store.revision,
      compactRevision: store.compactRevision,
      isCompacting,
      putBytes: store.work.putBytes,
      usedBytes: quota.sizeBytes,
      memoryPart: quota.memoryPart,
      hasAlarm: state.alarms.isAny && state.alarms.automatic('nospace').length > 0,
      isBusy,
    });
    quota.allowanceBytes = decision.allowanceBytes;
    quota.needsCompaction = quota.diskPart >= (1 + LOWER_MARK) / 2;
    return decision;
  }

  #search(steps: Steps<number | undefined>): void {
    this.#compactFromMs = Infinity;
    this.#scheduler.step(MEMBER_ITSELF, () => {
      if (this.#context.signal.aborted) return;
      this.#compactFromMs = -Infinity;
      try {
        const step = steps.next();
        if (step.done !== true) this.#search(steps);
        else if (step.value !== undefined) this.#compact(step.value);
      } catch (error) {
        // Unless a snapshot merely replaced the store, the member must stop, because it cannot read its data.
        if (isReplaced(error)) this.#policy?.retry();
        else this.#context.fail(error);
      }
    });
  }

  #compact(revision: number): void {
    const { ports, quota, replica } = this.#context;
    const { clock, logger } = ports;
    const fields = {
      revision,
      'used-bytes': quota.sizeBytes,
      'quota-bytes': quota.configuredBytes,
      'memory-percent': Math.round(100 * quota.memoryPart),
      'protected-history': formatDuration(BigInt(Math.round(this.#protectedMs)) * 1_000_000n),
    };
    this.#compactFromMs = Infinity;
    const { proposer } = replica;
    proposer.propose(proposer.draft(RequestField.compact, encodeCompact(revision)), {
      applied: (outcome) => {
        this.#compactFromMs = -Infinity;
        // Another member may have been first, in which case this entry is rejected.
        if (outcome.type !== 'compact') return;
        this.#compactions.inc();
        logger.log('info', 'compacted old history because space is short', fields);
      },
      failed: (failure) => {
        this.#compactFromMs = clock.monotonicMs() + RETRY_MS;
        this.#policy?.retry();
        logger.log('warn', 'failed to compact old history', { ...fields, error: failure });
      },
    });
  }

  /** Writes reuse free pages, so this only gives back disk space, and quiets the alerts that compare the file with the quota. */
  #defragmentIfDue(): void {
    const { ports, quota, storage, signal, fail } = this.#context;
    const { store } = storage;
    if (quota.limitBytes === Infinity) return;
    const { bytes, inUseBytes } = store.size();
    const isLarge = bytes >= LARGE_FILE_PART * quota.limitBytes;
    if (!isLarge || bytes - inUseBytes < FREE_PART * quota.limitBytes) {
      // Measuring costs system calls, which an idle member should not make on every tick.
      this.#defragmentation.postponeBy(RETRY_MS);
      return;
    }
    void this.#defragmentation.run(async () => {
      const startedMs = ports.clock.monotonicMs();
      let pauseMs = DEFRAGMENT_RETRY_MS;
      try {
        await store.defragment(signal);
        pauseMs = RETRY_MS + DEFRAGMENT_PAUSE_FACTOR * (ports.clock.monotonicMs() - startedMs);
        ports.logger.log(
          'info',
          'defragmented the store because its file is near the quota',
          sizeFields(store.size()),
        );
      } catch (error) {
        if (signal.aborted) return;
        // A defragmentation that only ran out of disk space leaves the store usable.
        if (store.failure !== undefined) fail(error);
        else ports.logger.log('warn', 'failed to defragment the store', { error: errorOf(error) });
      }
      this.#defragmentation.postponeBy(pauseMs);
    });
  }
}
