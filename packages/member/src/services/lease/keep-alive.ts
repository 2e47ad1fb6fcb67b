/**
 * Serves one `LeaseKeepAlive` stream. Requests are handled strictly in order, and each gets one response. Backpressure
 * works in both directions: no request is handled while the client is not reading its responses, and the stream is
 * paused while {@link WAITING_MAX} requests are queued.
 */
import { int64FromCounter } from '@kv/base';
import { LeaseKeepAliveRequest, LeaseKeepAliveResponse } from '@kv/proto';
import type { LeaseId } from '@kv/lease';
import type { StreamCall } from '@kv/rpc';
import type { KeyAccess } from '../../pipeline/access/key-access.js';
import type { ResponseHeaders } from '../../context/header.js';
import { readRequest } from '../../pipeline/request-bytes.js';
import { rpcErrorOf, type CallProblem } from '../../pipeline/status.js';
import type { LeaseQuestions } from '../../tasks/leases/lease-questions.js';

/**
 * The number of queued renewals at which the stream is paused. It is small because this queue is not counted in the
 * memory budget, whereas the messages that the transport holds back are.
 */
const WAITING_MAX = 32;

export interface KeepAliveParts {
  readonly questions: LeaseQuestions;
  readonly headers: ResponseHeaders;
  readonly access: KeyAccess;
  readonly currentRevision: () => number;
}

export class KeepAliveCall {
  readonly #call: StreamCall;
  readonly #parts: KeepAliveParts;
  #waiting: LeaseId[] = [];
  #busy = false;
  #halfClosed = false;
  #ended = false;
  #paused = false;
  /** Whether the stream's send buffer is full: the last write returned false, and the stream has not drained since. */
  #isFull = false;
  #stopWaiting: () => void = () => undefined;

  constructor(call: StreamCall, parts: KeepAliveParts) {
    this.#call = call;
    this.#parts = parts;
  }

  start(): void {
    this.#call.onMessage((message) => {
      const request = readRequest(this.#call, () => LeaseKeepAliveRequest.decode(message));
      if (request === undefined) {
        this.#end();
        return;
      }
      this.#waiting.push(request.ID as LeaseId);
      if (this.#waiting.length >= WAITING_MAX && !this.#paused) {
        this.#paused = true;
        this.#call.pause();
      }
      this.#next();
    });
    this.#call.onHalfClose(() => {
      this.#halfClosed = true;
      this.#next();
    });
    this.#call.onDrain(() => {
      this.#isFull = false;
      this.#next();
    });
    this.#call.onCancel(() => {
      this.#end();
    });
  }

  #next(): void {
    if (this.#busy || this.#isFull || this.#ended) return;
    const id = this.#waiting.shift();
    if (id === undefined) {
      if (this.#halfClosed) {
        this.#end();
        this.#call.end();
      }
      return;
    }
    if (this.#paused && this.#waiting.length < WAITING_MAX / 2) {
      this.#paused = false;
      this.#call.resume();
    }
    const problem = this.#parts.access.renewal(this.#call, id);
    if (problem !== undefined) {
      this.#fail(problem);
      return;
    }
    this.#busy = true;
    // The response header reports the store's revision from before the renewal.
    const revision = this.#parts.currentRevision();
    this.#stopWaiting = this.#parts.questions.renew(id, (result) => {
      if (this.#ended) return;
      switch (result.type) {
        case 'known':
          this.#respond(id, revision, result.value.ttlSeconds);
          return;
        case 'notFound':
          this.#respond(id, revision, 0);
          return;
        case 'failed':
          this.#fail(result.problem);
          return;
      }
    });
  }

  #respond(id: LeaseId, revision: number, ttlSeconds: number): void {
    if (this.#ended) return;
    this.#isFull = !this.#call.write(
      LeaseKeepAliveResponse.encode({
        header: this.#parts.headers.message(revision),
        ID: id,
        TTL: int64FromCounter(ttlSeconds),
      }).finish(),
    );
    this.#busy = false;
    this.#next();
  }

  #fail(problem: CallProblem): void {
    if (this.#ended) return;
    this.#end();
    this.#call.fail(rpcErrorOf(problem));
  }

  #end(): void {
    this.#ended = true;
    this.#waiting = [];
    this.#stopWaiting();
  }
}
