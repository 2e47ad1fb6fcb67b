/** Implements the `Store` of `changes/` with etcd's own RPCs, and finds out what the server would refuse. It also runs in a browser. */
import type { CallSettings, KvError, RawClient } from '@kv/client/raw';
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
  /** The caller supplies the conversions, because the fast ones of Node do not exist in a browser. */
  readonly toBytes: (bytes: Bytes) => Uint8Array;
  readonly fromBytes: (bytes: Uint8Array) => Bytes;
}

/** As the end of a range this means no end, and as a key the first possible one. */
const OPEN_END = '\0';
/** No key has this mod_revision, so a transaction that compares with it writes nothing. */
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

/** The server's two limits, and gRPC's limit on the size of a message at either end. */
const isTooLarge = (error: KvError): boolean =>
  error.code === 'tooManyOps' ||
  error.code === 'requestTooLarge' ||
  error.message.includes('message larger than max');

/** A gRPC proxy reports its own limit in this way. The client cannot tell that from a large response, but ours are small. */
const isUnsent = (error: KvError): boolean =>
  error.message.includes('trying to send message larger than max');

export class RpcStore implements Store {
  readonly client: RawClient;
  readonly settings: CallSettings;
  readonly #options: RpcStoreOptions;

  constructor(options: RpcStoreOptions) {
    this.client = options.client;
    this.settings = options.settings;
    this.#options = options;
  }

  /** Returns the cluster's ID and its current revision. The caller needs permission to read `key`. */
  async head(key: Bytes): Promise<{ readonly clusterId: bigint; readonly revision: bigint }> {
    const { header } = await this.#range({ ...this.#keys(key || OPEN_END, ''), countOnly: true });
    return { clusterId: header?.clusterId ?? 0n, revision: header?.revision ?? 0n };
  }

  async get(key: Bytes, revision: bigint): Promise<Pair | undefined> {
    const { kvs } = await this.#range({ ...this.#keys(key, ''), revision });
    return kvs.map(this.#pairOf)[0];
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

  async write(steps: readonly Step[]): Promise<WriteResult> {
    try {
      const guards = steps.map(({ key, guard }) => this.#guardOf(key, guard));
      return { type: (await this.#txn(guards, steps.map(this.#writeOf))) ? 'written' : 'conflict' };
    } catch (error) {
      if (!isKvError(error)) throw error;
      // This comes first: the refusal of a retry with an idempotency key says nothing about the attempts before it.
      if (error.outcome === 'unknown' && !isUnsent(error)) return { type: 'unknown', error };
      if (isTooLarge(error)) return { type: 'tooLarge', error };
      if (error.code === 'leaseNotFound') return { type: 'leaseGone', error };
      throw error;
    }
  }

  /** Whether one request can carry all steps. No RPC reports the server's limits, so this sends the request with a guard that fails. */
  async fits(steps: readonly Step[]): Promise<boolean> {
    const bytes = steps.reduce((sum, step) => sum + requestBytes(step), 0);
    if (bytes > this.#options.requestBytesMax) return false;
    const result = await this.write(
      steps.map((step, at) => (at === 0 ? { ...step, guard: NEVER } : step)),
    );
    if (result.type === 'unknown') throw result.error;
    return result.type !== 'tooLarge';
  }

  /**
   * Returns a key of the steps, which are in key order, that the user may not write. The server checks the permissions of a branch that
   * does not run, so one request answers for a whole span of keys. A span that is refused is halved.
   */
  async findForbidden(steps: readonly Step[]): Promise<Bytes | undefined> {
    const [first, last] = [steps[0], steps.at(-1)];
    if (first === undefined || last === undefined) return undefined;
    try {
      const keys = this.#keys(first.key, first === last ? '' : keyAfter(last.key));
      await this.#txn([this.#guardOf(first.key, NEVER)], [deletionOf(keys)]);
      return undefined;
    } catch (error) {
      if (!hasCode(error, 'permissionDenied')) throw error;
      if (first === last) return first.key;
      const half = Math.floor(steps.length / 2);
      return (
        (await this.findForbidden(steps.slice(0, half))) ?? this.findForbidden(steps.slice(half))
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
    return this.client.call(kvService.range, RangeRequest.create(request), this.settings);
  }

  async #txn(compare: Compare[], success: RequestOp[]): Promise<boolean> {
    const request = TxnRequest.create({ compare, success });
    return (await this.client.call(kvService.txn, request, this.settings)).succeeded;
  }
}
