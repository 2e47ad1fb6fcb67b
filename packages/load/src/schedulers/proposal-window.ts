/**
 * The proposal window limits how many of this member's proposals have no outcome yet, and counts them in the memory
 * budget. The Raft log is first come, first served, and a proposal cannot be taken back. So writes beyond the limit
 * wait in the scheduler, which can still reorder and refuse them.
 */
import { openPinned, type BudgetAccount, type MemoryBudget } from '../budget/memory-budget.js';
import type { WriteKind } from './scheduler.js';
import type { WindowSize } from './window-size.js';

const WINDOW_BYTES_MAX: number = 64 * 1024 * 1024;

/**
 * The fraction of the memory budget that pending proposals may take. It is small because each entry is also copied into
 * the log's buffer, the messages to followers and the store.
 */
const BUDGET_PART = 1 / 16;

/** The estimated memory of a proposal and its decoded command, excluding the bytes of its log entry. */
const PROPOSAL_BYTES = 512;

/**
 * The memory of pending proposals is reported to the memory budget in multiples of this size, so that most small writes
 * need no update.
 */
const COUNTED_STEP_BYTES: number = 256 * 1024;

/**
 * The limit on the estimated total time to apply the pending costly writes (see `costly-writes.ts` of `@kv/member`). Every later write
 * and linearizable read waits for them.
 */
const WINDOW_APPLY_MS = 100;

/** The number of the member's proposals without an outcome, and the size of their log entries. */
type Pending = Readonly<Record<'size' | 'bytes', number>>;
type Proposer = Readonly<Record<'isBacklogged', boolean>>;

export class ProposalWindow {
  /** The estimated time to apply the costly writes that have no outcome yet. `CostlyWrites` updates it. */
  applyMs = 0;
  readonly #pending: Pending;
  readonly #proposer: Proposer;
  readonly #size: WindowSize;
  readonly #bytesMax: number;
  readonly #account: BudgetAccount;
  #countedBytes = 0;

  constructor(pending: Pending, proposer: Proposer, budget: MemoryBudget, size: WindowSize) {
    this.#size = size;
    this.#pending = pending;
    this.#proposer = proposer;
    this.#account = openPinned(budget, 'proposals');
    this.#bytesMax = Math.min(WINDOW_BYTES_MAX, BUDGET_PART * budget.limitBytes);
  }

  /** `extra` raises the limit on the number of proposals, but not those on their bytes and their time. */
  isFull(kind: WriteKind, extra: number = 0): boolean {
    if (kind === 'costly' && this.applyMs >= WINDOW_APPLY_MS) return true;
    const { size, bytes } = this.#pending;
    return (
      this.#size.isReachedBy(size - extra) || bytes >= this.#bytesMax || this.#proposer.isBacklogged
    );
  }

  /** Reports the current memory of the pending proposals to the memory budget. */
  count(): void {
    const { size, bytes } = this.#pending;
    const steps = Math.floor((bytes + size * PROPOSAL_BYTES) / COUNTED_STEP_BYTES);
    if (steps * COUNTED_STEP_BYTES === this.#countedBytes) return;
    this.#countedBytes = steps * COUNTED_STEP_BYTES;
    this.#account.hold(this.#countedBytes);
  }
}
