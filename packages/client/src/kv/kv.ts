/** Keys and values: put, get, delete, transactions, compaction; below a prefix and through a codec where asked. */
import { CompactionRequest, kvService } from '@kv/proto/kv';
import { checkFunction } from '../calls/arguments.js';
import { checked } from '../calls/call-options.js';
import type { CallSettings, RawClient } from '../calls/raw.js';
import { checkCodec, type Codec } from '../data/codec.js';
import {
  bytesOf,
  counterFromWire,
  rangeOf,
  revisionToWire,
  type Bytes,
  type KeySelector,
} from '../data/data.js';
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
import { runStm, type Stm, type StmOptions, type StmResult } from './stm.js';
import { Txn } from './txn.js';

export interface GetOptions extends ReadOptions, CallSettings {}
export interface PutOptions extends WriteOptions, ExpiryOptions, CallSettings {}
export interface DeleteOptions extends RemoveOptions, CallSettings {}

/** Most puts name no options: those are not looked at. */
const none: PutOptions = {};

/** Keys and values of the whole store, or of a namespace. `Value` comes out, `Input` goes in. */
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
    );
  }

  /**
   * For the guarded puts of recipes: see `KeyLeases.withExpiry`. Static, so that it is no part of the client's interface.
   *
   * @internal
   */
  static withExpiry<Result>(
    kv: KvClient,
    options: PutOptions,
    write: (options: PutOptions) => Promise<Result>,
  ): Promise<Result> {
    return kv.#leases.withExpiry(options, write);
  }

  /** The keys that begin with `prefix`. The prefix is added to every key that goes in, and removed from every key that comes out. */
  namespace(prefix: Bytes): KvClient<Value, Input> {
    return new KvClient(this.#raw, this.#scope.below(bytesOf('prefix', prefix)));
  }

  /** The same keys with values of another kind: `withCodec(text)`, `withCodec(json<Config>())`. */
  withCodec<NewValue, NewInput = NewValue>(
    codec: Codec<NewValue, NewInput>,
  ): KvClient<NewValue, NewInput> {
    return new KvClient(this.#raw, this.#scope.with(checkCodec(codec)));
  }

  /** Reads keys in byte order, all at once; `range` reads many in parts. */
  async get(keys: KeySelector, options: GetOptions = {}): Promise<GetResult<Value>> {
    const request = rangeRequest(this.#scope, keys, checked(options, 'get', keys));
    const answer = await this.#raw.call(kvService.range, request, options);
    return getResult(this.#scope, answer, revisionOf(answer));
  }

  /** The pair of one key, or undefined. */
  async find(key: Bytes, options: GetOptions = {}): Promise<KeyValue<Value> | undefined> {
    const { kvs } = await this.get(bytesOf('key', key), options);
    return kvs[0];
  }

  /** How many keys there are. */
  async count(keys: KeySelector, options: GetOptions = {}): Promise<number> {
    const request = {
      ...rangeRequest(this.#scope, keys, checked(options, 'get', keys)),
      countOnly: true,
    };
    const answer = await this.#raw.call(kvService.range, request, options);
    return counterFromWire('count', answer.count);
  }

  /**
   * The pairs of a range one after the other, all as they were at one revision, read in parts of bounded size: `for await (const kv of
   * kv.range(prefix('a/')))`. Leaving the loop frees everything.
   */
  range(keys: KeySelector, options: RangeOptions = {}): Range<Value> {
    rangeOf(keys);
    return new Range(this.#raw, this.#scope, keys, checked(options, 'range', keys));
  }

  /** Sets the value and the lease of a key: without `lease`, `ttlSeconds` or `ignoreLease` the key has no lease afterwards. */
  async put(key: Bytes, value: Input, options: PutOptions = none): Promise<PutResult<Value>> {
    if (options !== none && (checked(options, 'put').ttlSeconds ?? options.ttl) !== undefined) {
      return this.#leases.withExpiry(options, (own) => this.put(key, value, own));
    }
    const request = putRequest(this.#scope, key, value, options);
    const answer = await this.#raw.call(kvService.put, request, options);
    const revision = revisionOf(answer);
    if (this.#leases.isInUse) await this.#leases.applied([request], revision, options);
    return putResult(this.#scope, answer, revision);
  }

  async delete(keys: KeySelector, options: DeleteOptions = {}): Promise<DeleteResult<Value>> {
    const request = deleteRequest(this.#scope, keys, checked(options, 'delete', keys));
    const answer = await this.#raw.call(kvService.deleteRange, request, options);
    const revision = revisionOf(answer);
    if (this.#leases.isInUse) await this.#leases.applied([request], revision, options);
    return deleteResult(this.#scope, answer, revision);
  }

  /** Puts a key that must not exist yet. */
  create(key: Bytes, value: Input, options: PutOptions = {}): Promise<SwapResult<Value>> {
    return this.replace(key, 0, value, options);
  }

  /** Puts a key that must be as it was put at `modRevision` (of a pair that was read). It keeps its lease unless the options name one. */
  async replace(
    key: Bytes,
    modRevision: number,
    value: Input,
    options: PutOptions = {},
  ): Promise<SwapResult<Value>> {
    return this.#leases.withExpiry(checked(options, 'put'), (own) =>
      compareAndPut(this, key, modRevision, value, own),
    );
  }

  /** Deletes a key that must be as it was put at `modRevision`. */
  async remove(
    key: Bytes,
    modRevision: number,
    options: DeleteOptions = {},
  ): Promise<SwapResult<Value>> {
    return compareAndRemove(this, key, modRevision, checked(options, 'delete', key));
  }

  /**
   * Changes a value with a function of the current value, which is undefined if the key does not exist. The function is called again after a
   * conflict. If it returns undefined, nothing is written. The key keeps its lease unless the options name one (`0n` for none). Rejects with
   * `conflict` after `attemptsMax` conflicts.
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
    return this.#leases.withExpiry(checked(options, 'update'), (own) =>
      updateValue(this, this.#raw, key, change, own),
    );
  }

  /**
   * Software transactional memory: reads and writes of `body` take effect together or not at all. `body` runs again when something that it
   * read has changed meanwhile, so it must do nothing else. Rejects with `conflict` after `attemptsMax` collisions.
   */
  async stm<Result>(
    body: (stm: Stm<Value, Input>) => Promise<Result>,
    options: StmOptions = {},
  ): Promise<StmResult<Result>> {
    checkFunction('body', body);
    return runStm(this, this.#scope, this.#raw, body, checked(options, 'stm'));
  }

  /** Compares and acts atomically, at one revision: the transaction as data. */
  async transact<
    const Then extends Operations<Input> = readonly [],
    const Else extends Operations<Input> = readonly [],
  >(
    transaction: Transaction<Input, Then, Else>,
    settings: CallSettings = {},
  ): Promise<TransactionResult<Then, Else, Value>> {
    const request = txnRequest(this.#scope, transaction);
    const answer = await this.#raw.call(kvService.txn, request, checked(settings, 'call'));
    const revision = revisionOf(answer);
    if (this.#leases.isInUse)
      await this.#leases.applied(writesOf(request, answer), revision, settings);
    const results = txnResults(this.#scope, transaction, answer, revision);
    // What the operations were, the types know; that the results follow them, `txnResults` has checked.
    const { succeeded } = answer;
    return { revision, succeeded, results } as unknown as TransactionResult<Then, Else, Value>;
  }

  /**
   * Changes of keys as they happen, each once and in order, across lost connections. Leave the loop (or `close` the watch, or abort the
   * signal) to end it at the server. Ends with `KvError` `compacted` when the history that it needs is gone, after a compaction or a restore, unless `onCompacted` says `relist`.
   */
  watch(
    keys: KeySelector,
    options: WatchOptions & { readonly onCompacted: 'relist' },
  ): Watch<WatchBatch<Value> | ListBatch<Value>>;
  watch(keys: KeySelector, options?: WatchOptions): Watch<WatchBatch<Value>>;
  watch(
    keys: KeySelector,
    options: WatchOptions = {},
  ): Watch<WatchBatch<Value> | ListBatch<Value>> {
    return Watch.events(this.#raw, this.#scope, keys, options);
  }

  /** First all pairs at one revision, then every change after it: nothing in between is lost. */
  listThenWatch(
    keys: KeySelector,
    options: ListThenWatchOptions = {},
  ): Watch<WatchBatch<Value> | ListBatch<Value>> {
    return Watch.listThenEvents(this.#raw, this.#scope, keys, options);
  }

  /** Discards the history below `revision`, in the whole store. With `physical`, it resolves only when the history is gone from the disk too. */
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
