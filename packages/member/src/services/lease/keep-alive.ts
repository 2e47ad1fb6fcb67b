/**
 * Serves one `LeaseKeepAlive` stream. Requests are handled strictly in order, and each gets one response. Backpressure
 * works in both directions: no request is handled while the client is not reading its responses, and the stream is
 * paused while {@link WAITING_MAX} requests are queued.
 *
 * The leader confirms its leadership with a quorum before a renewal. One confirmation covers all requests that were queued when it began,
 * so a client with many leases on one stream does not wait for a round trip for each.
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
import type { LeaseAnswer, Renewal } from '../../tasks/leases/primary-answers.js';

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
  /** How many of the queued requests had arrived when the last confirmation of leadership began. */
  #covered = 0;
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

  /** `isConfirmed` says that this member has just served the previous request as the confirmed leader. */
  #next(isConfirmed = false): void {
    if (this.#busy || this.#isFull || this.#ended) return;
    const id = this.#waiting.shift();
    if (id === undefined) {
      if (this.#halfClosed) {
        this.#end();
        this.#call.end();
      }
      return;
    }
    const isCovered = isConfirmed && this.#covered > 0;
    this.#covered = isCovered ? this.#covered - 1 : this.#waiting.length;
    this.#busy = true;
    if (this.#paused && this.#waiting.length < WAITING_MAX / 2) {
      this.#paused = false;
      this.#call.resume();
    }
    const problem = this.#parts.access.renewal(this.#call, id);
    if (problem !== undefined) this.#fail(problem);
    else this.#renew(id, isCovered);
  }

  #renew(id: LeaseId, isConfirmed: boolean): void {
    // The response header reports the store's revision from before the renewal.
    const revision = this.#parts.currentRevision();
    const attempt = { isOver: false };
    const done = (result: LeaseAnswer<Renewal>, isServedHere = false): void => {
      attempt.isOver = true;
      if (this.#ended) return;
      if (result.type === 'failed') {
        this.#fail(result.problem);
        return;
      }
      this.#respond(id, revision, result.type === 'known' ? result.value.ttlSeconds : 0);
      this.#busy = false;
      this.#next(isServedHere);
    };
    const cancel = this.#parts.questions.renew(id, done, isConfirmed);
    // If it was served at once, a later renewal may be waiting by now, and that is the one to cancel.
    if (!attempt.isOver) this.#stopWaiting = cancel;
  }

  #respond(id: LeaseId, revision: number, ttlSeconds: number): void {
    this.#isFull = !this.#call.write(
      LeaseKeepAliveResponse.encode({
        header: this.#parts.headers.message(revision),
        ID: id,
        TTL: int64FromCounter(ttlSeconds),
      }).finish(),
    );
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
