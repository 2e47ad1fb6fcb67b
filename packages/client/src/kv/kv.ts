/** Reads, writes, transactions, watches and compaction, optionally below a prefix and through a codec. */
import { CompactionRequest, kvService } from '@kv/proto/kv';
import { checkFunction } from '../calls/arguments.js';
import { checked } from '../calls/call-options.js';
import { withOwnContext } from '../calls/own-context.js';
import type { CallSettings, RawClient } from '../calls/raw.js';
import type { Ambient } from '../calls/wait.js';
import { checkCodec, type Codec } from '../data/codec.js';
import { KvError } from '../calls/errors.js';
import { namingDuplicate } from '../operations/duplicate-key.js';
import { isMarked, lessened, probesOf, withoutRepeats } from '../operations/amended.js';
import {
  bytesOf,
  counterFromWire,
  rangeOf,
  revisionToWire,
  type Bytes,
  type KeySelector,
} from '../data/data.js';
import { exactly } from '../data/edit.js';
import type { KeyValue } from '../data/key-value.js';
import type { Scope } from '../data/scope.js';
import {
  Watch,
  type ListBatch,
  type ListThenWatchOptions,
  type WatchBatch,
  type WatchOptions,
} from '../watch/watch.js';
import {
  compareAndPut,
  compareAndRemove,
  updateValue,
  type SwapResult,
  type UpdateOptions,
} from './compare-and-swap.js';
import {
  deleteRequest,
  deleteResult,
  getResult,
  putRequest,
  putResult,
  rangeRequest,
  revisionOf,
  txnRequest,
  txnResults,
} from '../operations/kv-wire.js';
import type {
  DeleteResult,
  GetResult,
  Operations,
  PutResult,
  ReadOptions,
  RemoveOptions,
  Transaction,
  TransactionResult,
  WriteOptions,
} from '../operations/operation.js';
import { Range, type RangeOptions } from '../operations/range.js';
import { KeyLeases, writesOf, type ExpiryOptions } from './expiring.js';
import { Position } from './key-queue.js';
import { runStm, type Stm, type StmOptions, type StmResult } from './stm.js';
import { Txn } from './txn.js';

/** Options of `get`, `find` and `count`. */
export interface GetOptions extends ReadOptions, CallSettings {}
/** Options of `put`, `create` and `replace`. */
export interface PutOptions extends WriteOptions, ExpiryOptions, CallSettings {}
/** Options of `delete` and `remove`. */
export interface DeleteOptions extends RemoveOptions, CallSettings {}

/** The default options of a put. Most puts have none, and skip the check of options. */
const none: PutOptions = {};

/**
 * Reads and writes the keys of the whole store or of a namespace; available as `client.kv`. Reads return values of type
 * `Value`, and writes take values of type `Input`.
 */
export class KvClient<Value = Uint8Array, Input = Bytes> {
  readonly #raw: RawClient;
  readonly #scope: Scope<Value, Input>;
  readonly #leases: KeyLeases;
  /** An empty transaction to build on: `txn.if(...).then(...).else(...).commit()`. */
  readonly txn: Txn<Value, Input>;

  constructor(raw: RawClient, scope: Scope<Value, Input>) {
    this.#raw = raw;
    this.#scope = scope;
    this.#leases = KeyLeases.of(raw);
    this.txn = new Txn(
      <Then extends Operations<Input>, Else extends Operations<Input>>(
        transaction: Transaction<Input, Then, Else>,
        settings: CallSettings,
      ) => this.transact(transaction, settings),
      [],
      [],
      [],
      scope.prefix,
    );
  }

  /**
   * The clock and the state of the client that these keys belong to.
   *
   * @internal
   */
  get ambient(): Ambient {
    return this.#raw;
  }

  /**
   * The prefix of a namespace, for recipes that hand out conditions or operations.
   *
   * @internal
   */
  static prefixOf(kv: KvClient): Uint8Array {
    // An object that stands in for a client has no scope.
    return #scope in kv ? kv.#scope.prefix : new Uint8Array(0);
  }

  /**
   * For the guarded puts of recipes: see `KeyLeases.withExpiry`. It is static, so that it is not part of the client's
   * interface.
   *
   * @internal
   */
  static withExpiry<Result, Value, Input>(
    kv: KvClient<Value, Input>,
    key: Bytes,
    value: Input,
    options: PutOptions,
    write: (value: Input, options: PutOptions) => Promise<Result>,
  ): Promise<Result> {
    // The caller may change the value while the write waits for its lease.
    const waits = (options.ttlSeconds ?? options.ttl) !== undefined && options.ignoreValue !== true;
    const taken = waits ? kv.#scope.encoded(key, value) : value;
    return kv.#leases.withExpiry(options, (own) => write(taken, own));
  }

  /**
   * Returns a view of the keys that begin with `prefix`. The prefix is added to the keys that you pass, and removed
   * from the keys that you get.
   */
  namespace(prefix: Bytes): KvClient<Value, Input> {
    return new KvClient(this.#raw, this.#scope.below(bytesOf('prefix', prefix)));
  }

  /**
   * Returns a view of the same keys whose values pass through `codec`, as in `withCodec(text)` or
   * `withCodec(json<Config>())`.
   */
  withCodec<NewValue, NewInput = NewValue>(
    codec: Codec<NewValue, NewInput>,
  ): KvClient<NewValue, NewInput> {
    return new KvClient(this.#raw, this.#scope.with(checkCodec(codec)));
  }

  /**
   * Reads the selected keys with one request, by default in byte order and linearizably. Use `find` for a single key,
   * and `range` for a range that may be large.
   */
  async get(keys: KeySelector, options: GetOptions = {}): Promise<GetResult<Value>> {
    const request = rangeRequest(this.#scope, keys, checked(options, 'get', keys));
    const answer = await this.#raw.call(kvService.range, request, options);
    return getResult(this.#scope, answer, revisionOf(answer));
  }

  /** Reads one key. Resolves with its key-value pair, or with undefined if it does not exist. */
  async find(key: Bytes, options: GetOptions = {}): Promise<KeyValue<Value> | undefined> {
    const { kvs } = await this.get(bytesOf('key', key), options);
    return kvs[0];
  }

  /** Counts the selected keys without transferring them. */
  async count(keys: KeySelector, options: GetOptions = {}): Promise<number> {
    const request = {
      ...rangeRequest(this.#scope, keys, checked(options, 'get', keys)),
      countOnly: true,
    };
    const answer = await this.#raw.call(kvService.range, request, options);
    return counterFromWire('count', answer.count);
  }

  /**
   * Iterates over the selected keys, which are all read at one revision, in pages of bounded size. Leaving the loop
   * ends the read.
   *
   * @example
   * ```ts
   * for await (const pair of client.kv.range(prefix('users/'))) console.log(pair.keyText());
   * ```
   */
  range(keys: KeySelector, options: RangeOptions = {}): Range<Value> {
    rangeOf(keys);
    return new Range(this.#raw, this.#scope, keys, checked(options, 'range', keys));
  }

  /**
   * Sets the value and the lease of a key, and creates the key if it does not exist. Without `lease`, `ttlSeconds` or
   * `ignoreLease`, the key has no lease afterwards.
   *
   * @example
   * ```ts
   * const { revision } = await client.kv.put('session/1', 'alice', { ttlSeconds: 60 });
   * ```
   */
  async put(key: Bytes, value: Input, options: PutOptions = none): Promise<PutResult<Value>> {
    if (options !== none && (checked(options, 'put').ttlSeconds ?? options.ttl) !== undefined) {
      return KvClient.withExpiry(this, key, value, options, (taken, own) =>
        this.put(key, taken, own),
      );
    }
    const request = putRequest(this.#scope, key, value, options);
    const answer = await this.#raw.call(kvService.put, request, options);
    const revision = revisionOf(answer);
    if (this.#leases.isInUse) await this.#leases.applied([request], revision, options);
    return putResult(this.#scope, answer, revision);
  }

  /** Deletes the selected keys atomically. It also succeeds if there are none; the result has their number. */
  async delete(keys: KeySelector, options: DeleteOptions = {}): Promise<DeleteResult<Value>> {
    const request = deleteRequest(this.#scope, keys, checked(options, 'delete', keys));
    const answer = await this.#raw.call(kvService.deleteRange, request, options);
    const revision = revisionOf(answer);
    if (this.#leases.isInUse) await this.#leases.applied([request], revision, options);
    return deleteResult(this.#scope, answer, revision);
  }

  /** Puts a key only if it does not exist. Otherwise the result has `succeeded: false` and the current pair. */
  create(key: Bytes, value: Input, options: PutOptions = {}): Promise<SwapResult<Value>> {
    return this.replace(key, 0, value, options);
  }

  /**
   * Puts a key only if its `modRevision` is still the given one. Otherwise the result has `succeeded: false` and the
   * current pair. The key keeps its lease unless the options name one.
   */
  async replace(
    key: Bytes,
    modRevision: number,
    value: Input,
    options: PutOptions = {},
  ): Promise<SwapResult<Value>> {
    return KvClient.withExpiry(this, key, value, checked(options, 'put'), (taken, own) =>
      compareAndPut(this, key, modRevision, taken, own),
    );
  }

  /**
   * Deletes a key only if its `modRevision` is still the given one. Otherwise the result has `succeeded: false` and the
   * current pair.
   */
  async remove(
    key: Bytes,
    modRevision: number,
    options: DeleteOptions = {},
  ): Promise<SwapResult<Value>> {
    return compareAndRemove(this, key, modRevision, checked(options, 'delete', key));
  }

  /**
   * Changes a value with a function of the current value, which is undefined if the key does not exist. The function is
   * called again after a conflict. If it returns undefined, nothing is written. The key keeps its lease unless the
   * options name one (`0n` for none). Concurrent updates of one key in this client run one after another. Rejects with `conflict` after `attemptsMax` conflicts (default 100).
   *
   * With a `json` codec, every field that the function returns is stored, and an unchanged one keeps its spelling. A field that
   * the schema hides stays with its object. What has two meanings rejects with `codec`.
   */
  async update(
    key: Bytes,
    change: (
      value: Value | undefined,
      kv: KeyValue<Value> | undefined,
    ) => Input | undefined | Promise<Input | undefined>,
    options: UpdateOptions = {},
  ): Promise<PutResult<Value> | undefined> {
    checkFunction('change', change);
    const settings = checked(options, 'update');
    const exact = exactly(this.#scope, withOwnContext(change));
    const position = new Position(this.#raw, this.#scope.keyToWire(key), settings);
    try {
      // The turn comes first, because a lease for `ttlSeconds` could expire in the queue.
      await position.takeTurn();
      return await this.#leases.withExpiry(settings, (own) =>
        updateValue(this, this.#scope, this.#raw, position, key, exact, own),
      );
    } finally {
      position.leave();
    }
  }

  /**
   * Runs `body` with software transactional memory: its writes take effect together or not at all. `body` runs again
   * after a conflict, so it must have no other side effects. Rejects with `conflict` after `attemptsMax` conflicts
   * (default 100).
   *
   * @example
   * ```ts
   * await client.withCodec(json<number>()).stm(async (stm) => {
   *   stm.put('from', ((await stm.get('from')) ?? 0) - 10);
   *   stm.put('to', ((await stm.get('to')) ?? 0) + 10);
   * });
   * ```
   */
  async stm<Result>(
    body: (stm: Stm<Value, Input>) => Promise<Result>,
    options: StmOptions = {},
  ): Promise<StmResult<Result>> {
    checkFunction('body', body);
    return runStm(this, this.#scope, this.#raw, withOwnContext(body), checked(options, 'stm'));
  }

  /**
   * Runs a transaction atomically: the operations of `then` if all conditions of `if` hold, and otherwise those of
   * `else`. `txn` builds the same request step by step.
   *
   * @example
   * ```ts
   * const { succeeded } = await client.kv.transact({ if: [when.missing('owner')], then: [put('owner', 'me')] });
   * ```
   */
  async transact<
    const Then extends Operations<Input> = readonly [],
    const Else extends Operations<Input> = readonly [],
  >(
    transaction: Transaction<Input, Then, Else>,
    settings: CallSettings = {},
  ): Promise<TransactionResult<Then, Else, Value>> {
    const request = txnRequest(this.#scope, transaction);
    const hasMarks = isMarked(transaction);
    const distinct = hasMarks ? withoutRepeats(transaction) : transaction;
    if (distinct !== transaction) return this.transact(distinct, settings);
    const probes = hasMarks ? probesOf(transaction) : [];
    for (const key of probes) {
      const value = { key, rangeEnd: new Uint8Array(0), prevKv: false };
      request.failure.push({ request: { $case: 'requestDeleteRange', value } });
    }
    let answer;
    try {
      answer = await this.#raw.call(kvService.txn, request, checked(settings, 'write'));
    } catch (error) {
      if (error instanceof KvError && error.code === 'duplicateKey')
        throw namingDuplicate(error, request);
      const isDenied =
        error instanceof KvError &&
        error.code === 'permissionDenied' &&
        error.outcome === 'definite';
      const lesser = isDenied ? lessened(transaction) : transaction;
      if (lesser === transaction) throw error;
      return this.transact(lesser, settings);
    }
    const revision = revisionOf(answer);
    if (this.#leases.isInUse)
      await this.#leases.applied(writesOf(request, answer), revision, settings);
    if (!answer.succeeded) answer.responses.splice(answer.responses.length - probes.length);
    const results = txnResults(this.#scope, transaction, answer, revision);
    // The cast is safe, because `txnResults` has checked that each result matches its operation.
    const { succeeded } = answer;
    return { revision, succeeded, results } as unknown as TransactionResult<Then, Else, Value>;
  }

  /**
   * Watches the selected keys like the overload below. If the history that the watch needs is gone, after a compaction
   * or a restore, it yields a `ListBatch` with the current pairs and continues from there.
   */
  watch(
    keys: KeySelector,
    options: WatchOptions & { readonly onCompacted: 'relist' },
  ): Watch<WatchBatch<Value> | ListBatch<Value>>;
  /**
   * Watches the selected keys. The watch yields each change once and in order, and resumes after a lost connection. To
   * end it, leave the loop, call `close` or abort the signal.
   *
   * @throws `KvError` with the code `compacted`, from the loop, if a compaction or a restore has removed the history
   * that the watch needs. With `onCompacted: 'relist'`, it lists the keys again instead.
   * @example
   * ```ts
   * for await (const { events } of client.kv.watch(prefix('config/'))) {
   *   for (const { type, kv } of events) console.log(type, kv.keyText());
   * }
   * ```
   */
  watch(keys: KeySelector, options?: WatchOptions): Watch<WatchBatch<Value>>;
  watch(
    keys: KeySelector,
    options: WatchOptions = {},
  ): Watch<WatchBatch<Value> | ListBatch<Value>> {
    return Watch.events(this.#raw, this.#scope, keys, options);
  }

  /**
   * Yields all selected pairs at one revision as a `ListBatch`, and then every later change, without a gap between the
   * two. By default it lists again after a compaction or a restore.
   */
  listThenWatch(
    keys: KeySelector,
    options: ListThenWatchOptions = {},
  ): Watch<WatchBatch<Value> | ListBatch<Value>> {
    return Watch.listThenEvents(this.#raw, this.#scope, keys, options);
  }

  /**
   * Discards the history before `revision` in the whole store, even if it is called on a namespace. With `physical`, it
   * resolves only when that history has also been removed from the disk.
   */
  async compact(
    revision: number,
    options: CallSettings & { readonly physical?: boolean } = {},
  ): Promise<void> {
    checked(options, 'compact');
    const request = CompactionRequest.create({
      revision: revisionToWire('revision', revision),
      physical: options.physical ?? false,
    });
    await this.#raw.call(kvService.compact, request, options);
  }
}
