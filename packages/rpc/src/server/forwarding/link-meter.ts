/** Counts the messages that wait in a link for the other thread, by client. They cannot be taken back, so their accounts are pinned. */
import { openPinned, type BudgetAccount, type MemoryBudget } from '@kv/load';
import { CONNECTION_PART } from '../budget/costs.js';

interface Tally {
  readonly client: string;
  readonly account: BudgetAccount;
  bytes: number;
}

interface Entry {
  readonly tally: Tally;
  readonly bytes: number;
  /** The position in the link's bytes at which the message ends. */
  readonly end: number;
}

/** The link is full at this part of the budget, which is all that the other thread may hold. */
const LINK_PART = 1 / 2;
const LITTLE_BYTES = 64 * 1024;

export class LinkMeter {
  readonly #budget: MemoryBudget;
  readonly #tallies = new Map<string, Tally>();
  #entries: Entry[] = [];

  constructor(budget: MemoryBudget) {
    this.#budget = budget;
  }

  /**
   * Whether this client may not add a message of `bytes`. Either the link is full and the client has more than a little in it, or the budget
   * is exceeded and the client has more than a connection should have in transit. Without the first rule, hundreds of connections could each
   * add one large message.
   */
  isOverrunBy(client: string, bytes: number, linkBytes: number): boolean {
    const { usedBytes, limitBytes } = this.#budget;
    const ownBytes = this.#tallies.get(client)?.bytes ?? 0;
    if (linkBytes > LINK_PART * limitBytes && ownBytes + bytes > LITTLE_BYTES) return true;
    return usedBytes > limitBytes && ownBytes > CONNECTION_PART * limitBytes;
  }

  /** A message of a client was written, and ends at position `end`. */
  add(client: string, bytes: number, end: number): void {
    const tally = this.#tallies.get(client) ?? this.#open(client);
    tally.bytes += bytes;
    tally.account.hold(tally.bytes);
    this.#entries.push({ tally, bytes, end });
  }

  /** The other thread has read up to this position. */
  readTo(position: number): void {
    let count = 0;
    for (const { tally, bytes, end } of this.#entries) {
      if (end > position) break;
      count += 1;
      tally.bytes -= bytes;
      tally.account.hold(tally.bytes);
      if (tally.bytes > 0) continue;
      tally.account.close();
      this.#tallies.delete(tally.client);
    }
    if (count > 0) this.#entries = this.#entries.slice(count);
  }

  #open(client: string): Tally {
    const account = openPinned(this.#budget, 'messages between threads', client);
    const tally = { client, account, bytes: 0 };
    this.#tallies.set(client, tally);
    return tally;
  }
}
