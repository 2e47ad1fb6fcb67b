/**
 * Sends spans to a collector, as OTLP over gRPC. OpenTelemetry's own exporter cannot be given a name lookup or a proxy, so a collector whose
 * name gets no answer would block a thread of libuv's pool.
 */
import { proxyAwareTransport, type Channel } from '@kv/rpc/client';
import type { CollectorSettings } from './collector-settings.js';
import type { SpanSerializer } from './opentelemetry.js';

const EXPORT_METHOD = '/opentelemetry.proto.collector.trace.v1.TraceService/Export';
/** The values of OpenTelemetry's `ExportResultCode`. */
const SUCCESS = 0;
const FAILED = 1;

/** Implements OpenTelemetry's `SpanExporter`. */
export class CollectorExporter {
  readonly #settings: CollectorSettings;
  readonly #serializer: SpanSerializer;
  readonly #channel: Channel;

  constructor(settings: CollectorSettings, serializer: SpanSerializer) {
    this.#settings = settings;
    this.#serializer = serializer;
    this.#channel = proxyAwareTransport.channel(settings.endpoint, {
      tls: settings.tls,
      // Collectors close a connection that pings more often than every five minutes.
      keepAliveMs: 600_000,
      keepAliveTimeoutMs: 20_000,
      receiveBytesMax: 1024 * 1024,
      isBackground: true,
    });
  }

  export(
    spans: readonly object[],
    done: (result: { code: number; error?: unknown }) => void,
  ): void {
    this.#send(spans).then(
      () => {
        done({ code: SUCCESS });
      },
      (error: unknown) => {
        done({ code: FAILED, error });
      },
    );
  }

  shutdown(): Promise<void> {
    this.#channel.close();
    return Promise.resolve();
  }

  async #send(spans: readonly object[]): Promise<void> {
    const { metadata, timeoutMs } = this.#settings;
    const request = this.#serializer.serializeRequest(spans);
    if (request === undefined) throw new Error('the spans cannot be encoded');
    const signal = AbortSignal.timeout(timeoutMs);
    await this.#channel.whenReady(signal);
    await this.#channel.unary(EXPORT_METHOD, request, { metadata, signal, timeoutMs });
  }
}
