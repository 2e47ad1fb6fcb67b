/** `--namespace`: a client sees the keys below a prefix as if there were no others (etcd v3.7.1 client/v3/namespace). */
import { kvService, leaseService, watchService } from '@kv/proto';
import type {
  Codec,
  KeyValue,
  RequestOf,
  RequestOp,
  ResponseOf,
  ResponseOp,
  TxnRequest,
  TxnResponse,
} from '@kv/proto';
import { RpcCode, RpcError } from '@kv/rpc';
import type { PartRewriter } from '../relay.js';
import { below } from './key-span.js';
import { prefixStripper, responseShapes } from './prefix-stripper.js';

/** The translations of one method's messages. A message without one passes through unchanged. */
export interface Translation {
  readonly request?: (bytes: Uint8Array) => Uint8Array;
  readonly response?: (bytes: Uint8Array) => Uint8Array;
  /** Makes the rewriter for one large response. Without it, a response that needs translation is collected first. */
  readonly responseInParts?: () => PartRewriter;
}

type RangeResponse = ResponseOf<typeof kvService.range>;
type WatchRequest = RequestOf<typeof watchService.watch>;

/** Returns the translations by method path. As in etcd, the names of locks and elections are not translated. */
export function namespaceTranslations(namespace: string): ReadonlyMap<string, Translation> {
  if (namespace === '') return new Map();
  const inner = new Namespace(Buffer.from(namespace));
  const { range, rangeStream, put, deleteRange, txn } = kvService;
  const { leaseTimeToLive } = leaseService;
  const { watch } = watchService;
  return new Map<string, Translation>([
    [
      range.path,
      {
        request: over(range.request, (request) => below(inner.prefix, named(request))),
        response: over(range.response, (response) => inner.rangeResponse(response)),
        responseInParts: () => prefixStripper(responseShapes.range, inner.prefix.length),
      },
    ],
    [
      rangeStream.path,
      {
        request: over(rangeStream.request, (request) => below(inner.prefix, named(request))),
        response: over(rangeStream.response, (response) => ({
          ...response,
          rangeResponse: response.rangeResponse && inner.rangeResponse(response.rangeResponse),
        })),
      },
    ],
    [
      put.path,
      {
        request: over(put.request, (request) => inner.withKey(named(request))),
        response: over(put.response, (response) => inner.previous(response)),
        responseInParts: () => prefixStripper(responseShapes.put, inner.prefix.length),
      },
    ],
    [
      deleteRange.path,
      {
        request: over(deleteRange.request, (request) => below(inner.prefix, named(request))),
        response: over(deleteRange.response, (response) => inner.deleted(response)),
        responseInParts: () => prefixStripper(responseShapes.deleteRange, inner.prefix.length),
      },
    ],
    [
      txn.path,
      {
        request: over(txn.request, (request) => inner.txnRequest(request)),
        response: over(txn.response, (response) => inner.txnResponse(response)),
        responseInParts: () => prefixStripper(responseShapes.txn, inner.prefix.length),
      },
    ],
    [
      leaseTimeToLive.path,
      {
        response: over(leaseTimeToLive.response, (response) => ({
          ...response,
          keys: response.keys.filter((key) => inner.has(key)).map((key) => inner.outside(key)),
        })),
      },
    ],
    [
      watch.path,
      {
        request: over(watch.request, (request) => inner.watchRequest(request)),
        response: over(watch.response, (response) => ({
          ...response,
          events: response.events.map((event) => ({
            ...event,
            kv: inner.pair(event.kv),
            prevKv: inner.pair(event.prevKv),
          })),
        })),
      },
    ],
  ]);
}

const over =
  <Message>(codec: Codec<Message>, change: (message: Message) => Message) =>
  (bytes: Uint8Array): Uint8Array =>
    codec.encode(change(codec.decode(bytes)));

/** Refuses an empty key, which would otherwise become the prefix itself. */
function named<Request extends { readonly key: Uint8Array }>(request: Request): Request {
  if (request.key.length > 0) return request;
  throw new RpcError(RpcCode.invalidArgument, 'etcdserver: key is not provided');
}

class Namespace {
  readonly prefix: Uint8Array;

  constructor(prefix: Uint8Array) {
    this.prefix = prefix;
  }

  has(key: Uint8Array): boolean {
    return Buffer.compare(key.subarray(0, this.prefix.length), this.prefix) === 0;
  }

  outside(key: Uint8Array): Uint8Array {
    return key.subarray(this.prefix.length);
  }

  withKey<Message extends { readonly key: Uint8Array }>(message: Message): Message {
    return { ...message, key: Buffer.concat([this.prefix, message.key]) };
  }

  pair(pair: KeyValue | undefined): KeyValue | undefined {
    return pair && { ...pair, key: this.outside(pair.key) };
  }

  pairs(pairs: readonly KeyValue[]): KeyValue[] {
    return pairs.map((pair) => ({ ...pair, key: this.outside(pair.key) }));
  }

  rangeResponse(response: RangeResponse): RangeResponse {
    return { ...response, kvs: this.pairs(response.kvs) };
  }

  previous(response: ResponseOf<typeof kvService.put>): ResponseOf<typeof kvService.put> {
    return { ...response, prevKv: this.pair(response.prevKv) };
  }

  deleted(
    response: ResponseOf<typeof kvService.deleteRange>,
  ): ResponseOf<typeof kvService.deleteRange> {
    return { ...response, prevKvs: this.pairs(response.prevKvs) };
  }

  txnRequest({ compare, success, failure }: TxnRequest): TxnRequest {
    return {
      compare: compare.map((each) => below(this.prefix, each)),
      success: success.map((operation) => this.#operation(operation)),
      failure: failure.map((operation) => this.#operation(operation)),
    };
  }

  #operation({ request }: RequestOp): RequestOp {
    switch (request?.$case) {
      case 'requestRange':
        return { request: { ...request, value: below(this.prefix, request.value) } };
      case 'requestPut':
        return { request: { ...request, value: this.withKey(request.value) } };
      case 'requestDeleteRange':
        return { request: { ...request, value: below(this.prefix, request.value) } };
      case 'requestTxn':
        return { request: { ...request, value: this.txnRequest(request.value) } };
      case undefined:
        return { request };
    }
  }

  txnResponse(response: TxnResponse): TxnResponse {
    return { ...response, responses: response.responses.map((each) => this.#answer(each)) };
  }

  #answer({ response }: ResponseOp): ResponseOp {
    switch (response?.$case) {
      case 'responseRange':
        return { response: { ...response, value: this.rangeResponse(response.value) } };
      case 'responsePut':
        return { response: { ...response, value: this.previous(response.value) } };
      case 'responseDeleteRange':
        return { response: { ...response, value: this.deleted(response.value) } };
      case 'responseTxn':
        return { response: { ...response, value: this.txnResponse(response.value) } };
      case undefined:
        return { response };
    }
  }

  /** In a watch, an empty key means the lowest key, which in a namespace is the prefix itself. */
  watchRequest(request: WatchRequest): WatchRequest {
    const { requestUnion } = request;
    if (requestUnion?.$case !== 'createRequest') return request;
    return { requestUnion: { ...requestUnion, value: below(this.prefix, requestUnion.value) } };
  }
}
