/** Implements the `Store` of `changes/` with etcd's own RPCs, and finds out what the server would refuse. */
import { fromBytes, toBytes } from '@kv/cli';
import { KvError, type CallSettings, type RawClient } from '@kv/client/raw';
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
import { keyAfter, requestBytes } from '../../changes/store.js';
import type { Bytes, Pair, Span, Step, Store, WriteResult } from '../../changes/store.js';
import type { Session } from '../../connect/session.js';
import type { CommandContext } from '../../context.js';
import { OPEN_END, range, type Range } from '../shared/range.js';

/** No key has this mod_revision, so a transaction that compares with it writes nothing. */
const NEVER = 2n ** 63n - 1n;

export const hasCode = (error: unknown, code: KvError['code']): boolean =>
  error instanceof KvError && error.code === code;

const rangeOf = ({ start, end }: Span): Range => range(start || OPEN_END, end ?? OPEN_END);

function pairOf({ key, value, lease, modRevision, version }: KeyValue): Pair {
  return { key: fromBytes(key), value: fromBytes(value), lease, modRevision, version };
}

function guardOf(key: Bytes, modRevision: bigint): Compare {
  return Compare.create({
    key: toBytes(key),
    target: Compare_CompareTarget.MOD,
    result: Compare_CompareResult.EQUAL,
    targetUnion: { $case: 'modRevision', value: modRevision },
  });
}

function deletionOf(keys: Range): RequestOp {
  const value = DeleteRangeRequest.create(keys);
  return RequestOp.create({ request: { $case: 'requestDeleteRange', value } });
}

function writeOf({ key, after }: Step): RequestOp {
  if (after === undefined) return deletionOf(range(key, ''));
  const put = { key: toBytes(key), value: toBytes(after.value), lease: after.lease };
  return RequestOp.create({ request: { $case: 'requestPut', value: PutRequest.create(put) } });
}

/** The server's two limits, and gRPC's limit on the size of a message at either end. */
const isTooLarge = (error: KvError): boolean =>
  error.code === 'tooManyOps' ||
  error.code === 'requestTooLarge' ||
  error.message.includes('message larger than max');

/** Like `context.open`, without a warning for each refused request. Refusals are how limits and permissions are found out here. */
export async function openQuietly(context: CommandContext): Promise<Session> {
  const configuration = await context.configure({ logsFailedAttempts: false });
  return { ...configuration, client: await configuration.connect(configuration.config.endpoints) };
}

export class Cluster implements Store {
  readonly client: RawClient;
  /** `--command-timeout` limits each request, not the whole command. */
  readonly settings: CallSettings;
  readonly #requestBytesMax: number;

  constructor({ client, config }: Session) {
    this.client = client;
    this.settings = { timeoutMs: config.commandTimeoutMs };
    this.#requestBytesMax = config.requestBytesMax;
  }

  /** Returns the cluster's ID and its current revision. The caller needs permission to read `key`. */
  async head(key: Bytes): Promise<{ readonly clusterId: bigint; readonly revision: bigint }> {
    const { header } = await this.#range({ ...range(key || OPEN_END, ''), countOnly: true });
    return { clusterId: header?.clusterId ?? 0n, revision: header?.revision ?? 0n };
  }

  async get(key: Bytes, revision: bigint): Promise<Pair | undefined> {
    const { kvs } = await this.#range({ key: toBytes(key), revision });
    return kvs.map(pairOf)[0];
  }

  async page(
    span: Span,
    revision: bigint,
    limit: number,
    keysOnly: boolean,
  ): ReturnType<Store['page']> {
    try {
      const request = { ...rangeOf(span), revision, limit: BigInt(limit), keysOnly };
      const { kvs, more } = await this.#range(request);
      return { pairs: kvs.map(pairOf), more };
    } catch (error) {
      if (!(error instanceof KvError && isTooLarge(error)) || limit === 1) throw error;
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
      const guards = steps.map(({ key, guard }) => guardOf(key, guard));
      return { type: (await this.#txn(guards, steps.map(writeOf))) ? 'written' : 'conflict' };
    } catch (error) {
      if (!(error instanceof KvError)) throw error;
      if (isTooLarge(error)) return { type: 'tooLarge', error };
      if (error.code === 'leaseNotFound') return { type: 'leaseGone', error };
      if (error.outcome === 'unknown') return { type: 'unknown', error };
      throw error;
    }
  }

  /** Whether one request can carry all steps. No RPC reports the server's limits, so this sends the request with a guard that fails. */
  async fits(steps: readonly Step[]): Promise<boolean> {
    const bytes = steps.reduce((sum, step) => sum + requestBytes(step), 0);
    if (bytes > this.#requestBytesMax) return false;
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
      const keys = range(first.key, first === last ? '' : keyAfter(last.key));
      await this.#txn([guardOf(first.key, NEVER)], [deletionOf(keys)]);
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

  #range(request: Partial<RangeRequest>): Promise<RangeResponse> {
    return this.client.call(kvService.range, RangeRequest.create(request), this.settings);
  }

  async #txn(compare: Compare[], success: RequestOp[]): Promise<boolean> {
    const request = TxnRequest.create({ compare, success });
    return (await this.client.call(kvService.txn, request, this.settings)).succeeded;
  }
}
