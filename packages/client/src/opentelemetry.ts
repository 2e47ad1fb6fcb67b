/**
 * Hooks that record spans and metrics through the OpenTelemetry API. The application passes that API in, so the client
 * does not depend on it.
 */
import { KvError } from './calls/errors.js';
import type { ClientHooks, JobInfo, RequestInfo, ResponseInfo } from './calls/hooks.js';

/** The headers in which the propagators of W3C, Jaeger and OpenTracing carry baggage. */
const BAGGAGE = /^(baggage$|uberctx-|ot-baggage-)/i;

/** The attributes of a span or a metric. */
export type Attributes = Record<string, string | number>;

/** The methods of an OpenTelemetry span that the hooks use. */
export interface OpenTelemetrySpan {
  setAttributes(attributes: Attributes): unknown;
  setStatus(status: { code: number; message?: string }): unknown;
  recordException(error: Error): void;
  addEvent(name: string, attributes?: Attributes): unknown;
  end(): void;
}

/** The parts of the OpenTelemetry API that the hooks use. The module `@opentelemetry/api` satisfies this type. */
export interface OpenTelemetryApi<Context, Span extends OpenTelemetrySpan> {
  readonly ROOT_CONTEXT?: Context;
  readonly context: { active(): Context; with?(context: Context, run: () => void): unknown };
  readonly trace: {
    getTracer(name: string): {
      startSpan(
        name: string,
        options: { kind: number; attributes: Attributes },
        context: Context,
      ): Span;
    };
    setSpan(context: Context, span: Span): Context;
  };
  readonly propagation: {
    inject(context: Context, carrier: Record<string, string>): void;
    extract?(context: Context, carrier: Record<string, string>): Context;
  };
  readonly metrics: {
    getMeter(name: string): {
      createHistogram(
        name: string,
        options: { unit: string; description: string },
      ): { record(value: number, attributes: Attributes): void };
      createUpDownCounter?(
        name: string,
        options: { unit: string; description: string },
      ): { add(value: number): void };
    };
  };
}

const LIBRARY_NAME = '@kv/client';
/** `SpanKind.CLIENT`, `SpanKind.CONSUMER` and `SpanStatusCode.ERROR` of the API. */
const SPAN_KIND_CLIENT = 2;
const SPAN_KIND_CONSUMER = 4;
const STATUS_ERROR = 2;

/**
 * Returns client hooks that record a span for each request, and its duration in the histogram `rpc.client.duration`.
 * Names follow the semantic conventions for gRPC. Streams get no span, because they can last as long as the program,
 * but their duration is recorded. `kv.client.current` is the number of clients that follow the store. A job carries the context of its
 * producer, and a worker runs each attempt in a span below it.
 *
 * @example
 * ```ts
 * import * as api from '@opentelemetry/api';
 *
 * const client = await Client.open({ endpoints: ['127.0.0.1:2379'], hooks: openTelemetryHooks(api) });
 * ```
 */
export function openTelemetryHooks<Context, Span extends OpenTelemetrySpan>(
  api: OpenTelemetryApi<Context, Span>,
): ClientHooks<Span | undefined> {
  const tracer = api.trace.getTracer(LIBRARY_NAME);
  const meter = api.metrics.getMeter(LIBRARY_NAME);
  const durations = meter.createHistogram('rpc.client.duration', {
    unit: 'ms',
    description: 'Time of calls, with retries.',
  });
  const current = meter.createUpDownCounter?.('kv.client.current', {
    unit: '{client}',
    description: 'Clients that reach a member that is up to date.',
  });
  // Without a first value, a client that never reaches the store would have no series to alert on.
  current?.add(0);
  return {
    onFreshness: ({ isCurrent }) => current?.add(isCurrent ? 1 : -1),
    onRequest: (request) =>
      request.kind === 'stream' ? undefined : startSpan(api, tracer, request),
    onRetry: ({ attempt, endpoint, error }, span) => {
      span?.addEvent('retry', { attempt, endpoint: endpoint ?? '', reason: error.message });
    },
    onResponse: (response, span) => {
      const attributes = responseAttributes(response);
      durations.record(response.durationMs, attributes);
      if (span === undefined) return;
      span.setAttributes({ ...attributes, 'rpc.attempts': response.attempts });
      if (response.error !== undefined) fail(span, response.error);
      span.end();
    },
    onJobAdd: () => {
      const carrier: Record<string, string> = {};
      api.propagation.inject(api.context.active(), carrier);
      // Baggage often holds personal data, which would stay in the store and its backups.
      return Object.fromEntries(Object.entries(carrier).filter(([name]) => !BAGGAGE.test(name)));
    },
    onJobRun: (job, run) => {
      runInSpan(api, tracer, job, run);
    },
  };
}

/** The names follow the semantic conventions for messaging. */
function runInSpan<Context, Span extends OpenTelemetrySpan>(
  api: OpenTelemetryApi<Context, Span>,
  tracer: ReturnType<OpenTelemetryApi<Context, Span>['trace']['getTracer']>,
  { queue, id, attempt, traceContext }: JobInfo,
  run: () => Promise<unknown>,
): void {
  // The active context is that of whatever has started the worker, or of the previous job.
  const root = api.ROOT_CONTEXT ?? api.context.active();
  const parent = api.propagation.extract?.(root, { ...traceContext }) ?? root;
  const attributes = {
    'messaging.system': 'etcd',
    'messaging.operation.type': 'process',
    'messaging.destination.name': queue,
    'messaging.message.id': id,
    'messaging.attempt': attempt,
  };
  const span = tracer.startSpan(
    `process ${queue}`,
    { kind: SPAN_KIND_CONSUMER, attributes },
    parent,
  );
  api.context.with?.(api.trace.setSpan(parent, span), () => void run());
  // `run` starts the handler only once, and returns the same promise again.
  void run()
    .catch((error: unknown) => {
      fail(span, error);
    })
    .finally(() => {
      span.end();
    });
}

function startSpan<Context, Span extends OpenTelemetrySpan>(
  api: OpenTelemetryApi<Context, Span>,
  tracer: ReturnType<OpenTelemetryApi<Context, Span>['trace']['getTracer']>,
  { methodPath, requestBytes, setHeader }: RequestInfo,
): Span {
  const parent = api.context.active();
  const attributes = { ...methodAttributes(methodPath), 'rpc.request.bytes': requestBytes };
  const span = tracer.startSpan(
    methodPath.slice(1),
    { kind: SPAN_KIND_CLIENT, attributes },
    parent,
  );
  const carrier: Record<string, string> = {};
  api.propagation.inject(api.trace.setSpan(parent, span), carrier);
  for (const [name, value] of Object.entries(carrier)) setHeader(name, value);
  return span;
}

function methodAttributes(methodPath: string): Attributes {
  const [, service = '', method = ''] = methodPath.split('/');
  return { 'rpc.system': 'grpc', 'rpc.service': service, 'rpc.method': method };
}

function responseAttributes({ methodPath, endpoint, error }: ResponseInfo): Attributes {
  return {
    ...methodAttributes(methodPath),
    'server.address': endpoint ?? '',
    'rpc.grpc.status_code': error === undefined ? 0 : codeOf(error),
    ...(error instanceof KvError ? { 'error.type': error.code } : {}),
  };
}

/** An error that is not a `KvError` is the reason of the caller's signal, which counts as CANCELLED. */
function codeOf(error: unknown): number {
  return error instanceof KvError ? (error.grpcCode ?? 2) : 1;
}

function fail(span: OpenTelemetrySpan, error: unknown): void {
  const cause = error instanceof Error ? error : new Error(String(error));
  span.setStatus({ code: STATUS_ERROR, message: cause.message });
  span.recordException(cause);
}
