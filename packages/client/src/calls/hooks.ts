/** Hooks through which a program observes its client, for metrics and traces. */
import type { Freshness } from './freshness.js';
import { inOwnContext, withOwnContext } from './own-context.js';

/**
 * A request that is about to be sent. A stream counts as one request from its opening to its end, and many watches
 * share one stream.
 */
export interface RequestInfo {
  /** The gRPC method, such as `/etcdserverpb.KV/Put`. */
  readonly methodPath: string;
  readonly kind: 'unary' | 'stream';
  /** The size of the encoded request, or 0 for a stream. */
  readonly requestBytes: number;
  /** Adds a header such as `traceparent` to the request. The name must be in lower case, and the value in ASCII. */
  readonly setHeader: (name: string, value: string) => void;
}

/** A request that has succeeded or finally failed, or a stream that has ended. */
export interface ResponseInfo {
  readonly methodPath: string;
  /** The endpoint of the last attempt, or undefined if that attempt got no connection. */
  readonly endpoint: string | undefined;
  /** The duration of the whole request, including its retries, in milliseconds. */
  readonly durationMs: number;
  /** The size of the encoded response, or 0 for a stream or a failure. */
  readonly responseBytes: number;
  /** The number of attempts, including those that got no connection. */
  readonly attempts: number;
  /** The error that the caller gets, or undefined after a success. */
  readonly error: unknown;
}

/** A request that has failed and is about to be retried. */
export interface RetryInfo {
  readonly methodPath: string;
  /** The number of the attempt that failed, counting from 0. */
  readonly attempt: number;
  readonly endpoint: string | undefined;
  readonly error: Error;
}

/** A change in the state of the connection to an endpoint. */
export interface ConnectionInfo {
  readonly endpoint: string;
  readonly state: 'connected' | 'disconnected' | 'failed';
  /** Why the connection was lost or has failed. It is undefined for `connected`. */
  readonly error: Error | undefined;
}

/** An attempt at a job that a worker is about to run. */
export interface JobInfo {
  /** The name of the queue. */
  readonly queue: string;
  readonly id: string;
  readonly attempt: number;
  /** What `onJobAdd` returned in the producer. */
  readonly traceContext: Readonly<Record<string, string>> | undefined;
}

/**
 * Callbacks for metrics and traces. The client calls them synchronously, so they must return quickly. It ignores errors
 * that they throw.
 */
export interface ClientHooks<State = unknown> {
  /**
   * Called when a request begins, synchronously within the caller's call. Its result is passed as `state` to `onRetry`
   * and `onResponse` for the same request.
   */
  onRequest?(request: RequestInfo): State;
  /** Called before a failed request is retried. */
  onRetry?(retry: RetryInfo, state: State | undefined): void;
  /** Called once when a request has succeeded or finally failed, or a stream has ended. */
  onResponse?(response: ResponseInfo, state: State | undefined): void;
  /** Called when a connection is established or lost, or an attempt to connect fails. */
  onConnection?(connection: ConnectionInfo): void;
  /** Called synchronously when a job is added. It returns the caller's trace context, such as `{ traceparent }`, which is stored with the job. */
  onJobAdd?(job: { readonly queue: string }): Readonly<Record<string, string>> | undefined;
  /** Called for each attempt that a worker runs. It calls `run`, which runs the handler, within the job's trace context. */
  onJobRun?(job: JobInfo, run: () => Promise<unknown>): void;
  /** Called when the client begins or ceases to follow the store. The first call has `isCurrent: true`, and later ones alternate. */
  onFreshness?(freshness: Freshness): void;
}

/** Calls the application's hooks, and keeps their errors from affecting the request. */
export class Hooks {
  readonly #hooks: ClientHooks;

  constructor(hooks: ClientHooks) {
    this.#hooks = hooks;
  }

  /** Whether the application has an `onResponse` hook. */
  get wantsResponses(): boolean {
    return this.#hooks.onResponse !== undefined;
  }

  /** Reports the start of a call. Headers that the hook sets are appended to `headers`. */
  begin(
    methodPath: string,
    kind: RequestInfo['kind'],
    requestBytes: number,
    headers: [name: string, value: string][],
  ): unknown {
    if (this.#hooks.onRequest === undefined) return undefined;
    const setHeader = (name: string, value: string): void => {
      headers.push([name, value]);
    };
    return guarded(() => this.#hooks.onRequest?.({ methodPath, kind, requestBytes, setHeader }));
  }

  retry(info: RetryInfo, state: unknown): void {
    guarded(() => this.#hooks.onRetry?.(info, state));
  }

  end(info: ResponseInfo, state: unknown): void {
    guarded(() => this.#hooks.onResponse?.(info, state));
  }

  /** A connection serves all callers, so the hook gets the context in which the client was opened, and not that of the call which connected. */
  readonly connection: (info: ConnectionInfo) => void = withOwnContext((info) => {
    guarded(() => this.#hooks.onConnection?.(info));
  });

  jobAdded(queue: string): Readonly<Record<string, string>> | undefined {
    const context = guarded(() => this.#hooks.onJobAdd?.({ queue }));
    return Object.keys(context ?? {}).length === 0 ? undefined : context;
  }

  /** Calls `run` exactly once, whatever the hook does. */
  runJob(info: JobInfo, run: () => Promise<unknown>): Promise<unknown> {
    let result: Promise<unknown> | undefined;
    const once = (): Promise<unknown> => (result ??= run());
    guarded(() => this.#hooks.onJobRun?.(info, once));
    return once();
  }

  freshness(freshness: Freshness): void {
    guarded(() => this.#hooks.onFreshness?.(freshness));
  }
}

function guarded<Result>(hook: () => Result): Result | undefined {
  try {
    const result = inOwnContext(hook);
    // Without a handler, the rejection of an asynchronous hook would end the process.
    if (result instanceof Promise) result.catch(() => undefined);
    return result;
  } catch {
    return undefined; // A failing hook must not change the outcome of the request.
  }
}
