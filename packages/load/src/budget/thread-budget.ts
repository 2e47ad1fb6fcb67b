/**
 * One memory budget over several threads. The budget lives in the main thread. An I/O thread has a {@link ThreadBudget}, which reports
 * its accounts to {@link mirrorBudget}, so that the main thread sees all of a client's memory and chooses what to shed from all threads.
 *
 * The reports lag, and the main thread may be busy. So the I/O thread also applies a limit to its own accounts, and grants a
 * reservation at once; if the main thread then has no room, the account is shed.
 */
import type { MessagePort } from 'node:worker_threads';
import { MemoryBudget, type BudgetAccount, type BudgetHolder } from './memory-budget.js';

type HolderName = Pick<BudgetHolder, 'client' | 'what'>;

interface AccountState extends HolderName {
  readonly id: number;
  readonly isPinned: boolean;
  heldBytes: number;
  reservedBytes: number;
  isIdle: boolean;
  hasProgressed: boolean;
  isClosed: boolean;
}

/** What the I/O thread has decided by itself, for the log and the metrics. Repetitions are counted. */
interface Decision extends HolderName {
  readonly type: 'onShed' | 'onRefused';
  readonly bytes: number;
  count: number;
}

interface Report {
  readonly accounts: readonly AccountState[];
  readonly decisions: readonly Decision[];
}

interface Verdict {
  readonly isTight: boolean;
  readonly shed: readonly number[];
}

/** Small changes are reported after this delay, so that most short-lived accounts are never reported. */
const REPORT_DELAY_MS = 50;
/** Changes of this size in sum are reported in the same event-loop iteration. */
const URGENT_BYTES = 512 * 1024;
const TICK_MS = 1000;

/** Collects the changed accounts of an I/O thread and sends them. */
class Reporter {
  /** The open accounts that the main thread knows. */
  readonly known = new Map<number, ReportedAccount>();
  readonly #port: MessagePort;
  readonly #changed = new Set<ReportedAccount>();
  #decisions: Decision[] = [];
  #changedBytes = 0;
  #timer: NodeJS.Timeout | undefined;
  #isUrgent = false;

  constructor(port: MessagePort) {
    this.#port = port;
  }

  change(account: ReportedAccount, bytes: number): void {
    if (account.state.isClosed && !this.known.has(account.state.id)) this.#changed.delete(account);
    else this.#changed.add(account);
    this.#changedBytes += bytes;
    this.#schedule();
  }

  decided(type: Decision['type'], { client, what }: HolderName, bytes: number): void {
    const last = this.#decisions.at(-1);
    if (last?.type === type && last.client === client) last.count += 1;
    else this.#decisions.push({ type, client, what, bytes, count: 1 });
    this.#schedule();
  }

  #schedule(): void {
    this.#timer ??= setTimeout(this.#send, REPORT_DELAY_MS).unref();
    if (this.#isUrgent || Math.abs(this.#changedBytes) < URGENT_BYTES) return;
    this.#isUrgent = true;
    setImmediate(this.#send);
  }

  readonly #send = (): void => {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#isUrgent = false;
    this.#changedBytes = 0;
    const changed = [...this.#changed];
    if (changed.length + this.#decisions.length === 0) return;
    const report: Report = {
      accounts: changed.map(({ state }) => state),
      decisions: this.#decisions,
    };
    this.#port.postMessage(report);
    this.#changed.clear();
    this.#decisions = [];
    for (const account of changed) {
      const { state } = account;
      state.hasProgressed = false;
      if (state.isClosed) this.known.delete(state.id);
      else this.known.set(state.id, account);
    }
  };
}

/** An account of the I/O thread. It is also the holder of the local account behind it. */
class ReportedAccount implements BudgetAccount, BudgetHolder {
  readonly state: AccountState;
  readonly #holder: BudgetHolder;
  readonly #reporter: Reporter;
  readonly #local: BudgetAccount;

  constructor(
    id: number,
    holder: BudgetHolder,
    reporter: Reporter,
    openLocal: (holder: BudgetHolder) => BudgetAccount,
  ) {
    this.state = {
      id,
      client: holder.client,
      what: holder.what,
      isPinned: holder.isPinned === true,
      heldBytes: 0,
      reservedBytes: 0,
      isIdle: false,
      hasProgressed: false,
      isClosed: false,
    };
    this.#holder = holder;
    this.#reporter = reporter;
    this.#local = openLocal(this);
  }

  get client(): string {
    return this.state.client;
  }

  get what(): string {
    return this.state.what;
  }

  get isPinned(): boolean {
    return this.state.isPinned;
  }

  get shouldWait(): boolean {
    return this.#local.shouldWait;
  }

  shed(): void {
    if (this.state.isClosed) return;
    this.close();
    this.#holder.shed();
  }

  hold(bytes: number): void {
    const { state } = this;
    const difference = bytes - state.heldBytes;
    if (state.isClosed || difference === 0) return;
    this.#local.hold(bytes);
    state.heldBytes = bytes;
    // The main thread may never see this 0, and must not take the account for stalled.
    state.hasProgressed ||= bytes === 0;
    this.#reporter.change(this, difference);
  }

  progress(): void {
    const { state } = this;
    if (state.isClosed || state.heldBytes === 0) return;
    this.#local.progress();
    state.hasProgressed = true;
    this.#reporter.change(this, 0);
  }

  reserve(bytes: number): boolean {
    if (!this.#local.reserve(bytes)) return false;
    this.state.reservedBytes += bytes;
    this.#reporter.change(this, bytes);
    return true;
  }

  release(bytes: number): void {
    if (this.state.isClosed) return;
    this.#local.release(bytes);
    this.state.reservedBytes -= bytes;
    this.#reporter.change(this, -bytes);
  }

  setIdle(isIdle: boolean): void {
    if (this.state.isClosed || this.state.isIdle === isIdle) return;
    this.#local.setIdle(isIdle);
    this.state.isIdle = isIdle;
    this.#reporter.change(this, 0);
  }

  close(): void {
    const { state } = this;
    if (state.isClosed) return;
    this.#local.close();
    state.isClosed = true;
    this.#reporter.change(this, -state.heldBytes - state.reservedBytes);
  }
}

/** The budget of an I/O thread. The other end of `port` is given to {@link mirrorBudget}. It ticks by itself until the port closes. */
export class ThreadBudget extends MemoryBudget {
  readonly #reporter: Reporter;
  readonly #openLocal = (holder: BudgetHolder): BudgetAccount => super.open(holder);
  #lastId = 0;

  constructor(port: MessagePort, limitBytes: number) {
    const reporter = new Reporter(port);
    super({
      limitBytes,
      onShed: (holder, bytes) => {
        reporter.decided('onShed', holder, bytes);
      },
      onRefused: (holder, bytes) => {
        reporter.decided('onRefused', holder, bytes);
      },
    });
    this.#reporter = reporter;
    port.on('message', ({ isTight, shed }: Verdict) => {
      this.setTightElsewhere(isTight);
      for (const id of shed) reporter.known.get(id)?.shed();
    });
    const ticker = setInterval(() => {
      this.tick();
    }, TICK_MS).unref();
    port.once('close', () => {
      clearInterval(ticker);
    });
    port.unref();
  }

  override open(holder: BudgetHolder): BudgetAccount {
    return new ReportedAccount(++this.#lastId, holder, this.#reporter, this.#openLocal);
  }
}

/** The main thread's copy of an account of an I/O thread. */
class Mirror implements BudgetHolder {
  readonly client: string;
  readonly what: string;
  readonly isPinned: boolean;
  readonly #id: number;
  readonly #account: BudgetAccount;
  readonly #onShed: (id: number) => void;
  #reservedBytes = 0;

  constructor(budget: MemoryBudget, state: AccountState, onShed: (id: number) => void) {
    this.client = state.client;
    this.what = state.what;
    this.isPinned = state.isPinned;
    this.#id = state.id;
    this.#onShed = onShed;
    this.#account = budget.open(this);
  }

  shed(): void {
    this.#onShed(this.#id);
  }

  close(): void {
    this.#account.close();
  }

  follow(state: AccountState): void {
    const account = this.#account;
    const moreBytes = state.reservedBytes - this.#reservedBytes;
    this.#reservedBytes = state.reservedBytes;
    if (moreBytes < 0) account.release(-moreBytes);
    else if (moreBytes > 0 && !account.reserve(moreBytes)) {
      account.close();
      this.shed();
    }
    account.hold(state.heldBytes);
    account.setIdle(state.isIdle);
    if (state.hasProgressed) account.progress();
  }
}

/** Counts the accounts of the {@link ThreadBudget} at the other end of `port` in `budget`, until the port closes. */
export function mirrorBudget(budget: MemoryBudget, port: MessagePort): void {
  const mirrors = new Map<number, Mirror>();
  let shed: number[] = [];
  let wasTight = false;
  let stopWaiting: (() => void) | undefined;
  const answer = (): void => {
    const { isTight } = budget;
    if (isTight === wasTight && shed.length === 0) return;
    const verdict: Verdict = { isTight, shed };
    port.postMessage(verdict);
    shed = [];
    wasTight = isTight;
    stopWaiting?.();
    stopWaiting = isTight ? budget.whenRoom(answer) : undefined;
  };
  const onShed = (id: number): void => {
    if (shed.push(id) === 1) queueMicrotask(answer);
  };
  port.on('message', ({ accounts, decisions }: Report) => {
    // What was closed goes first, because it may make room for what was opened.
    for (const { id, isClosed } of accounts) {
      if (!isClosed) continue;
      mirrors.get(id)?.close();
      mirrors.delete(id);
    }
    for (const state of accounts) {
      if (state.isClosed) continue;
      const mirror = mirrors.get(state.id) ?? new Mirror(budget, state, onShed);
      mirrors.set(state.id, mirror);
      mirror.follow(state);
    }
    for (const { type, client, what, bytes, count } of decisions) {
      const holder = { client, what, shed: () => undefined };
      for (let n = 0; n < count; n++) budget.options[type]?.(holder, bytes);
    }
    answer();
  });
  port.once('close', () => {
    stopWaiting?.();
    for (const mirror of mirrors.values()) mirror.close();
  });
  port.unref();
}
