/**
 * Software transactional memory. An attempt records the revision of each read and buffers its writes. One transaction
 * then checks those revisions and applies the writes. The isolation levels are those of etcd's
 * client/v3/concurrency/stm.go.
 */
import { KeyValue as WireKeyValue } from '@kv/proto/kv';
import { latin1 } from '../calls/bytes.js';
import { callSettings, checked, refuseOptions } from '../calls/call-options.js';
import { KvError } from '../calls/errors.js';
import type { CallSettings, RawClient } from '../calls/raw.js';
import { bytesOf, copyOf, type Bytes } from '../data/data.js';
import { Edits, type Edit } from '../data/edit.js';
import type { KeyValue } from '../data/key-value.js';
import type { Scope } from '../data/scope.js';
import { ATTEMPTS_MAX_DEFAULT, conflict, keepingLease } from './compare-and-swap.js';
import type { KvClient } from './kv.js';
import {
  del,
  find,
  put,
  when,
  type Condition,
  type NestedOperation,
  type Operation,
  type WriteOptions,
} from '../operations/operation.js';
import { Position } from './key-queue.js';
import { Turn } from './turns.js';

/**
 * The isolation level of `stm`, which decides when its body runs again.
 * - `serializableSnapshot`: all reads see one revision. It retries if a key that it read or *writes* has changed since.
 * - `serializable`: all reads see one revision. It retries if a key that it read has changed since.
 * - `repeatableReads`: each key is read once, at the revision that is current then. It retries if a key that it read
 *   has changed since.
 * - `readCommitted`: reads work as in `repeatableReads`. It retries only if a key whose lease it keeps has been deleted
 *   since.
 *
 * These checks are part of the commit, so they do not apply to a body that writes nothing.
 */
export type Isolation =
  | 'serializableSnapshot'
  | 'serializable'
  | 'repeatableReads'
  | 'readCommitted';

/** Options of `KvClient.stm`. `timeoutMs` applies to each request, not to the whole transaction. */
export interface StmOptions extends CallSettings {
  /** Default `serializableSnapshot`. */
  readonly isolation?: Isolation;
  /** Keys that the body will read. They are fetched with one request before it runs. */
  readonly prefetch?: readonly Bytes[];
  /** The number of attempts after which `stm` rejects with `conflict`. Default 100. */
  readonly attemptsMax?: number;
}

/** The result of `KvClient.stm`. */
export interface StmResult<Result> {
  /** What the body returned. */
  readonly value: Result;
  /** The revision of the commit or, if the body wrote nothing, of its first read. */
  readonly revision: number;
  /** How often the body has run. */
  readonly attempts: number;
}

/**
 * The reads and writes of one attempt of `stm`. The server's `--max-txn-ops` (default 128) limits the number of keys
 * that it reads and writes. A write after the body has returned throws a `TypeError`. If the body returns while a
 * read is pending, `stm` rejects with a `TypeError` and writes nothing.
 */
export interface Stm<Value = Uint8Array, Input = Bytes> {
  /**
   * Reads a value, taking this attempt's own writes into account. Resolves with undefined if the key does not exist.
   */
  get(key: Bytes): Promise<Value | undefined>;
  /** Reads a key-value pair as it is in the store, ignoring this attempt's own writes. */
  find(key: Bytes): Promise<KeyValue<Value> | undefined>;
  /**
   * Buffers a put until the commit. A key that this attempt has read keeps its lease, unless `options` name one (`0n`
   * for none). The value is encoded at once, so this throws `codec` if it is refused. With a `json` codec, the rules of
   * `update` apply. Whether hidden fields stay with their objects depends on all writes, so `stm` itself rejects if that is unclear.
   */
  put(key: Bytes, value: Input, options?: WriteOptions): void;
  /** Buffers a delete until the commit. */
  delete(key: Bytes): void;
  /** Buffers an operation from `queue.addOperation` until the commit, so that the job is added together with the writes. */
  addJob(operation: NestedOperation<never>): void;
}

interface Read<Value> {
  readonly key: Bytes;
  readonly kv: KeyValue<Value> | undefined;
}
type Write<Input> = { readonly key: Bytes } & (
  | { readonly type: 'put'; readonly value: Input; readonly options: WriteOptions }
  | { readonly type: 'delete' }
);

/** `{ ...stm.get(key), paused: true }` would erase every other field, so spreading the promise throws. */
const NOT_AWAITED = Symbol('not awaited');
const REFUSE_SPREAD: PropertyDescriptor = {
  enumerable: true,
  get() {
    throw new TypeError('the promise of stm.get or stm.find was spread: await it first');
  },
};

class Attempt<Value, Input> implements Stm<Value, Input> {
  readonly #kv: KvClient<Value, Input>;
  readonly #scope: Scope<Value, Input>;
  readonly #options: StmOptions;
  readonly #turn: Turn;
  readonly #isSnapshot: boolean;
  /** By the key's bytes as a latin1 string. */
  readonly reads = new Map<string, Read<Value>>();
  readonly writes = new Map<string, Write<Input>>();
  readonly added: NestedOperation<never>[] = [];
  readonly #deleted = new Set<string>();
  /** What the body has last read of each key. A put is a change of that. */
  readonly #edits = new Map<string, Edit<Value>>();
  readonly values: Edits<Value, Input>;
  /** The calls of `get` and `find` that have not settled, with their keys. */
  readonly pending = new Map<Promise<unknown>, Bytes>();
  readonly #prefetched: ReadonlyMap<string, Read<Value>>;
  /** The revision of the first read, or 0 before it. */
  revision: number;
  /** Set when the body has returned. The attempt is then committed, so a later write would be lost. */
  hasReturned = false;

  constructor(
    kv: KvClient<Value, Input>,
    scope: Scope<Value, Input>,
    options: StmOptions,
    turn: Turn,
    prefetched: ReadonlyMap<string, Read<Value>>,
    revision: number,
  ) {
    this.#kv = kv;
    this.#scope = scope;
    this.values = new Edits(scope);
    this.#options = options;
    this.#turn = turn;
    this.#isSnapshot = isSnapshot(options);
    this.#prefetched = prefetched;
    this.revision = revision;
  }

  get(key: Bytes): Promise<Value | undefined> {
    return this.#track(key, this.#get(key));
  }

  find(key: Bytes): Promise<KeyValue<Value> | undefined> {
    return this.#track(key, this.#find(key));
  }

  #track<Result>(key: Bytes, read: Promise<Result>): Promise<Result> {
    const settled = (): boolean => this.pending.delete(read);
    this.pending.set(read, key);
    read.then(settled, settled);
    // A read that was not awaited may well have settled when the body returns, for example after `prefetch`.
    return Object.defineProperty(read, NOT_AWAITED, REFUSE_SPREAD);
  }

  async #get(key: Bytes): Promise<Value | undefined> {
    const name = nameOf(key);
    const write = this.writes.get(name);
    if (write?.type === 'delete') return undefined;
    if (write === undefined) {
      const kv = await this.#find(key);
      if (this.writes.has(name)) return kv?.value;
    } else {
      const scope = this.#scope;
      const wireKey = scope.keyToWire(key);
      const value = scope.valueToWire(wireKey, write.value);
      const written = scope.kvFromWire(WireKeyValue.create({ key: wireKey, value }));
      this.#edits.set(name, this.values.open(written));
    }
    const edit = this.#edits.get(name);
    // The pair throws the error for a value that the codec refuses.
    return edit?.value ?? edit?.kv.value;
  }

  async #find(key: Bytes): Promise<KeyValue<Value> | undefined> {
    const name = nameOf(key);
    const kv = await this.#read(name, ownKey(key));
    if (kv !== undefined && !this.#edits.has(name) && !this.writes.has(name))
      this.#edits.set(name, this.values.open(kv));
    return kv;
  }

  async #read(name: string, key: Bytes): Promise<KeyValue<Value> | undefined> {
    const known = this.reads.get(name) ?? this.#prefetched.get(name);
    if (known !== undefined) {
      this.reads.set(name, known);
      return known.kv;
    }
    const delay = this.#turn.waitFor(this.#scope.keyToWire(key));
    if (delay !== undefined) await delay;
    const revision = this.#isSnapshot ? this.revision : 0;
    const answer = await this.#kv.get(bytesOf('key', key), {
      ...callSettings(this.#options),
      revision,
    });
    if (this.revision === 0) this.revision = answer.revision;
    const read = { key, kv: answer.kvs[0] };
    // If two reads of one key run concurrently, the transaction uses the result that arrives first.
    if (!this.reads.has(name)) this.reads.set(name, read);
    return this.reads.get(name)?.kv;
  }

  put(key: Bytes, value: Input, options: WriteOptions = {}): void {
    this.#refuseLate('put');
    const [name, own] = [nameOf(key), { ...checked(options, 'put') }];
    const taken =
      own.ignoreValue === true
        ? value
        : this.#scope.encoded(key, this.values.encode(key, value, this.#edits.get(name)));
    this.writes.set(name, { type: 'put', key: ownKey(key), value: taken, options: own });
  }

  delete(key: Bytes, surplus?: unknown): void {
    this.#refuseLate('delete');
    refuseOptions('stm.delete', surplus);
    this.writes.set(nameOf(key), { type: 'delete', key: ownKey(key) });
    this.#deleted.add(nameOf(key));
    this.values.delete(key, this.#edits.get(nameOf(key)));
    this.#edits.delete(nameOf(key));
  }

  addJob(operation: NestedOperation<never>): void {
    this.#refuseLate('addJob');
    if ((operation as { type?: unknown } | undefined)?.type !== 'txn')
      throw new TypeError('stm.addJob takes the result of `queue.addOperation`');
    this.added.push(operation);
  }

  #refuseLate(method: string): void {
    if (!this.hasReturned) return;
    throw new TypeError(
      `stm.${method} was called after the function of the transaction had returned, so it has no effect: await everything that the function starts`,
    );
  }

  /** The pair that a put modifies, if it has a lease. A put after a delete creates a new key, and a put without a read is a plain put. */
  #leasedPair({ type, key }: Write<Input>): KeyValue<Value> | undefined {
    const name = nameOf(key);
    const kv = type === 'put' && !this.#deleted.has(name) ? this.reads.get(name)?.kv : undefined;
    return kv?.lease === 0n ? undefined : kv;
  }

  /** Records the keys that this attempt has read and then written, after its commit at `revision`. */
  committed(revision: number): void {
    for (const [name, { key, kv }] of this.reads) {
      if (this.writes.has(name)) this.#turn.won(this.#scope.keyToWire(key), kv, revision);
    }
  }

  /** Returns a key that this attempt wanted to change, and that has another revision in `fresh`, which were read after its conflict. */
  contestedKey(fresh: ReadonlyMap<string, Read<Value>>): Bytes | undefined {
    for (const [name, { key, kv }] of this.reads) {
      const isChanged = !fresh.has(name) || fresh.get(name)?.kv?.modRevision !== kv?.modRevision;
      if (isChanged && this.writes.has(name)) return key;
    }
    return undefined;
  }

  conditions(): readonly Condition<Input>[] {
    const isolation = this.#options.isolation ?? 'serializableSnapshot';
    if (isolation === 'readCommitted') {
      // A key that has expired since the read has no lease to keep, so the body has to run again.
      const leased = [...this.writes.values()].filter(
        (write) => this.#leasedPair(write) !== undefined,
      );
      return leased.map(({ key }) => when.exists(key));
    }
    const unread = [...this.reads.values()].map(({ key, kv }) =>
      when.modRevision(key, '=', kv?.modRevision ?? 0),
    );
    if (isolation !== 'serializableSnapshot' || this.revision === 0) return unread;
    const bound = this.revision + 1;
    const unwritten = [...this.writes.values()].map(({ key }) => when.modRevision(key, '<', bound));
    return [...unread, ...unwritten];
  }

  operations(): readonly Operation<Input>[] {
    return [...this.writes.values()].map((write) => {
      if (write.type === 'delete') return del(write.key);
      const hasLease = this.#leasedPair(write) !== undefined;
      return put(write.key, write.value, hasLease ? keepingLease(write.options) : write.options);
    });
  }
}

export async function runStm<Value, Input, Result>(
  kv: KvClient<Value, Input>,
  scope: Scope<Value, Input>,
  raw: RawClient,
  body: (stm: Stm<Value, Input>) => Promise<Result>,
  options: StmOptions,
): Promise<StmResult<Result>> {
  const attemptsMax = options.attemptsMax ?? ATTEMPTS_MAX_DEFAULT;
  const { prefetch = [] } = options;
  const turn = new Turn(raw, options.signal);
  for (const key of prefetch) await turn.waitFor(scope.keyToWire(key));
  let { reads, revision } = await fetchTogether(kv, prefetch, options);
  // The keys are not known in advance, so a call joins a queue only after a conflict. It joins only one, so that no two calls wait for each other.
  let position: Position | undefined;
  try {
    for (let attempts = 1; ; attempts++) {
      const attempt = new Attempt(kv, scope, options, turn, reads, revision);
      const done = await tryOnce(kv, attempt, body, options);
      if (done.succeeded) return { value: done.value, revision: done.revision, attempts };
      if (attempts >= attemptsMax) throw conflict(attempts);
      const contested = attempt.contestedKey(done.reads);
      if (contested !== undefined)
        position ??= new Position(raw, scope.keyToWire(contested), options);
      const hasWaited = (await position?.takeTurn()) === true;
      if (hasWaited) turn.restart();
      if (hasWaited || (await turn.lost())) {
        const fetched = fetchTogether(
          kv,
          [...done.reads.values()].map(({ key }) => key),
          options,
        );
        ({ reads, revision } = await (position?.observe(fetched) ?? fetched));
      } else ({ reads, revision } = done);
    }
  } finally {
    position?.leave();
  }
}

type Tried<Value, Result> =
  | { readonly succeeded: true; readonly value: Result; readonly revision: number }
  | {
      readonly succeeded: false;
      readonly reads: ReadonlyMap<string, Read<Value>>;
      readonly revision: number;
    };

async function tryOnce<Value, Input, Result>(
  kv: KvClient<Value, Input>,
  attempt: Attempt<Value, Input>,
  body: (stm: Stm<Value, Input>) => Promise<Result>,
  options: StmOptions,
): Promise<Tried<Value, Result>> {
  let value!: Result;
  try {
    value = await body(attempt);
  } catch (error) {
    // The revision of the snapshot is gone, after a compaction or a restore: start again at the current one.
    const isGone = error instanceof KvError && ['compacted', 'futureRevision'].includes(error.code);
    if (!isGone) throw error;
    return { succeeded: false, reads: new Map(), revision: 0 };
  } finally {
    attempt.hasReturned = true;
    attempt.values.close(value);
  }
  const [unread] = attempt.pending.values();
  if (unread !== undefined) {
    const key = new TextDecoder().decode(bytesOf('key', unread));
    throw new TypeError(
      `the function of the transaction has returned while its read of key "${key}" was pending, so nothing was written: await every stm.get and stm.find`,
    );
  }
  attempt.values.check();
  // An attempt without writes has nothing to commit, so its reads are not checked again.
  if (attempt.writes.size + attempt.added.length === 0)
    return { succeeded: true, value, revision: attempt.revision };
  const reads = [...attempt.reads.values()];
  const outcome = await kv.transact(
    {
      if: attempt.conditions(),
      then: [...attempt.operations(), ...attempt.added],
      else: isSnapshot(options) ? reads.map(({ key }) => find(key)) : [],
    },
    callSettings(options),
  );
  if (outcome.succeeded) {
    attempt.committed(outcome.revision);
    return { succeeded: true, value, revision: outcome.revision };
  }
  // The `else` branch has read the same keys again at one revision, which saves the next attempt those reads.
  const fresh = outcome.results.map((current, at) => ({ key: reads[at]?.key ?? '', kv: current }));
  return {
    succeeded: false,
    reads: new Map(fresh.map((read) => [nameOf(read.key), read])),
    revision: fresh.length === 0 ? 0 : outcome.revision,
  };
}

async function fetchTogether<Value, Input>(
  kv: KvClient<Value, Input>,
  keys: readonly Bytes[],
  options: StmOptions,
): Promise<{ readonly reads: ReadonlyMap<string, Read<Value>>; readonly revision: number }> {
  if (keys.length === 0) return { reads: new Map(), revision: 0 };
  const answer = await kv.transact({ then: keys.map((key) => find(key)) }, callSettings(options));
  const reads = keys.map((key, at) => ({ key, kv: answer.results[at] }));
  return {
    reads: new Map(reads.map((read) => [nameOf(read.key), read])),
    revision: answer.revision,
  };
}

function isSnapshot({ isolation }: StmOptions): boolean {
  return isolation !== 'repeatableReads' && isolation !== 'readCommitted';
}

/** The body may reuse the bytes of a key before the commit. */
function ownKey(key: Bytes): Bytes {
  return typeof key === 'string' ? key : copyOf(key);
}

function nameOf(key: Bytes): string {
  return latin1(bytesOf('key', key));
}
