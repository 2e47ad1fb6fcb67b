/** Implements the `Store` of `changes/` with etcd's own RPCs, and finds out what the server would refuse. It also runs in a browser. */
import type { CallSettings, KvError, RawClient } from '@kv/client/raw';
import { hasWireText } from '@kv/proto/errors';
import {
  Compare,
  Compare_CompareResult,
  Compare_CompareTarget,
  DeleteRangeRequest,
  kvService,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
  type KeyValue,
  type RangeResponse,
} from '@kv/proto/kv';
import { LeaseTimeToLiveRequest, leaseService } from '@kv/proto/lease';
import { keyAfter, requestBytes } from './changes/store.js';
import type { Bytes, Pair, Span, Step, Store, WriteResult } from './changes/store.js';

export interface RpcStoreOptions {
  readonly client: RawClient;
  /** They apply to each request. */
  readonly settings: CallSettings;
  readonly requestBytesMax: number;
  /** Set for a follower, whose linearizable reads need its source. Such a store must not plan writes. */
  readonly isSerializable?: boolean;
  /** The caller supplies the conversions, because the fast ones of Node do not exist in a browser. */
  readonly toBytes: (bytes: Bytes) => Uint8Array;
  readonly fromBytes: (bytes: Uint8Array) => Bytes;
}

/** As the end of a range this means no end, and as a key the first possible one. */
const OPEN_END = '\0';
/** No key has this mod_revision, so a transaction that compares with it writes nothing. A member's audit log knows that. */
const NEVER = 2n ** 63n - 1n;

/** The class `KvError` is not imported, because its entry point loads Node's modules. */
const isKvError = (error: unknown): error is KvError =>
  error instanceof Error && error.name === 'KvError';

export const hasCode = (error: unknown, code: KvError['code']): boolean =>
  isKvError(error) && error.code === code;

type Range = Pick<RangeRequest, 'key' | 'rangeEnd'>;

function deletionOf(keys: Range): RequestOp {
  const value = DeleteRangeRequest.create(keys);
  return RequestOp.create({ request: { $case: 'requestDeleteRange', value } });
}

const sizeOf = (request: TxnRequest): number => kvService.txn.request.encode(request).length;

/** The server's two limits, and gRPC's limit on the size of a message at either end. */
const isTooLarge = (error: KvError): boolean =>
  error.code === 'tooManyOps' ||
  error.code === 'requestTooLarge' ||
  hasWireText(error.message, 'messageTooLarge');

/** A gRPC proxy reports its own limit in this way. The client cannot tell that from a large response, but ours are small. */
const isUnsent = (error: KvError): boolean => hasWireText(error.message, 'messageTooLargeToSend');

export class RpcStore implements Store {
  readonly client: RawClient;
  readonly settings: CallSettings;
  readonly #options: RpcStoreOptions;
  readonly #isSerializable: boolean;
  /** No RPC reports `--max-txn-ops`, so this is lowered by each refusal. */
  #readsMax = Infinity;

  constructor(options: RpcStoreOptions) {
    this.client = options.client;
    this.settings = options.settings;
    this.#options = options;
    this.#isSerializable = options.isSerializable ?? false;
  }

  /** Returns the cluster's ID and its current revision. Give the key or span that is read next, so that a refusal names the permission for it. */
  async head(
    keys: Bytes | Span,
  ): Promise<{ readonly clusterId: bigint; readonly revision: bigint }> {
    const { start, end } = typeof keys === 'string' ? { start: keys, end: keyAfter(keys) } : keys;
    const range = this.#keys(start || OPEN_END, end === keyAfter(start) ? '' : (end ?? OPEN_END));
    const { header } = await this.#range({ ...range, countOnly: true });
    return { clusterId: header?.clusterId ?? 0n, revision: header?.revision ?? 0n };
  }

  /** Returns the first revision from `from` on that was not compacted. No RPC of etcd reports it, so this searches with reads of `key`. */
  async oldestRevision(key: Bytes, from: bigint): Promise<bigint> {
    const isCompacted = (revision: bigint): Promise<boolean> =>
      this.#range({ ...this.#keys(key || OPEN_END, ''), revision, countOnly: true }).then(
        () => false,
        (error: unknown) => {
          if (!hasCode(error, 'compacted')) throw error;
          return true;
        },
      );
    if (!(await isCompacted(from))) return from;
    let [compacted, readable] = [from, (await this.head(key)).revision];
    while (readable - compacted > 1n) {
      const middle = (compacted + readable) / 2n;
      if (await isCompacted(middle)) compacted = middle;
      else readable = middle;
    }
    return readable;
  }

  async get(key: Bytes, revision: bigint): Promise<Pair | undefined> {
    const { kvs } = await this.#range({ ...this.#keys(key, ''), revision });
    return kvs.map(this.#pairOf)[0];
  }

  async getEach(keys: readonly Bytes[], revision: bigint): ReturnType<Store['getEach']> {
    if (keys.length <= 1) return Promise.all(keys.map((key) => this.get(key, revision)));
    if (keys.length <= this.#readsMax) {
      try {
        return await this.#readTogether(keys, revision);
      } catch (error) {
        if (!(isKvError(error) && isTooLarge(error))) throw error;
        if (error.code === 'tooManyOps') this.#readsMax = Math.min(this.#readsMax, keys.length - 1);
      }
    }
    const half = Math.ceil(keys.length / 2);
    const parts = [keys.slice(0, half), keys.slice(half)];
    return (await Promise.all(parts.map((part) => this.getEach(part, revision)))).flat();
  }

  /** A transaction that only reads does not pass through the server's log. */
  async #readTogether(keys: readonly Bytes[], revision: bigint): ReturnType<Store['getEach']> {
    const serializable = this.#isSerializable;
    const success = keys.map((key) => {
      const value = RangeRequest.create({ ...this.#keys(key, ''), revision, serializable });
      return RequestOp.create({ request: { $case: 'requestRange', value } });
    });
    const request = TxnRequest.create({ success });
    const { responses } = await this.client.call(kvService.txn, request, this.settings);
    return responses.map(({ response }) =>
      response?.$case === 'responseRange' ? response.value.kvs.map(this.#pairOf)[0] : undefined,
    );
  }

  async page(
    span: Span,
    revision: bigint,
    limit: number,
    keysOnly: boolean,
  ): ReturnType<Store['page']> {
    try {
      const keys = this.#keys(span.start || OPEN_END, span.end ?? OPEN_END);
      const request = { ...keys, revision, limit: BigInt(limit), keysOnly };
      const { kvs, more } = await this.#range(request);
      return { pairs: kvs.map(this.#pairOf), more };
    } catch (error) {
      if (!(isKvError(error) && isTooLarge(error)) || limit === 1) throw error;
      return this.page(span, revision, Math.ceil(limit / 8), keysOnly);
    }
  }

  async hasLease(id: bigint): Promise<boolean> {
    const request = LeaseTimeToLiveRequest.create({ ID: id });
    const response = await this.client.call(leaseService.leaseTimeToLive, request, this.settings);
    return response.grantedTTL > 0n;
  }

  write(steps: readonly Step[]): Promise<WriteResult> {
    return this.#send(this.#requestOf(steps));
  }

  /**
   * Whether one request can carry all steps. No RPC reports the server's limits, so this sends a transaction with the same size and
   * number of operations, whose comparison fails. It passes through the server's log, so it has zeros in place of the values.
   */
  async fits(steps: readonly Step[]): Promise<boolean> {
    const [first] = steps;
    if (first === undefined) return true;
    const bytes = steps.reduce((sum, step) => sum + requestBytes(step), 0);
    if (bytes > this.#options.requestBytesMax) return false;
    const never = this.#guardOf(first.key, NEVER);
    // The zeros are in a comparison, because the size of a put counts against the quota even if it is not applied.
    const probeOf = (zeros: number): TxnRequest => {
      const padding = Compare.create({
        key: never.key,
        target: Compare_CompareTarget.VALUE,
        targetUnion: { $case: 'value', value: new Uint8Array(zeros) },
      });
      const others = steps.slice(2).map(({ key, guard }) => this.#guardOf(key, guard));
      const success = [deletionOf(this.#keys(first.key, ''))];
      return TxnRequest.create({ compare: [never, padding, ...others], success });
    };
    const missing = sizeOf(this.#requestOf(steps)) - sizeOf(probeOf(0));
    const result = await this.#send(probeOf(Math.max(0, missing)));
    if (result.type === 'unknown') throw result.error;
    return result.type !== 'tooLarge';
  }

  /**
   * Returns a key of the steps that the user may not write. The server checks the permissions of a branch that does not run, so one
   * request answers for a whole span of keys. A span that is refused is halved.
   */
  findForbidden(steps: readonly Step[]): Promise<Bytes | undefined> {
    return this.#findForbidden(steps.map(({ key }) => key).sort());
  }

  async #findForbidden(keys: readonly Bytes[]): Promise<Bytes | undefined> {
    const [first, last] = [keys[0], keys.at(-1)];
    if (first === undefined || last === undefined) return undefined;
    try {
      const success = [deletionOf(this.#keys(first, first === last ? '' : keyAfter(last)))];
      await this.#txn(TxnRequest.create({ compare: [this.#guardOf(first, NEVER)], success }));
      return undefined;
    } catch (error) {
      if (!hasCode(error, 'permissionDenied')) throw error;
      if (first === last) return first;
      const half = Math.floor(keys.length / 2);
      return (
        (await this.#findForbidden(keys.slice(0, half))) ?? this.#findForbidden(keys.slice(half))
      );
    }
  }

  #keys(key: Bytes, end: Bytes): Range {
    const { toBytes } = this.#options;
    return { key: toBytes(key), rangeEnd: toBytes(end) };
  }

  readonly #pairOf = ({ key, value, lease, modRevision, version }: KeyValue): Pair => {
    const { fromBytes } = this.#options;
    return { key: fromBytes(key), value: fromBytes(value), lease, modRevision, version };
  };

  #guardOf(key: Bytes, modRevision: bigint): Compare {
    return Compare.create({
      key: this.#options.toBytes(key),
      target: Compare_CompareTarget.MOD,
      result: Compare_CompareResult.EQUAL,
      targetUnion: { $case: 'modRevision', value: modRevision },
    });
  }

  readonly #writeOf = ({ key, after }: Step): RequestOp => {
    if (after === undefined) return deletionOf(this.#keys(key, ''));
    const { toBytes } = this.#options;
    const put = { key: toBytes(key), value: toBytes(after.value), lease: after.lease };
    return RequestOp.create({ request: { $case: 'requestPut', value: PutRequest.create(put) } });
  };

  #range(request: Partial<RangeRequest>): Promise<RangeResponse> {
    const serializable = this.#isSerializable;
    const message = RangeRequest.create({ ...request, serializable });
    return this.client.call(kvService.range, message, this.settings);
  }

  #requestOf(steps: readonly Step[]): TxnRequest {
    const compare = steps.map(({ key, guard }) => this.#guardOf(key, guard));
    return TxnRequest.create({ compare, success: steps.map(this.#writeOf) });
  }

  async #send(request: TxnRequest): Promise<WriteResult> {
    try {
      return { type: (await this.#txn(request)) ? 'written' : 'conflict' };
    } catch (error) {
      if (!isKvError(error)) throw error;
      // This comes first: the refusal of a retry with an idempotency key says nothing about the attempts before it.
      if (error.outcome === 'unknown' && !isUnsent(error)) return { type: 'unknown', error };
      if (isTooLarge(error)) return { type: 'tooLarge', error };
      if (error.code === 'leaseNotFound') return { type: 'leaseGone', error };
      throw error;
    }
  }

  async #txn(request: TxnRequest): Promise<boolean> {
    return (await this.client.call(kvService.txn, request, this.settings)).succeeded;
  }
}
