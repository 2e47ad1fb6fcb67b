/**
 * One connection's part of the memory budget: what it is charged, how much it may have in transit before it is slowed down, and what it
 * loses when it is shed.
 *
 * The connection has one account for all bytes in transit, updated once per read and per write, so a small call pays nothing for it.
 */
import type { BudgetAccount, BudgetHolder, MemoryBudget } from '@kv/load';
import { CONNECTION_BYTES, CONNECTION_PART, MESSAGE_PART } from './budget/costs.js';
import type { Connection } from './connection.js';

export interface ConnectionBudgets {
  /** The client's remote address. */
  readonly client: string;
  /** Counts bytes in transit. */
  readonly transit: MemoryBudget;
  /** Counts the connection and its streams; undefined if they are not limited. */
  readonly standing: MemoryBudget | undefined;
}

/** A connection makes progress when it has moved this part of what it holds. A trickle of bytes must not protect megabytes. */
const PROGRESS_PART = 1 / 8;
/** While the budget is tight, a connection gets a quarter of its allowance, and no more than this. */
const TIGHT_ALLOWANCE_BYTES_MAX = 2 * 1024 * 1024;
/** Responses are abandoned on the spot once the budget is exceeded by this factor. */
const OVERRUN_FACTOR = 9 / 8;
/** A connection that has been used counts as idle after this many seconds without a stream. */
const IDLE_TICKS = 30;
/** An entry in the table of streams that were closed early. */
const FORGOTTEN_ID_BYTES = 32;

export class ConnectionMemory implements BudgetHolder {
  readonly what: string = 'partial requests and unread responses';
  readonly client: string;
  readonly standing: MemoryBudget | undefined;
  /** The objects and headers of open unary calls. */
  callBytes = 0;
  /** What the socket was given and has not sent, and what it has received and was not yet parsed. */
  socketBytes = 0;
  /** The bytes that were read, written or freed since progress was last reported. */
  movedBytes = 0;
  readonly #connection: Connection;
  readonly #budget: MemoryBudget;
  #transit: BudgetAccount;
  #own: BudgetAccount | undefined;
  #countedBytes = 0;
  #forgottenIds = 0;
  #quietTicks = IDLE_TICKS;

  constructor(connection: Connection, { client, transit, standing }: ConnectionBudgets) {
    this.client = client;
    this.standing = standing;
    this.#connection = connection;
    this.#budget = transit;
    this.#transit = transit.open(this);
  }

  /** Whether handlers should write only as long as the client takes everything. */
  get shouldWait(): boolean {
    return this.#transit.shouldWait;
  }

  /**
   * Whether the next response must be abandoned instead of queued. Shedding waits for a microtask, and before that, thousands of calls
   * that waited for the same event can all respond.
   */
  get isOverrun(): boolean {
    const { sender, limits } = this.#connection;
    if (sender.waitingBytes === 0) return false;
    this.update();
    return (
      this.#budget.usedBytes > OVERRUN_FACTOR * this.#budget.limitBytes &&
      sender.waitingBytes > this.#fullAllowance(limits.waitingBytesMax)
    );
  }

  /** Bytes that the connection may have in transit for one purpose, at most `bytesMax`. */
  allowance(bytesMax: number): number {
    const bytes = this.#fullAllowance(bytesMax);
    return this.#budget.isTight ? Math.min(bytes / 4, TIGHT_ALLOWANCE_BYTES_MAX) : bytes;
  }

  /** Reserves the connection's own cost. False if there is no room. */
  admit(): boolean {
    const connection = this.#connection;
    this.#own = this.standing?.open({
      client: this.client,
      what: 'a connection',
      shed: () => {
        // After GOAWAY the client repeats, on a new connection, any request that was on its way.
        connection.drain();
        if (!connection.ended) connection.cut();
      },
    });
    if (this.#own?.reserve(CONNECTION_BYTES) === false) return false;
    this.#own?.setIdle(true);
    return true;
  }

  onStream(): void {
    if (this.#quietTicks >= IDLE_TICKS) this.#own?.setIdle(false);
    this.#quietTicks = 0;
  }

  tick(openStreams: number, forgottenIds: number): void {
    if (openStreams === 0 && ++this.#quietTicks === IDLE_TICKS) this.#own?.setIdle(true);
    const moreBytes = (forgottenIds - this.#forgottenIds) * FORGOTTEN_ID_BYTES;
    if (moreBytes <= 0) return;
    this.#forgottenIds = forgottenIds;
    if (this.#own?.reserve(moreBytes) === false) this.#connection.drain();
  }

  /** Reports what the connection holds now. */
  update(): void {
    const bytes = this.#streamBytes() + this.callBytes + this.#ownBytes();
    // The connection's standing charge covers a few small calls.
    const counted = bytes < CONNECTION_BYTES / 2 ? 0 : bytes;
    if (counted !== this.#countedBytes) {
      this.#countedBytes = counted;
      this.#transit.hold(counted);
    }
    if (this.movedBytes < PROGRESS_PART * counted) return;
    this.movedBytes = 0;
    if (counted > 0) this.#transit.progress();
  }

  /** Ends the streams that hold the memory. Streams that hold none, such as idle watches, stay, unless the socket itself is stuck. */
  shed(): void {
    const connection = this.#connection;
    if (connection.ended) return;
    const streamBytes = this.#streamBytes();
    if (this.#ownBytes() > streamBytes + this.callBytes) {
      connection.cut();
      return;
    }
    this.#transit = this.#budget.open(this);
    this.#countedBytes = 0;
    const includesRunning = this.callBytes > streamBytes;
    for (const stream of connection.streams()) stream.shed(includesRunning);
    this.update();
  }

  close(): void {
    this.#transit.close();
    this.#own?.close();
  }

  #fullAllowance(bytesMax: number): number {
    return Math.min(bytesMax, CONNECTION_PART * this.#budget.limitBytes);
  }

  #streamBytes(): number {
    const { heldBytes, sender } = this.#connection;
    const largestBytes = Math.min(sender.largestWaitingBytes, sender.waitingBytes);
    const unchargedBytes = Math.max(0, largestBytes - MESSAGE_PART * this.#budget.limitBytes);
    return heldBytes + sender.waitingBytes - unchargedBytes;
  }

  /** What only closing the connection can free. */
  #ownBytes(): number {
    const connection = this.#connection;
    return this.socketBytes + connection.sender.output.bytes + connection.framingBytes;
  }
}
