/** Wraps a unary handler, so that each call runs only when the scheduler allows it. */
import type { Scheduler, Work, WorkKind } from '@kv/load';
import { UnaryCallWrapper, type UnaryCall, type UnaryHandler } from '@kv/rpc';
import type { Caller, Identifiable } from '../caller.js';
import { rpcErrorOf } from '../status.js';
import { park, unpark, type ParkedBytes } from './parked-bytes.js';

/**
 * The estimated memory of a queued request, excluding its encoded bytes. The transport accounts for its own objects
 * separately.
 */
export const QUEUED_BYTES = 256;

const NO_REQUEST: Uint8Array = new Uint8Array(0);

/**
 * Receives an error that a handler throws when it runs from a scheduler queue, where no transport can catch the error.
 */
export type HandlerFailed = (call: Pick<UnaryCall, 'fail'>, error: unknown) => void;

export function scheduled(
  scheduler: Scheduler,
  kind: WorkKind,
  handler: UnaryHandler,
  failed: HandlerFailed,
): UnaryHandler {
  const later = (call: UnaryCall): void => {
    try {
      handler(call);
    } catch (error) {
      failed(call, error);
    }
  };
  return (call) => {
    const startedMs = scheduler.begin(kind, call.peer);
    if (startedMs === undefined) {
      scheduler.enqueueCall(call, kind, new QueuedCall(call, later));
      return;
    }
    handler(call);
    scheduler.finish(kind, startedMs);
  };
}

/**
 * A call that waits in a scheduler queue. It copies the request, because the transport's bytes are no longer valid by
 * the time the call runs.
 */
class QueuedCall extends UnaryCallWrapper implements Identifiable, Work {
  request: Uint8Array = NO_REQUEST;
  caller: Caller | undefined = undefined;
  readonly bytes: number;
  readonly #handler: UnaryHandler;
  #parked: ParkedBytes;

  constructor(inner: UnaryCall, handler: UnaryHandler) {
    super(inner);
    this.#handler = handler;
    this.#parked = park(inner.request);
    this.bytes = QUEUED_BYTES + inner.request.length;
  }

  run(): void {
    this.request = unpark(this.#parked);
    this.#parked = NO_REQUEST;
    if (!this.cancelled) this.#handler(this);
    this.request = NO_REQUEST;
  }

  refuse(): void {
    this.fail(rpcErrorOf('tooManyRequests'));
  }
}
