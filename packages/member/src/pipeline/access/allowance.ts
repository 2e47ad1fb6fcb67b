/**
 * Accounts for the memory of one table that access control keeps for clients, such as tokens or failed logins. The
 * table has its own limit in bytes, and also counts against the member's memory budget. When there is no room, the
 * table evicts an entry instead of refusing a new one: a client that loses its token can always log in again.
 */
import { openPinned, type BudgetAccount, type MemoryBudget } from '@kv/load';

/** The largest fraction of the member's memory budget that one table may take. */
const BUDGET_PART = 1 / 16;
/**
 * A table may use this many bytes without reserving them in the memory budget, so that an administrator can log in even
 * if other clients have used up the budget.
 */
const GUARANTEED_BYTES: number = 64 * 1024;

export class Allowance {
  readonly #bytesMax: number;
  readonly #account: BudgetAccount | undefined;
  #bytes = 0;

  constructor(what: string, bytesMax: number, budget?: MemoryBudget) {
    const share = (budget?.limitBytes ?? Infinity) * BUDGET_PART;
    this.#bytesMax = Math.max(GUARANTEED_BYTES, Math.min(bytesMax, share));
    this.#account = budget && openPinned(budget, what);
  }

  /** Reserves memory for an entry of the table. Returns false, and reserves nothing, if there is no room. */
  take(bytes: number): boolean {
    const after = this.#bytes + bytes;
    if (after > this.#bytesMax) return false;
    const more = reservedFor(after) - reservedFor(this.#bytes);
    if (more > 0 && this.#account?.reserve(more) === false) return false;
    this.#bytes = after;
    return true;
  }

  release(bytes: number): void {
    const after = this.#bytes - bytes;
    const less = reservedFor(this.#bytes) - reservedFor(after);
    if (less > 0) this.#account?.release(less);
    this.#bytes = after;
  }
}

const reservedFor = (bytes: number): number => Math.max(0, bytes - GUARANTEED_BYTES);
