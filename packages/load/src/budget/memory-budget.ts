/**
 * One budget for all the memory that a server holds on behalf of its clients, over all connections and protocols.
 *
 * Whatever holds such memory opens an account, and there are two ways to use one:
 *
 * - `hold` counts bytes in transit, such as a partial request or an unread response. They exist already, so they cannot be refused. When
 *   the budget is tight, holders apply backpressure. When it is exceeded, the account that has made no progress for longest is shed.
 * - `reserve` counts standing state, such as a stream or a watcher. A watcher of a quiet key makes no progress although nothing is wrong
 *   with it, so standing state is never shed for bytes in transit. It has a share of the budget. When that is full, idle state makes
 *   room, then the clients that `eviction.ts` chooses; if there are none, the reservation is refused.
 */
import type { Link } from '@kv/wire';
import { victimsFor } from './eviction.js';
import { Clients } from './ledger.js';
import type { BudgetHolder, Client, Ledger } from './ledger.js';

export type { BudgetHolder };

export interface MemoryBudgetOptions {
  readonly limitBytes: number;
  /** Called before a holder is shed, with the bytes that it held. */
  readonly onShed?: (holder: BudgetHolder, bytes: number) => void;
  /** Called when a reservation is refused. */
  readonly onRefused?: (holder: BudgetHolder, bytes: number) => void;
}

/** The memory of one holder. After `close`, the other methods have no effect. */
export interface BudgetAccount {
  /** Whether the holder should apply backpressure: the budget is tight, and this client holds more than a little. */
  readonly shouldWait: boolean;
  /** Sets the bytes in transit. No holder is shed from inside this call. */
  hold(bytes: number): void;
  /** The client has sent or read something. */
  progress(): void;
  /** Adds standing state. Returns false, and adds nothing, if there is no room: the caller then refuses what the client asked for. */
  reserve(bytes: number): boolean;
  /** Removes standing state. */
  release(bytes: number): void;
  /** Marks the standing state as one that its client does not use, such as a connection without requests. It is shed first. */
  setIdle(isIdle: boolean): void;
  close(): void;
}

/** Standing state may take this part of the budget. */
const STANDING_PART = 1 / 2;
/** Backpressure starts at this part of the budget. */
const TIGHT_PART = 3 / 4;
/** Long responses slow down at this part of an I/O thread's limit, which is before that thread considers its budget tight. */
const THREAD_RESPONSES_PART = 2 / 3;
/** A client with no more than this in transit gets no backpressure. Small budgets use {@link LITTLE_PART} instead. */
const LITTLE_BYTES = 256 * 1024;
const LITTLE_PART = 1 / 256;
/** A client with no more than this part of "a little" in transit is shed last. */
const SPARED_PART = 1 / 16;
/** While the budget is tight, an account without progress for this many ticks is shed. */
const STALLED_TICKS = 5;
/** The same while it is tight only for responses. Stalled clients could otherwise slow down the lists of all others for as long as they like. */
const STALLED_RESPONSES_TICKS = 30;
/** Every new connection is idle until its first request. It is safe for this many ticks, unless idle state exceeds {@link IDLE_PART}. */
const IDLE_TICKS = 2;
const IDLE_PART = 1 / 8;
/** A client with more idle state than this has opened dozens of streams that it does not use. A new connection alone takes less. */
const HOARDED_BYTES = 128 * 1024;
/** Finding victims takes time in proportion to all accounts, so each choice frees this part of the share beyond what is needed. */
const EVICTED_PART = 1 / 128;

/** The totals and the policy. Accounts are a thin handle on this, so that each costs one small object. */
class Books {
  heldBytes = 0;
  reservedBytes = 0;
  threadLimitBytes = Infinity;
  readonly littleBytes: number;
  readonly #options: MemoryBudgetOptions;
  readonly #shareBytes: number;
  readonly #clients = new Clients();
  /** The accounts with bytes in transit, in the order of their last progress. */
  readonly #holding = new Set<Ledger>();
  /** The account that was added to {@link #holding} last. */
  #newestHolding: Ledger | undefined;
  /** In the order in which they became idle. */
  readonly #idle = new Set<Ledger>();
  #idleBytes = 0;
  /** The part of {@link heldBytes} that cannot be shed. */
  #pinnedBytes = 0;
  /** Closed accounts whose holders have not been told yet. */
  readonly #evicted: (readonly [BudgetHolder, number])[] = [];
  readonly #waiting = new Set<() => void>();
  readonly #waitingResponses = new Set<() => void>();
  #ticks = 0;
  /** Changes whenever a refused client may have a new chance. */
  #generation = 0;
  #isReviewDue = false;
  #isTightElsewhere = false;

  constructor(options: MemoryBudgetOptions) {
    this.#options = options;
    this.#shareBytes = STANDING_PART * options.limitBytes;
    this.littleBytes = Math.min(LITTLE_BYTES, LITTLE_PART * options.limitBytes);
  }

  get isTight(): boolean {
    if (this.#isTightElsewhere) return true;
    return this.heldBytes + this.reservedBytes > TIGHT_PART * this.#options.limitBytes;
  }

  /** Assumes that all bytes in transit end up in one thread, because the reports of the threads lag. */
  get isTightForResponses(): boolean {
    const limitBytes = this.threadLimitBytes;
    const standingBytes = Math.min(this.reservedBytes, STANDING_PART * limitBytes);
    return this.isTight || this.heldBytes + standingBytes > THREAD_RESPONSES_PART * limitBytes;
  }

  /**
   * Pinned bytes cause backpressure but no shedding. A message between threads is counted on both sides for a moment, and that must not
   * end a client that reads.
   */
  get #isExceeded(): boolean {
    return this.heldBytes - this.#pinnedBytes + this.reservedBytes > this.#options.limitBytes;
  }

  open(holder: BudgetHolder): Account {
    return new Account(this, holder, this.#clients.of(holder.client));
  }

  whenRoom(callback: () => void, isForResponses: boolean): () => void {
    const waiting = isForResponses ? this.#waitingResponses : this.#waiting;
    waiting.add(callback);
    this.#reviewIfNeeded();
    return () => {
      waiting.delete(callback);
    };
  }

  setTightElsewhere(isTight: boolean): void {
    this.#isTightElsewhere = isTight;
    this.#reviewIfNeeded();
  }

  tick(): void {
    this.#ticks += 1;
    this.#generation += 1;
    for (const ledger of this.#holding) {
      const ticksMax = this.isTight ? STALLED_TICKS : STALLED_RESPONSES_TICKS;
      if (!this.isTightForResponses || this.#ticks - ledger.progressTick <= ticksMax) break;
      if (!this.#isSpared(ledger)) this.#evict(ledger);
    }
  }

  hold(ledger: Ledger, bytes: number): void {
    const before = ledger.heldBytes;
    if (ledger.isClosed || bytes === before) return;
    this.heldBytes += bytes - before;
    ledger.client.heldBytes += bytes - before;
    ledger.heldBytes = bytes;
    if (ledger.holder.isPinned === true) this.#pinnedBytes += bytes - before;
    else if (bytes === 0) this.#removeHolding(ledger);
    else if (before === 0) this.#addHolding(ledger);
    this.#reviewIfNeeded();
  }

  progress(ledger: Ledger): void {
    // A busy client reports progress for every request, and moving it within the set costs 5 % of a small one.
    if (ledger === this.#newestHolding) ledger.progressTick = this.#ticks;
    else if (ledger.heldBytes > 0 && this.#holding.delete(ledger)) this.#addHolding(ledger);
  }

  reserve(ledger: Ledger, bytes: number): boolean {
    if (ledger.isClosed) return false;
    if (!this.#fits(bytes)) this.#evictIdle(ledger, bytes);
    if (!this.#fits(bytes)) this.#evictOthers(ledger.client, bytes);
    if (!this.#fits(bytes)) {
      this.#options.onRefused?.(ledger.holder, bytes);
      return false;
    }
    this.changeReserved(ledger, bytes);
    return true;
  }

  changeReserved(ledger: Ledger, bytes: number): void {
    if (ledger.isClosed) return;
    ledger.reservedBytes += bytes;
    ledger.client.reservedBytes += bytes;
    // What cannot be shed must not make its host the one that has to make room.
    if (ledger.holder.isPinned !== true) ledger.client.host.reservedBytes += bytes;
    this.reservedBytes += bytes;
    if (ledger.idleTick !== undefined) this.#countIdle(ledger, bytes);
    this.#reviewIfNeeded();
  }

  setIdle(ledger: Ledger, isIdle: boolean): void {
    if (ledger.isClosed || isIdle === (ledger.idleTick !== undefined)) return;
    ledger.idleTick = isIdle ? this.#ticks : undefined;
    this.#countIdle(ledger, isIdle ? ledger.reservedBytes : -ledger.reservedBytes);
    if (isIdle) this.#idle.add(ledger);
    else this.#idle.delete(ledger);
  }

  close(ledger: Ledger): void {
    if (ledger.isClosed) return;
    this.setIdle(ledger, false);
    this.hold(ledger, 0);
    this.changeReserved(ledger, -ledger.reservedBytes);
    ledger.isClosed = true;
    this.#clients.remove(ledger);
  }

  #countIdle({ client }: Ledger, bytes: number): void {
    this.#idleBytes += bytes;
    client.idleBytes += bytes;
    client.host.idleBytes += bytes;
  }

  #addHolding(ledger: Ledger): void {
    ledger.progressTick = this.#ticks;
    this.#holding.add(ledger);
    this.#newestHolding = ledger;
  }

  #removeHolding(ledger: Ledger): void {
    this.#holding.delete(ledger);
    if (ledger === this.#newestHolding) this.#newestHolding = undefined;
  }

  #fits(bytes: number): boolean {
    return this.reservedBytes + bytes <= this.#shareBytes;
  }

  #isSpared({ client }: Ledger): boolean {
    return client.heldBytes <= SPARED_PART * this.littleBytes;
  }

  /**
   * Evicts idle state, oldest first. Recent state is taken from clients that hoard it, then from hosts that do, and only then from anyone. By
   * age alone, a flood of empty streams or connections would push out another client's new connection before its first request arrives.
   */
  #evictIdle(asking: Ledger, bytes: number): void {
    const wantedBytes = bytes + EVICTED_PART * this.#shareBytes;
    const idleBytesMax = IDLE_PART * this.#shareBytes;
    const choices: readonly ((client: Client) => boolean)[] = [
      (client) => client.idleBytes > HOARDED_BYTES,
      (client) => client.host.idleBytes > idleBytesMax / 2,
      () => true,
    ];
    for (const isChosen of choices) {
      for (const ledger of this.#idle) {
        const isOld = this.#ticks - (ledger.idleTick ?? 0) >= IDLE_TICKS;
        if (this.#fits(wantedBytes) || !(isOld || this.#idleBytes > idleBytesMax)) return;
        if (ledger === asking) continue;
        if (isOld || isChosen(ledger.client)) this.#evict(ledger);
      }
    }
  }

  #evictOthers(asking: Client, bytes: number): void {
    // A flood asks again and again. It must not make us look at all clients each time.
    if (asking.refusedIn === this.#generation) return;
    const victims = victimsFor(asking, bytes, this.#clients, this.#shareBytes);
    if (victims.length === 0) {
      asking.refusedIn = this.#generation;
      return;
    }
    this.#generation += 1;
    const wantedBytes = bytes + EVICTED_PART * this.#shareBytes;
    for (const victim of victims) {
      // The newest first, so that a large client loses its last streams and keeps its connection.
      for (const ledger of victim.ledgers.values().reverse()) {
        if (this.#fits(wantedBytes)) return;
        if (ledger.reservedBytes > 0 && ledger.holder.isPinned !== true) this.#evict(ledger);
      }
    }
  }

  #evict(ledger: Ledger): void {
    this.#evicted.push([ledger.holder, ledger.heldBytes + ledger.reservedBytes]);
    this.close(ledger);
  }

  /** Holders are called back from a microtask, so that none is entered while it is changing its own state. */
  #reviewIfNeeded(): void {
    if (this.#isReviewDue) return;
    const mustShed = this.#evicted.length > 0 || (this.#isExceeded && this.#holding.size > 0);
    const mustWake =
      (this.#waiting.size > 0 && !this.isTight) ||
      (this.#waitingResponses.size > 0 && !this.isTightForResponses);
    if (!mustShed && !mustWake) return;
    this.#isReviewDue = true;
    queueMicrotask(() => {
      this.#review();
    });
  }

  #review(): void {
    this.#tellEvicted();
    this.#shedExcess((ledger) => !this.#isSpared(ledger));
    this.#shedExcess(() => true);
    this.#isReviewDue = false;
    for (const callback of [...this.#waiting]) {
      if (this.isTight) break;
      if (this.#waiting.delete(callback)) callback();
    }
    for (const callback of [...this.#waitingResponses]) {
      if (this.isTightForResponses) break;
      if (this.#waitingResponses.delete(callback)) callback();
    }
    if (this.#evicted.length > 0) this.#reviewIfNeeded();
  }

  #shedExcess(mayShed: (ledger: Ledger) => boolean): void {
    // A holder may open a new account while it is shed. That one waits for the next review.
    let left = this.#holding.size;
    for (const ledger of this.#holding) {
      if (!this.#isExceeded || left-- === 0) return;
      if (!mayShed(ledger)) continue;
      this.#evict(ledger);
      // Ending one holder often closes other accounts of its client, which may be enough.
      this.#tellEvicted();
    }
  }

  #tellEvicted(): void {
    for (const [holder, bytes] of this.#evicted.splice(0)) {
      this.#options.onShed?.(holder, bytes);
      holder.shed();
    }
  }
}

class Account implements BudgetAccount, Ledger {
  readonly holder: BudgetHolder;
  readonly client: Client;
  readonly link: Link<Ledger>;
  heldBytes = 0;
  reservedBytes = 0;
  progressTick = 0;
  idleTick: number | undefined = undefined;
  isClosed = false;
  readonly #books: Books;

  constructor(books: Books, holder: BudgetHolder, client: Client) {
    this.#books = books;
    this.holder = holder;
    this.client = client;
    this.link = client.ledgers.add(this);
  }

  get shouldWait(): boolean {
    return this.#books.isTight && this.client.heldBytes > this.#books.littleBytes;
  }

  hold(bytes: number): void {
    this.#books.hold(this, bytes);
  }

  progress(): void {
    this.#books.progress(this);
  }

  reserve(bytes: number): boolean {
    return this.#books.reserve(this, bytes);
  }

  release(bytes: number): void {
    this.#books.changeReserved(this, -bytes);
  }

  setIdle(isIdle: boolean): void {
    this.#books.setIdle(this, isIdle);
  }

  close(): void {
    this.#books.close(this);
  }
}

export class MemoryBudget {
  readonly limitBytes: number;
  /** What the budget was made with. The mirror of another thread's budget reports to its callbacks, too. */
  readonly options: MemoryBudgetOptions;
  readonly #books: Books;

  constructor(options: MemoryBudgetOptions) {
    this.options = options;
    this.limitBytes = options.limitBytes;
    this.#books = new Books(options);
  }

  get usedBytes(): number {
    return this.#books.heldBytes + this.#books.reservedBytes;
  }

  /** The part of {@link usedBytes} that is standing state. */
  get reservedBytes(): number {
    return this.#books.reservedBytes;
  }

  /** Whether holders should stop taking on more memory than they need to make progress. */
  get isTight(): boolean {
    return this.#books.isTight;
  }

  /** Calls back once, when the budget is no longer tight. Returns a function that cancels the wait. */
  whenRoom(callback: () => void): () => void {
    return this.#books.whenRoom(callback, false);
  }

  /**
   * Like {@link isTight}, for a handler that produces a long response. Unread responses wait in the thread that owns the socket. An I/O
   * thread has a lower limit, at which it would shed them before the whole budget is tight.
   */
  get isTightForResponses(): boolean {
    return this.#books.isTightForResponses;
  }

  /** Like {@link whenRoom}, for {@link isTightForResponses}. */
  whenRoomForResponses(callback: () => void): () => void {
    return this.#books.whenRoom(callback, true);
  }

  /** Declares that I/O threads hold the responses, each within this limit. */
  setThreadLimit(limitBytes: number): void {
    this.#books.threadLimitBytes = limitBytes;
  }

  open(holder: BudgetHolder): BudgetAccount {
    return this.#books.open(holder);
  }

  /**
   * The owner of the budget calls this once a second. Without it, stalled clients could keep the budget tight, and so keep others
   * waiting, for as long as they stay below the limit.
   */
  tick(): void {
    this.#books.tick();
  }

  /** For a budget that is a part of another: makes it tight while the whole is. */
  protected setTightElsewhere(isTight: boolean): void {
    this.#books.setTightElsewhere(isTight);
  }
}

/** Opens an account for memory that cannot be shed, such as a table or proposals. It causes backpressure for the other accounts. */
export function openPinned(
  budget: MemoryBudget,
  what: string,
  client = 'all clients',
): BudgetAccount {
  return budget.open({ client, what, isPinned: true, shed: () => undefined });
}
