/**
 * Declares and loads the parts of OpenTelemetry that we use. Its packages are large, so they are loaded only with
 * `--enable-distributed-tracing`. The npm package `kv`, the release archive and the container image include them. A
 * program that embeds this library must install them itself.
 */

export interface Span {
  setAttribute(name: string, value: string | number): unknown;
  setStatus(status: { readonly code: number; readonly message?: string }): unknown;
  end(): void;
}

/** An opaque OpenTelemetry context. It identifies the client's trace that a new span belongs to. */
export type TraceContext = object;

interface SpanContext {
  readonly traceId: string;
  readonly spanId: string;
  readonly traceFlags: number;
  readonly isRemote: boolean;
}

interface Api {
  readonly ROOT_CONTEXT: TraceContext;
  readonly trace: { setSpanContext(context: TraceContext, span: SpanContext): TraceContext };
}

interface Provider {
  getTracer(name: string): {
    startSpan(
      name: string,
      options: { readonly kind: number; readonly attributes: Readonly<Record<string, string>> },
      context: TraceContext,
    ): Span;
  };
  shutdown(): Promise<void>;
}

type Constructor<T> = new (...args: readonly unknown[]) => T;

interface Sdk {
  readonly TracerProvider: Constructor<Provider>;
  readonly BatchSpanProcessor: Constructor<object>;
  readonly ParentBasedSampler: Constructor<object>;
  readonly TraceIdRatioBasedSampler: Constructor<object>;
  readonly AlwaysOffSampler: Constructor<object>;
}

interface Resources {
  resourceFromAttributes(attributes: Readonly<Record<string, string>>): object;
}

export interface SpanSerializer {
  serializeRequest(spans: readonly object[]): Uint8Array | undefined;
}

interface Transformer {
  readonly ProtobufTraceSerializer: SpanSerializer;
}

export interface OpenTelemetry {
  readonly api: Api;
  readonly sdk: Sdk;
  readonly resources: Resources;
  readonly transformer: Transformer;
}

/** The OpenTelemetry packages, in versions that work together. */
const PACKAGES: Readonly<Record<keyof OpenTelemetry, readonly [name: string, version: string]>> = {
  api: ['@opentelemetry/api', '1.10'],
  sdk: ['@opentelemetry/sdk-trace', '3.2'],
  resources: ['@opentelemetry/resources', '3.2'],
  transformer: ['@opentelemetry/otlp-transformer', '0.303'],
};

export type LoadPackage = (name: string) => Promise<unknown>;

/**
 * Loads the OpenTelemetry packages. If they are missing, rejects with an error that gives the command to install them.
 */
export async function loadOpenTelemetry(load: LoadPackage): Promise<OpenTelemetry> {
  const [api, sdk, resources, transformer] = await Promise.all(
    [PACKAGES.api, PACKAGES.sdk, PACKAGES.resources, PACKAGES.transformer].map(([name]) =>
      load(name),
    ),
  ).catch((error: unknown) => {
    const command = Object.values(PACKAGES).map(([name, version]) => `${name}@${version}`);
    throw new Error(
      `--enable-distributed-tracing needs packages that are not installed: npm install ${command.join(' ')}`,
      { cause: error },
    );
  });
  return { api, sdk, resources, transformer } as OpenTelemetry;
}
