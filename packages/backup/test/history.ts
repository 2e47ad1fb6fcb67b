/** Generates a seeded workload, applies it to a member, and records in a model which keys existed at each revision. */
import { keyFromBytes, valueOf, type MvccStore } from '@kv/mvcc';

const KEYS = 30;
const nameOf = (n: number): string => `k${n}`;

/** The operations that the workload performs on a member. Each resolves to the revision after it. */
export interface HistoryWriter {
  put(key: string, value: string, lease: bigint): Promise<number>;
  remove(keys: readonly string[]): Promise<number>;
  /** Puts all keys in a single revision. */
  putAll(keys: readonly string[], value: string): Promise<number>;
  grant(lease: bigint): Promise<void>;
  revoke(lease: bigint): Promise<number>;
}

export class History {
  /** The key-value pairs at each revision, formatted as text. */
  readonly states = new Map<number, string>();
  readonly #writer: HistoryWriter;
  readonly #random: (bound: number) => number;
  readonly #pairs = new Map<string, { readonly value: string; readonly lease: bigint }>();
  readonly #leases = new Set<bigint>();
  #count = 0;

  constructor(writer: HistoryWriter, random: (bound: number) => number) {
    this.#writer = writer;
    this.#random = random;
  }

  get newest(): number {
    return Math.max(1, ...this.states.keys());
  }

  async write(changes: number): Promise<void> {
    for (let n = 0; n < changes; n++) await this.#change();
  }

  async #change(): Promise<void> {
    const random = this.#random;
    const value = `v${++this.#count}`;
    const some = Array.from({ length: 1 + random(4) }, () => nameOf(random(KEYS)));
    const names = [...new Set(some)];
    const [name = ''] = names;
    const [lease = 0n] = this.#leases;
    let revision: number;
    switch (random(12)) {
      case 0:
        this.#leases.add(BigInt(this.#count));
        await this.#writer.grant(BigInt(this.#count));
        return;
      case 1:
        if (lease === 0n) return;
        revision = await this.#writer.revoke(lease);
        this.#leases.delete(lease);
        for (const [key, pair] of this.#pairs) if (pair.lease === lease) this.#pairs.delete(key);
        break;
      case 2:
      case 3:
        revision = await this.#writer.remove(names);
        for (const key of names) this.#pairs.delete(key);
        break;
      case 4:
      case 5:
        revision = await this.#writer.putAll(names, value);
        for (const key of names) this.#pairs.set(key, { value, lease: 0n });
        break;
      default:
        revision = await this.#writer.put(name, value, lease);
        this.#pairs.set(name, { value, lease });
    }
    this.states.set(revision, textOf(this.#pairs));
  }
}

const textOf = (pairs: ReadonlyMap<string, { readonly value: string }>): string =>
  Array.from(pairs, ([key, { value }]) => `${key}=${value}`)
    .sort()
    .join(' ');

/** Returns the store's current key-value pairs as text, in the form of {@link History.states}. */
export function stateOf(store: MvccStore): string {
  const view = store.readNewest();
  const pairs = new Map<string, { readonly value: string }>();
  for (let n = 0; n < KEYS; n++) {
    const found = view.get(keyFromBytes(Buffer.from(nameOf(n))));
    if (found !== undefined)
      pairs.set(nameOf(n), { value: Buffer.from(valueOf(found)).toString() });
  }
  return textOf(pairs);
}
