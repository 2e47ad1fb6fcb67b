/**
 * Charges the memory that one HTTP connection or request holds to the memory budget, which limits the memory held on
 * behalf of all clients. Its account (its entry in the budget) is opened only when there is something to charge.
 */
import type { BudgetAccount, BudgetHolder, MemoryBudget } from '@kv/load';

/**
 * Amounts up to this size are not charged. Otherwise an idle watch with one unread newline would look like the
 * longest-stalled client and be disconnected first, although that would free no memory.
 */
const UNCOUNTED_BYTES_MAX = 1024;
/** A request of up to this size is read even when the memory budget is nearly used up. */
export const SMALL_REQUEST_BYTES: number = 16 * 1024;
/**
 * The longest time that a large request waits for free memory. Stalled clients can keep the budget nearly full without
 * ever exceeding it, so an unbounded wait might never end. After this time the request proceeds. The budget is then
 * exceeded, which disconnects the stalled clients.
 */
const ROOM_WAIT_MS_MAX = 1000;

export class HeldBytes {
  readonly #budget: MemoryBudget | undefined;
  readonly #holder: BudgetHolder;
  #account: BudgetAccount | undefined;
  #stopWaiting: (() => void) | undefined;
  #isClosed = false;

  /** If `budget` is undefined, no memory is charged. */
  constructor(budget: MemoryBudget | undefined, holder: BudgetHolder) {
    this.#budget = budget;
    this.#holder = holder;
  }

  get isTight(): boolean {
    return this.#budget?.isTight === true;
  }

  hold(bytes: number): void {
    if (bytes > UNCOUNTED_BYTES_MAX) this.#open()?.hold(bytes);
    else this.#account?.hold(0);
  }

  progress(): void {
    this.#account?.progress();
  }

  /**
   * Reserves memory for the long-lived state of a stream, until `close`. Returns false if the budget has no room for
   * it.
   */
  reserve(bytes: number): boolean {
    return this.#open()?.reserve(bytes) ?? true;
  }

  /**
   * Marks a connection as idle (between two requests). Idle connections are closed first when other clients need
   * memory.
   */
  setIdle(isIdle: boolean): void {
    this.#account?.setIdle(isIdle);
  }

  /**
   * Calls `callback` once: when the budget has room again, after one second, or at `close`, whichever comes first. Only
   * one wait may be pending at a time.
   */
  waitForRoom(callback: () => void): void {
    const done = (): void => {
      this.#stopWaiting = undefined;
      clearTimeout(timer);
      cancel?.();
      callback();
    };
    const timer = setTimeout(done, ROOM_WAIT_MS_MAX).unref();
    const cancel = this.#budget?.whenRoom(done);
    this.#stopWaiting = done;
  }

  close(): void {
    this.#isClosed = true;
    this.#account?.close();
    this.#stopWaiting?.();
  }

  #open(): BudgetAccount | undefined {
    if (!this.#isClosed) this.#account ??= this.#budget?.open(this.#holder);
    return this.#account;
  }
}
