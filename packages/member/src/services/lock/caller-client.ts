/**
 * An in-process client of the member's own services that acts for one caller. Locks and elections are built from its
 * requests. It passes on the caller's metadata and peer, so each request is authorized as if the caller had made it.
 * etcd embeds a whole client for this (etcd v3.7.1 server/etcdserver/api/v3client).
 */
import { errorOf } from '@kv/base';
import type { MemoryBudget } from '@kv/load';
import {
  kvService,
  RangeRequest,
  WatchCreateRequest,
  watchService,
  type RangeResponse,
  type UnaryMethod,
  type WatchResponse,
} from '@kv/proto';
import { RpcCode, RpcError, consume, openStreamAccount } from '@kv/rpc';
import type { InProcessCalls, StreamCall, UnaryCall } from '@kv/rpc';
import { isAbandoned } from '../../pipeline/abandoned-call.js';
import { failedWith, rpcErrorOf } from '../../pipeline/status.js';

/**
 * The estimated memory of a waiting lock or election request: a fixed part for its promises and suspended functions,
 * and the number of copies that these keep of its name and value.
 */
const WAITING_BYTES = 4096;
const REQUEST_COPIES = 6;

type WatchStep = 'continue' | 'done';

export class CallerClient {
  readonly #calls: InProcessCalls;
  readonly #call: UnaryCall | StreamCall;
  readonly #cancellation = new AbortController();

  /** Takes over the call's cancel callback, so no other code may register one afterwards. */
  constructor(calls: InProcessCalls, call: UnaryCall | StreamCall) {
    this.#calls = calls;
    this.#call = call;
    call.onCancel(() => {
      this.#cancellation.abort();
    });
  }

  /** A signal that is aborted when the caller no longer waits for a response. */
  get cancelSignal(): AbortSignal {
    return this.#cancellation.signal;
  }

  /** Fails the request although the caller is still waiting, and aborts the work in progress. */
  abandon(error: RpcError): void {
    this.#call.fail(error);
    this.#cancellation.abort();
  }

  /**
   * Runs work that may wait for a long time, and reserves its memory in the budget until it ends. If the budget has no
   * room, the request fails before the work begins.
   */
  async counted<T>(budget: MemoryBudget, requestBytes: number, work: () => Promise<T>): Promise<T> {
    const bytes = WAITING_BYTES + REQUEST_COPIES * requestBytes;
    const account = openStreamAccount(budget, this.#call.peer.address, this, bytes);
    if (account === undefined) throw new RpcError(RpcCode.cancelled, 'context canceled');
    try {
      return await work();
    } finally {
      account.close();
    }
  }

  /**
   * Makes a unary request for the caller. Once sent, the request is not cancelled when the caller leaves, because its
   * result may be needed to undo it, for example to delete a key that it created. It is only orphaned, so it fails unless Raft already has it.
   */
  async call<Request, Response>(
    method: UnaryMethod<Request, Response>,
    request: Request,
  ): Promise<Response> {
    if (this.cancelSignal.aborted) throw new RpcError(RpcCode.cancelled, 'context canceled');
    const { metadata, peer } = this.#call;
    const bytes = method.request.encode(request);
    const isOrphaned = (): boolean => this.cancelSignal.aborted || isAbandoned(this.#call);
    const options = { metadata, peer, isOrphaned };
    return method.response.decode(await this.#calls.unary(method.path, bytes, options));
  }

  /**
   * Reads a range, and retries if the Raft leader changes during the read, so that a caller who has waited long does
   * not lose its position in the queue over that.
   */
  async range(request: Partial<RangeRequest>): Promise<RangeResponse> {
    for (;;) {
      try {
        return await this.call(kvService.range, { ...RangeRequest.create(), ...request });
      } catch (error) {
        if (error !== rpcErrorOf('leaderChanged')) throw error;
      }
    }
  }

  /**
   * Passes each response of a watch to `use`, until that returns `'done'`. It also ends if the server cancels the watch; the caller's next
   * read reveals the cause. Throws if the client leaves or the member stops. No response stays alive while it waits for the next.
   */
  async watch(
    request: Partial<WatchCreateRequest>,
    use: (response: WatchResponse) => WatchStep | Promise<WatchStep>,
  ): Promise<void> {
    const { path, request: requests, response: responses } = watchService.watch;
    const { metadata, peer } = this.#call;
    const stream = this.#calls.stream(path, { metadata, peer, signal: this.cancelSignal });
    const value = { ...WatchCreateRequest.create(), ...request };
    await stream.send(requests.encode({ requestUnion: { $case: 'createRequest', value } }));
    let isDone = false;
    const useMessage = async (message: Uint8Array): Promise<void> => {
      const response = responses.decode(message);
      isDone = response.canceled || (await use(response)) === 'done';
    };
    await consume(stream, useMessage, () => isDone);
  }
}

/** Completes a unary call with the response that the promise resolves to, or with the error that it rejects with. */
export function respondWith(call: UnaryCall, result: Promise<Uint8Array>): void {
  result.then(
    (response) => {
      call.reply(response);
    },
    (error: unknown) => {
      call.fail(withoutCode(failedWith(errorOf(error))));
    },
  );
}

const KEPT_CODES: ReadonlySet<RpcCode> = new Set([
  RpcCode.cancelled,
  RpcCode.deadlineExceeded,
  RpcCode.unknown,
]);

/**
 * Replaces most status codes by UNKNOWN, as etcd's Lock and Election services do: its embedded client drops the code of
 * the errors that it recognizes, and clients tell them apart by their text.
 */
function withoutCode(error: RpcError): RpcError {
  // etcd does not have these two, and a client turns to another member only after UNAVAILABLE.
  if (error === rpcErrorOf('returned') || error === rpcErrorOf('steppedAside')) return error;
  return KEPT_CODES.has(error.code)
    ? error
    : new RpcError(RpcCode.unknown, error.message, { cause: error });
}
