/**
 * Reads the variables `OTEL_EXPORTER_OTLP_*` as etcd's exporter does. As in etcd, the flag alone gives the address, and TLS is used only if a
 * variable names a CA or a client certificate.
 */
import { readFileSync } from 'node:fs';
import { unescape } from 'node:querystring';
import { hostNameOf } from '@kv/base';
import type { CallOptions, Endpoint, TlsOptions } from '@kv/rpc/client';
import { systemText } from '../logging/sink.js';

export interface CollectorSettings {
  readonly endpoint: Endpoint;
  readonly tls: TlsOptions;
  readonly metadata: CallOptions['metadata'];
  /** The limit for one export, including the wait for a connection. */
  readonly timeoutMs: number;
}

const TIMEOUT_MS_DEFAULT = 10_000;
const TIMEOUT_MS_MAX = 3_600_000;
/** The port that gRPC assumes if the address has none. */
const PORT_DEFAULT = 443;

/** Throws if the address is invalid, or if a file cannot be read. Traces must not go out unencrypted because of a mistyped path. */
export function collectorSettings(address: string, env: NodeJS.ProcessEnv): CollectorSettings {
  const setting = (name: string): string | undefined =>
    [`OTEL_EXPORTER_OTLP_TRACES_${name}`, `OTEL_EXPORTER_OTLP_${name}`]
      .map((variable) => env[variable]?.trim() ?? '')
      .find((value) => value !== '');
  const [ca, cert, key] = ['CERTIFICATE', 'CLIENT_CERTIFICATE', 'CLIENT_KEY'].map(setting);
  const tls = {
    ...(ca !== undefined && { ca: read(ca) }),
    ...(cert !== undefined && key !== undefined && { cert: read(cert), key: read(key) }),
  };
  const timeoutMs = Math.ceil(Number(setting('TIMEOUT')));
  return {
    endpoint: { text: address, secure: Object.keys(tls).length > 0, ...targetOf(address) },
    tls,
    metadata: headersOf(setting('HEADERS') ?? ''),
    timeoutMs: timeoutMs > 0 ? Math.min(timeoutMs, TIMEOUT_MS_MAX) : TIMEOUT_MS_DEFAULT,
  };
}

/** The variable for each option of the SDK's `BatchSpanProcessor`. Unlike etcd's SDK, ours does not read them itself. */
const BATCH_VARIABLES = {
  scheduledDelayMillis: 'OTEL_BSP_SCHEDULE_DELAY',
  exportTimeoutMillis: 'OTEL_BSP_EXPORT_TIMEOUT',
  maxQueueSize: 'OTEL_BSP_MAX_QUEUE_SIZE',
  maxExportBatchSize: 'OTEL_BSP_MAX_EXPORT_BATCH_SIZE',
} as const;

/** Returns the options that are set to a positive integer. The others keep the SDK's defaults. */
export function batchSettings(env: NodeJS.ProcessEnv): Readonly<Record<string, number>> {
  return Object.fromEntries(
    Object.entries(BATCH_VARIABLES)
      .map(([option, variable]) => [option, Number(env[variable])] as const)
      .filter(([, value]) => Number.isInteger(value) && value > 0),
  );
}

/** Parses a gRPC target name. The name server in `dns://server/host` is not used. */
function targetOf(address: string): Pick<Endpoint, 'address' | 'authority'> {
  // As in grpc-go, `unix:4317` is a socket and not a port.
  const path =
    /^unix:(?:\/\/)?(.+)$/.exec(address)?.[1] ?? address.replace(/^unix-abstract:/, '\0');
  if (path !== address) return { address: { kind: 'unix', path }, authority: 'localhost' };
  const hostAndPort = address.replace(/^(?:dns|passthrough):(?:\/\/[^/]*\/|(?!\d+$))/, '');
  const url = URL.parse(`grpc://${hostAndPort}`);
  if (url === null) throw new Error(`--distributed-tracing-address ${address} is not host:port`);
  const port = Number(url.port || PORT_DEFAULT);
  return { address: { kind: 'tcp', host: hostNameOf(url.hostname), port }, authority: url.host };
}

function read(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (error) {
    const text = `cannot read a TLS file for the trace collector: ${systemText('open', path, error)}`;
    throw new Error(text, { cause: error });
  }
}

/** Parses `name=value,name=value`, whose values are percent-encoded. A pair that is no valid header is skipped. */
const headersOf = (text: string): CallOptions['metadata'] =>
  text.split(',').flatMap((pair) => {
    const [, name, value] = /^\s*([\w.-]+)\s*=([ -~]*)$/.exec(unescape(pair)) ?? [];
    return name === undefined || value === undefined
      ? []
      : [[name.toLowerCase(), value.trim()] as const];
  });
