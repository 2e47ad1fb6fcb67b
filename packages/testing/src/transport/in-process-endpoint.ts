/**
 * The endpoint at which clients reach one member. It is open while the member runs, and fails the calls in progress
 * when it closes.
 */
import { RpcCode, RpcError, type Method, type Service } from '@kv/rpc';
import { StatusError } from '@kv/client/transport';
import type { ProcessClock } from '@kv/member/testing';

/** The allowance for gRPC's overhead on top of the request size limit, as in the daemon. */
const GRPC_OVERHEAD_BYTES = 512 * 1024;

/** A running member, as its clients see it. */
export interface Inside {
  readonly process: ProcessClock;
  readonly services: readonly Service[];
  /** Longer requests are refused before a service sees them. */
  readonly maxRequestBytes: number;
}

/** Called when the member that serves a call has stopped. */
export type CutListener = (error: StatusError) => void;

export class InProcessEndpoint {
  /** `host:port`, as clients write it. */
  readonly endpoint: string;
  readonly name: string;
  #inside: Inside | undefined;
  #why = 'it was not started yet';
  readonly #calls = new Set<CutListener>();
  readonly #watchers = new Set<() => void>();

  constructor(name: string, endpoint: string) {
    this.name = name;
    this.endpoint = endpoint;
  }

  get inside(): Inside | undefined {
    return this.#inside;
  }

  /** The reason why connections are refused. */
  get closedBecause(): string {
    return `connection refused by ${this.endpoint}: ${this.#why}`;
  }

  /** The number of calls in progress. */
  get callCount(): number {
    return this.#calls.size;
  }

  open(inside: Inside): void {
    this.#inside = inside;
    for (const watcher of [...this.#watchers]) watcher();
  }

  /** Fails every call in progress with `error`. */
  close(why: string, error: StatusError): void {
    this.#inside = undefined;
    this.#why = why;
    const calls = [...this.#calls];
    this.#calls.clear();
    for (const cut of calls) cut(error);
  }

  /** Registers a call, and returns a function that unregisters it. */
  enter(call: CutListener): () => void {
    this.#calls.add(call);
    return () => {
      this.#calls.delete(call);
    };
  }

  /** Calls `opened` each time that the member opens. Returns a function that unregisters it. */
  watch(opened: () => void): () => void {
    this.#watchers.add(opened);
    return () => {
      this.#watchers.delete(opened);
    };
  }
}

/** The error of calls whose member died. */
export function connectionLost(name: string): StatusError {
  return new StatusError(
    RpcCode.unavailable,
    `the connection to ${name} broke: the member is gone`,
  );
}

/**
 * Returns the method for a path such as `/etcdserverpb.KV/Put`, or the error with which a server refuses an unknown
 * one.
 */
export function findMethod(services: readonly Service[], path: string): Method | RpcError {
  const [, serviceName = '', name = ''] = path.split('/');
  const service = services.find((candidate) => candidate.name === serviceName);
  if (service === undefined) {
    return new RpcError(RpcCode.unimplemented, `unknown service ${serviceName}`);
  }
  const method = service.methods[name];
  if (method !== undefined) return method;
  const text = `unknown method ${name} for service ${serviceName}`;
  return new RpcError(RpcCode.unimplemented, text);
}

/** Returns the error with which a server refuses a request of this size, or undefined if it accepts it. */
export function refusalOfSize(inside: Inside, bytes: number): RpcError | undefined {
  const bytesMax = inside.maxRequestBytes + GRPC_OVERHEAD_BYTES;
  if (bytes <= bytesMax) return undefined;
  const text = `grpc: received message larger than max (${bytes} vs. ${bytesMax})`;
  return new RpcError(RpcCode.resourceExhausted, text);
}

/** Runs a handler as a transport does, and turns an exception into an INTERNAL status. */
export function runHandler(handle: () => void, fail: (error: RpcError) => void): void {
  try {
    handle();
  } catch (cause) {
    const text = cause instanceof Error ? cause.message : String(cause);
    fail(new RpcError(RpcCode.internal, text, { cause }));
  }
}
