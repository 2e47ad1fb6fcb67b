/**
 * The quotas by prefix, with their limits and their use. The store reports every change of a key here, whichever request made it, so the
 * use is always that of the applied state. `prefix-quota-check.ts` decides whether a write fits.
 *
 * Finding a key's quota and its numbers takes several cache misses in a row. The changes of a batch are therefore counted together, so that
 * their misses overlap, and a write is checked against its own quotas only if the fullest of all quotas would have no room for it.
 */
import { bufferOver, textOf, utf8 } from '@kv/base';
import type { Lessor } from '@kv/lease';
import { keyFromBytes, keyToBytes, type MvccStore } from '@kv/mvcc';
import { NO_ACCOUNT } from '@kv/mvcc/internal';
import type {
  Key,
  LeaseId,
  PausableTxn,
  Revision,
  RowReplacer,
  RowStamp,
  TableWriter,
  UseTracker,
} from '@kv/mvcc';
import { invariant } from '@kv/wire';
import { isReadyFor } from '../requests/features.js';
import { QUOTA_LIMITS, QUOTA_USE, quotas } from '../requests/features/quotas.js';
import type { QuotaChanges, QuotaCount, QuotaLimits, SetQuota } from '../requests/quota-changes.js';
import { PrefixTable } from './prefix-table.js';
import { Field, QuotaAccounts, type Room } from './quota-accounts.js';

/** Members decide by this number when they apply an entry, so it must never change. */
export const QUOTAS_MAX = 10_000;

const NO_LIMITS: QuotaLimits = { bytes: 0, marginBytes: 0, keys: 0, bytesPerSecond: 0 };
const NO_KEY = '' as Key;
const USE_KEY = utf8('use');
/** The bytes and the keys of one quota, as two doubles. They can be negative while the quota is being counted. */
const USE_BYTES = 16;
/** Changes are counted at the latest when this many have gathered. */
const UNCOUNTED_MAX = 256;

/** The row of a quota in the table of limits. */
interface Definition {
  readonly limits: QuotaLimits;
  /** The revision at which the quota was created, for as long as its keys have not been counted. Afterwards 0. */
  readonly countingSince: number;
}

export class PrefixQuota implements Definition {
  readonly prefix: Key;
  limits: QuotaLimits;
  countingSince: number;
  /** The quota with the longest prefix that also covers all keys of this one. */
  parent: PrefixQuota | undefined = undefined;
  /** These counts and `writtenBytes` are for metrics. They are not replicated, and start at 0 when the member starts or installs a snapshot. */
  refusedWrites = 0;
  delayedWrites = 0;
  #accounts = new QuotaAccounts(1);
  #account = 0;

  constructor(prefix: Key, { limits, countingSince }: Definition) {
    this.prefix = prefix;
    this.limits = limits;
    this.countingSince = countingSince;
    this.add(Field.paidAtMs, -Infinity);
  }

  get isCounting(): boolean {
    return this.countingSince > 0;
  }

  /** The position in `PrefixQuotas.all`. It changes when a quota is added or deleted. */
  get account(): number {
    return this.#account;
  }

  /** The use. While the quota is being counted, this and `keys` are only the change since it was created. */
  get bytes(): number {
    return this.#accounts.get(this.#account, Field.bytes);
  }

  get keys(): number {
    return this.#accounts.get(this.#account, Field.keys);
  }

  get writtenBytes(): number {
    return this.#accounts.get(this.#account, Field.writtenBytes);
  }

  add(field: Field, amount: number): void {
    this.#accounts.add(this.#account, field, amount);
  }

  /** Moves the quota's numbers to another account, and enters its limits there. Its parent must have moved already. */
  moveTo(accounts: QuotaAccounts, account: number): void {
    const limitOf = (limit: number): number => (limit === 0 || this.isCounting ? Infinity : limit);
    accounts.copy(account, this.#accounts, this.#account);
    accounts.set(account, Field.bytesMax, limitOf(this.limits.bytes));
    accounts.set(account, Field.keysMax, limitOf(this.limits.keys));
    accounts.set(account, Field.bytesPerSecond, this.limits.bytesPerSecond);
    accounts.set(account, Field.parent, this.parent?.account ?? NO_ACCOUNT);
    this.#accounts = accounts;
    this.#account = account;
  }
}

export class PrefixQuotas implements QuotaChanges, UseTracker {
  /** Whether any quota limits the write rate. */
  hasRates = false;
  /** The accounts of `all`, in the same order. They are replaced when a quota is added or deleted. */
  accounts: QuotaAccounts = new QuotaAccounts(0);
  readonly #store: MvccStore;
  readonly #lessor: Pick<Lessor, 'leaseOf'>;
  /** Sorted by prefix. */
  #all: PrefixQuota[] = [];
  #table = new PrefixTable([]);
  /** Whether the use has changed since the last `flush`. */
  #hasChanged = false;
  /** Describes the stored row of the use, if it is known. Replacing the row then reads nothing from the store. */
  #useStamp: RowStamp | undefined;
  /** The changes that are not in `accounts` yet: their keys, and for each its size before and after. */
  readonly #uncountedKeys: Key[] = new Array<Key>(UNCOUNTED_MAX).fill(NO_KEY);
  readonly #uncountedSizes = new Uint32Array(2 * UNCOUNTED_MAX);
  readonly #uncountedAccounts = new Int32Array(UNCOUNTED_MAX);
  #uncounted = 0;
  /** No quota has less room than this. Every growth is subtracted from it, and each commit measures it again. */
  #leastRoom: Room = { bytes: 0, keys: 0 };

  constructor(store: MvccStore, lessor: Pick<Lessor, 'leaseOf'>) {
    this.#store = store;
    this.#lessor = lessor;
  }

  /** All quotas, sorted by prefix. The array is replaced, not modified, when a quota is added or deleted. */
  get all(): readonly PrefixQuota[] {
    return this.#all;
  }

  /** Replaces all quotas with those in the store. The use that is stored may be older than that in memory, except after a start or a snapshot. */
  load(): void {
    const store = this.#store;
    const rows = isReadyFor(store, quotas) ? [...store.table(QUOTA_LIMITS).entries()] : [];
    const all = rows.map(quotaOfRow);
    if (all.length > 0) {
      const use = bufferOver(store.table(QUOTA_USE).get(USE_KEY) ?? new Uint8Array(0));
      invariant(use.length === USE_BYTES * all.length, 'the use of every quota is stored');
      all.forEach((quota, n) => {
        quota.add(Field.bytes, use.readDoubleLE(USE_BYTES * n));
        quota.add(Field.keys, use.readDoubleLE(USE_BYTES * n + 8));
      });
    }
    this.#replace(all);
    this.#hasChanged = false;
  }

  /** Returns the quota with the longest prefix of the key. Its `parent` leads to the other quotas that cover the key. */
  find(key: Key): PrefixQuota | undefined {
    this.#count();
    const account = this.accountOf(key);
    return account === NO_ACCOUNT ? undefined : this.#all[account];
  }

  /** Like `find`, but returns the quota's account. */
  accountOf(key: Key): number {
    return this.#all.length === 0 ? NO_ACCOUNT : this.#table.longestOf(key);
  }

  /** Whether all quotas that cover the key have room for these new keys. */
  hasRoom(key: Key, bytes: number, keys: number): boolean {
    if (this.#all.length === 0) return true;
    if (bytes <= this.#leastRoom.bytes && keys <= this.#leastRoom.keys) return true;
    this.#count();
    return this.accounts.hasRoom(this.accountOf(key), bytes, keys);
  }

  /** Returns the quota that has exactly this prefix. */
  get(prefix: Key): PrefixQuota | undefined {
    const quota = this.find(prefix);
    return quota?.prefix === prefix ? quota : undefined;
  }

  changed(key: Key, bytesBefore: number, bytesAfter: number): void {
    if (bytesAfter > bytesBefore) {
      this.#leastRoom.bytes -= bytesAfter - bytesBefore;
      if (bytesBefore === 0) this.#leastRoom.keys -= 1;
    }
    const at = this.#uncounted++;
    this.#uncountedKeys[at] = key;
    this.#uncountedSizes[2 * at] = bytesBefore;
    this.#uncountedSizes[2 * at + 1] = bytesAfter;
    if (this.#uncounted === UNCOUNTED_MAX) this.#count();
  }

  /** Adds the gathered changes to their accounts. */
  #count(): void {
    const keys = this.#uncountedKeys;
    const sizes = this.#uncountedSizes;
    const accounts = this.#uncountedAccounts;
    for (let n = 0; n < this.#uncounted; n++) {
      accounts[n] = this.#table.longestOf(keys[n] ?? NO_KEY);
      keys[n] = NO_KEY;
    }
    // This loop is separate and short, so that the CPU fetches many accounts at once.
    for (let n = 0; n < this.#uncounted; n++) {
      const account = accounts[n] ?? NO_ACCOUNT;
      if (account === NO_ACCOUNT) continue;
      this.accounts.changed(account, sizes[2 * n] ?? 0, sizes[2 * n + 1] ?? 0);
      this.#hasChanged = true;
    }
    this.#uncounted = 0;
  }

  leaseOf(key: Key): LeaseId {
    return this.#lessor.leaseOf(key);
  }

  set(table: TableWriter, { prefix, limits }: SetQuota, revision: Revision): boolean {
    const known = this.get(prefix);
    if (known === undefined && this.#all.length >= QUOTAS_MAX) return false;
    const quota = known ?? new PrefixQuota(prefix, { limits: NO_LIMITS, countingSince: revision });
    quota.limits = { ...quota.limits, ...limits };
    save(table, quota);
    const position = this.#all.findLastIndex((each) => each.prefix < prefix) + 1;
    this.#replace(known ? this.#all : this.#all.toSpliced(position, 0, quota));
    // A raised rate must not inherit the debt from the lower one.
    this.accounts.set(quota.account, Field.paidAtMs, -Infinity);
    return true;
  }

  /**
   * A count is true of a prefix and a revision, whichever leader made it and whenever. So it is ignored only if the quota has been
   * counted already, or has since been deleted and created again at a later revision.
   */
  counted(table: TableWriter, { prefix, since, bytes, keys }: QuotaCount): void {
    const quota = this.get(prefix);
    if (quota?.countingSince !== since) return;
    quota.countingSince = 0;
    quota.add(Field.bytes, bytes);
    quota.add(Field.keys, keys);
    quota.moveTo(this.accounts, quota.account);
    this.#leastRoom = { bytes: 0, keys: 0 };
    this.#hasChanged = true;
    save(table, quota);
  }

  delete(table: TableWriter, prefix: Key): boolean {
    const quota = this.get(prefix);
    if (quota === undefined) return false;
    table.delete(keyToBytes(prefix));
    this.#replace(this.#all.filter((each) => each !== quota));
    return true;
  }

  clear(): void {
    if (this.#all.length > 0) this.#replace([]);
  }

  /** Called at the end of each batch. The use is written once for all batches that share a commit, and in one row for all quotas. */
  flush(txn: PausableTxn): void {
    this.#count();
    if (!this.#hasChanged) return;
    this.#hasChanged = false;
    txn.beforeCommit(QUOTA_USE, this.#writeUse);
  }

  readonly #writeUse = (table: RowReplacer): void => {
    const use = Buffer.allocUnsafe(USE_BYTES * this.#all.length);
    const view = new DataView(use.buffer, use.byteOffset, use.length);
    for (let n = 0; n < this.#all.length; n++) {
      view.setFloat64(USE_BYTES * n, this.accounts.get(n, Field.bytes), true);
      view.setFloat64(USE_BYTES * n + 8, this.accounts.get(n, Field.keys), true);
    }
    this.#leastRoom = this.accounts.leastRoom();
    this.#useStamp = table.replace(USE_KEY, use.length === 0 ? undefined : use, this.#useStamp);
  };

  #replace(all: PrefixQuota[]): void {
    this.#count();
    if (all !== this.#all) {
      this.#table = new PrefixTable(all.map(({ prefix }) => prefix));
      this.accounts = new QuotaAccounts(all.length);
    }
    link(all, this.accounts);
    this.#all = all;
    this.#leastRoom = { bytes: 0, keys: 0 };
    this.#useStamp = undefined;
    this.#hasChanged = true;
    this.hasRates = all.some(({ limits }) => limits.bytesPerSecond > 0);
    this.#store.setUseTracker(all.length === 0 ? undefined : this);
  }
}

type Row = readonly [key: Uint8Array, value: Uint8Array];

/**
 * Computes the rows of the table of use from the keys themselves. `liveKeys` yields the selected keys with the lengths of their values. A
 * quota that is being counted keeps its stored numbers, because the leader's count corrects whatever they are.
 */
export function countedUse(
  limitRows: readonly Row[],
  useRows: readonly Row[],
  liveKeys: (selects: (key: Key) => boolean) => Iterable<readonly [Key, number]>,
): readonly Row[] {
  if (limitRows.length === 0) return [];
  const all = limitRows.map(quotaOfRow);
  const table = new PrefixTable(all.map(({ prefix }) => prefix));
  const accounts = new QuotaAccounts(all.length);
  link(all, accounts);
  for (const [key, valueBytes] of liveKeys((each) => table.longestOf(each) !== NO_ACCOUNT)) {
    accounts.changed(table.longestOf(key), 0, key.length + valueBytes);
  }
  const use = Buffer.alloc(USE_BYTES * all.length);
  for (const [, stored] of useRows) bufferOver(stored).copy(use);
  for (const { account, isCounting, bytes, keys } of all) {
    if (isCounting) continue;
    use.writeDoubleLE(bytes, USE_BYTES * account);
    use.writeDoubleLE(keys, USE_BYTES * account + 8);
  }
  return [[USE_KEY, use]];
}

const quotaOfRow = ([key, row]: Row): PrefixQuota =>
  new PrefixQuota(keyFromBytes(key), JSON.parse(textOf(row)) as Definition);

/** Gives each of the sorted quotas its parent and its account. */
function link(all: readonly PrefixQuota[], accounts: QuotaAccounts): void {
  let previous: PrefixQuota | undefined;
  for (const [account, quota] of all.entries()) {
    while (previous !== undefined && !quota.prefix.startsWith(previous.prefix)) {
      previous = previous.parent;
    }
    quota.parent = previous;
    quota.moveTo(accounts, account);
    previous = quota;
  }
}

function save(table: TableWriter, { prefix, limits, countingSince }: PrefixQuota): void {
  table.put(keyToBytes(prefix), utf8(JSON.stringify({ limits, countingSince })));
}

/** Returns the first key after all that have this prefix, or undefined if there is none. */
export function endOfPrefix(prefix: Key): Key | undefined {
  const kept = prefix.replace(/\xff+$/, '');
  if (kept === '') return undefined;
  return (kept.slice(0, -1) + String.fromCharCode(kept.charCodeAt(kept.length - 1) + 1)) as Key;
}
