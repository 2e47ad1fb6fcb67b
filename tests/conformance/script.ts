/**
 * Defines conformance scripts. A script makes a sequence of calls to one server, and every response is recorded in a
 * transcript.
 */
import { services } from '@kv/proto';
import type {
  CompactionRequest,
  DeleteRangeRequest,
  MethodDescriptor,
  PutRequest,
  RangeRequest,
  RequestOf,
  ResponseOf,
  TxnRequest,
} from '@kv/proto';
import { Transcript } from './transcript.js';
import type { DuplexCall, Wire } from './wire.js';

export const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

/** The client with which a script makes its calls. Requests may be partial; omitted fields get their zero values. */
export class Session {
  readonly transcript = new Transcript();
  readonly #wire: Wire;

  constructor(wire: Wire) {
    this.#wire = wire;
  }

  put(request: Partial<PutRequest>): Promise<void> {
    return this.call('put', services.kv.put, request);
  }
  range(request: Partial<RangeRequest>): Promise<void> {
    return this.call('range', services.kv.range, request);
  }
  deleteRange(request: Partial<DeleteRangeRequest>): Promise<void> {
    return this.call('deleteRange', services.kv.deleteRange, request);
  }
  txn(request: Partial<TxnRequest>): Promise<void> {
    return this.call('txn', services.kv.txn, request);
  }
  compact(request: Partial<CompactionRequest>): Promise<void> {
    return this.call('compact', services.kv.compact, request);
  }

  /**
   * Makes a call and records its result. `view` selects the part of the response that is compared; by default, all of
   * it.
   */
  async call<M extends MethodDescriptor>(
    title: string,
    method: M,
    request: Partial<RequestOf<M>>,
    view?: (message: ResponseOf<M>) => unknown,
  ): Promise<void> {
    await this.begin(title, method, request, view)();
  }

  /** Repeats a call, without recording it, until its response shows that the server has finished some work in the background. */
  async until<M extends MethodDescriptor>(
    method: M,
    isDone: (message: ResponseOf<M>) => boolean,
  ): Promise<void> {
    for (;;) {
      const answer = await this.#wire.unary(method, complete(method, {}));
      if (!answer.ok || isDone(answer.message)) return;
    }
  }

  /**
   * Starts a call that blocks until later calls release it, such as a lock. Returns a function that waits for the
   * result and records it at that point.
   */
  begin<M extends MethodDescriptor>(
    title: string,
    method: M,
    request: Partial<RequestOf<M>>,
    view: (message: ResponseOf<M>) => unknown = (message) => message,
  ): () => Promise<void> {
    const answering = this.#wire.unary(method, complete(method, request));
    return async () => {
      const answer = await answering;
      this.transcript.add(title, answer.ok ? { ok: view(answer.message) } : answer);
    };
  }

  /**
   * Calls RangeStream and records the merged result, because each server may split the range into messages differently.
   */
  async rangeStream(request: Partial<RangeRequest>): Promise<void> {
    const method = services.kv.rangeStream;
    const { messages, code, text } = await this.#wire.serverStream(
      method,
      complete(method, request),
    );
    const parts = messages.map((message) => message.rangeResponse);
    const last = parts.at(-1);
    this.transcript.add('rangeStream', {
      kvs: parts.flatMap((part) => part?.kvs ?? []),
      header: last?.header,
      count: last?.count,
      more: last?.more,
      code,
      text,
    });
  }

  duplex<M extends MethodDescriptor>(method: M): DuplexCall<M> {
    return this.#wire.duplex(method);
  }
}

/** Completes a partial request with the zero values that decoding an empty message gives. */
export function complete<M extends MethodDescriptor>(
  method: M,
  request: Partial<RequestOf<M>>,
): RequestOf<M> {
  return Object.assign(method.request.decode(new Uint8Array(0)) as object, request) as RequestOf<M>;
}

export interface Script {
  readonly name: string;
  run(session: Session): Promise<void>;
}
