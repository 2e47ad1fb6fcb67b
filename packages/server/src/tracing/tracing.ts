/**
 * Implements `--enable-distributed-tracing`: one span per gRPC call, named and sampled as in etcd, is sent to an
 * OpenTelemetry collector.
 */
import { setTimeout } from 'node:timers/promises';
import type { Service } from '@kv/rpc';
import { CollectorExporter } from './collector-exporter.js';
import { batchSettings, collectorSettings } from './collector-settings.js';
import { importPackage } from './import-package.js';
import { loadOpenTelemetry } from './opentelemetry.js';
import type { LoadPackage, OpenTelemetry, Span, TraceContext } from './opentelemetry.js';
import { tracedService } from './traced-service.js';

export interface TracingSettings {
  /** The `host:port` of a collector that accepts OTLP over gRPC. */
  readonly address: string;
  readonly serviceName: string;
  /** The value of the resource attribute `service.instance.id`. If empty, the attribute is omitted. */
  readonly instanceId: string;
  /**
   * How many of a million calls without a trace context are sampled. With 0, a call is traced only if its client traces
   * it.
   */
  readonly samplesPerMillion: number;
}

export interface Tracing {
  /** Wraps the services so that their calls are traced. */
  trace(services: readonly Service[]): readonly Service[];
  /** Sends the remaining spans to the collector, waiting at most `graceMs`. */
  close(graceMs: number): Promise<void>;
}

/** Starts the span of a call. `parent` is the call's `traceparent` header, if it has one. */
export type StartSpan = (service: string, method: string, parent: string | undefined) => Span;

const SPAN_KIND_SERVER = 1;

/** Starts tracing. Rejects if the OpenTelemetry packages are not installed, or if a TLS file cannot be read. */
export async function openTracing(
  settings: TracingSettings,
  load: LoadPackage = importPackage,
): Promise<Tracing> {
  const telemetry = await loadOpenTelemetry(load);
  const exporter = new CollectorExporter(
    collectorSettings(settings.address, process.env),
    telemetry.transformer.ProtobufTraceSerializer,
  );
  const provider = makeProvider(telemetry, settings, exporter);
  const tracer = provider.getTracer('etcd');
  const start: StartSpan = (service, method, parent) =>
    tracer.startSpan(
      `${service}/${method}`,
      {
        kind: SPAN_KIND_SERVER,
        // These attribute names follow OpenTelemetry's semantic conventions 1.40, which etcd 3.7 uses.
        attributes: { 'rpc.system.name': 'grpc', 'rpc.method': `${service}/${method}` },
      },
      contextOf(telemetry, parent),
    );
  return {
    trace: (services) => services.map((service) => tracedService(service, start)),
    async close(graceMs) {
      const late = setTimeout(graceMs, undefined, { ref: false });
      await Promise.race([provider.shutdown().catch(() => undefined), late]);
      await exporter.shutdown();
    },
  };
}

function makeProvider(
  { sdk, resources }: OpenTelemetry,
  { serviceName, instanceId, samplesPerMillion }: TracingSettings,
  exporter: CollectorExporter,
): InstanceType<OpenTelemetry['sdk']['TracerProvider']> {
  const root =
    samplesPerMillion === 0
      ? new sdk.AlwaysOffSampler()
      : new sdk.TraceIdRatioBasedSampler(samplesPerMillion / 1_000_000);
  return new sdk.TracerProvider({
    resource: resources.resourceFromAttributes({
      'service.name': serviceName,
      ...(instanceId === '' ? {} : { 'service.instance.id': instanceId }),
    }),
    sampler: new sdk.ParentBasedSampler({ root }),
    spanProcessors: [new sdk.BatchSpanProcessor({ exporter, ...batchSettings(process.env) })],
  });
}

/** The syntax of the `traceparent` header (W3C Trace Context §3.2): version, trace ID, parent span ID and flags. */
const TRACEPARENT = /^[\da-f]{2}-(?!0{32})([\da-f]{32})-(?!0{16})([\da-f]{16})-([\da-f]{2})(-|$)/;

function contextOf({ api }: OpenTelemetry, parent: string | undefined): TraceContext {
  const [, traceId, spanId, flags] = TRACEPARENT.exec(parent ?? '') ?? [];
  if (traceId === undefined || spanId === undefined || flags === undefined) return api.ROOT_CONTEXT;
  const span = { traceId, spanId, traceFlags: parseInt(flags, 16) & 1, isRemote: true };
  return api.trace.setSpanContext(api.ROOT_CONTEXT, span);
}
