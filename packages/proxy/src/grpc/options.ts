/** Reads the flags of `etcd grpc-proxy start`, and checks them in etcd's order and with its messages. */
import { joinHostPort } from '@kv/base';
import type { FlagSet } from '@kv/cli';
import { endpointsIn } from '@kv/base/lists';
import { withLocalHost } from '@kv/wire';
import { listenAddress } from '../addresses.js';
import { ProxyError } from '../errors.js';

const NANOSECONDS_PER_MS = 1_000_000n;

/** Durations in milliseconds. */
export interface GrpcProxyOptions {
  readonly listen: string;
  /** An additional URL for health and metrics, or empty for none. */
  readonly metricsUrl: string;
  readonly endpoints: readonly string[];
  /** The interval between updates of the endpoints, or 0 for never. */
  readonly syncIntervalMs: number;
  /** 0 selects the client's default. */
  readonly upstreamKeepAliveMs: number;
  readonly upstreamKeepAliveTimeoutMs: number;
  readonly sendBytesMax: number;
  readonly receiveBytesMax: number;
  readonly keepaliveMinTimeMs: number;
  readonly keepaliveIntervalMs: number;
  readonly keepaliveTimeoutMs: number;
  readonly concurrentStreamsMax: number;
  /** The URL of this proxy in the member list. If it is empty, the cluster's own list is passed through. */
  readonly advertiseUrl: string;
  /** The address at which the proxy calls itself for `/proxy/health`, or empty if it does not. */
  readonly healthUrl: string;
  /** Empty: the proxy does not register itself. */
  readonly resolverPrefix: string;
  readonly resolverTtlSeconds: number;
  /** The prefix of every key, or empty for none. */
  readonly namespace: string;
}

/** The address at which a listener on all addresses is reached from its own machine. */
const LOOPBACK_OF: ReadonlyMap<string, string> = new Map([
  ['0.0.0.0', '127.0.0.1'],
  ['::', '::1'],
]);

const TLS_VERSIONS = { '': undefined, 'TLS1.2': 'TLSv1.2', 'TLS1.3': 'TLSv1.3' } as const;

/**
 * Returns Node's name for the TLS version in a flag, or undefined if the flag is empty. Throws a {@link ProxyError}.
 */
export function tlsVersion(
  flags: FlagSet,
  name: 'tls-min-version' | 'tls-max-version',
): 'TLSv1.2' | 'TLSv1.3' | undefined {
  const text = flags.string(name);
  if (text in TLS_VERSIONS) return TLS_VERSIONS[text as keyof typeof TLS_VERSIONS];
  return refuse(
    `${name} is invalid: unexpected TLS version ${JSON.stringify(text)} (must be one of: TLS1.2, TLS1.3)`,
  );
}

/** Throws a {@link ProxyError} for the first invalid flag. */
export function readOptions(flags: FlagSet): GrpcProxyOptions {
  check(flags);
  const ms = (name: string): number => Number(flags.duration(name) / NANOSECONDS_PER_MS);
  return {
    listen: flags.string('listen-addr'),
    metricsUrl: flags.string('metrics-addr'),
    endpoints: endpointsIn(flags.strings('endpoints')).map(withLocalHost),
    syncIntervalMs: ms('endpoints-auto-sync-interval'),
    upstreamKeepAliveMs: ms('dial-keepalive-time'),
    upstreamKeepAliveTimeoutMs: ms('dial-keepalive-timeout'),
    sendBytesMax: Number(flags.int('max-send-bytes')),
    receiveBytesMax: Number(flags.int('max-recv-bytes')),
    keepaliveMinTimeMs: ms('grpc-keepalive-min-time'),
    keepaliveIntervalMs: ms('grpc-keepalive-interval'),
    keepaliveTimeoutMs: ms('grpc-keepalive-timeout'),
    concurrentStreamsMax: flags.uint32('max-concurrent-streams'),
    advertiseUrl: flags.string('advertise-client-url'),
    healthUrl: healthUrlOf(flags),
    resolverPrefix: flags.string('resolver-prefix'),
    resolverTtlSeconds: Number(flags.int('resolver-ttl')),
    namespace: flags.string('namespace'),
  };
}

/** The default of `--advertise-client-url` is right only for the default of `--listen-addr`. At that address, another program may answer. */
function healthUrlOf(flags: FlagSet): string {
  if (flags.isSet('advertise-client-url')) return flags.string('advertise-client-url');
  const { host, port } = listenAddress(flags.string('listen-addr'));
  return joinHostPort(LOOPBACK_OF.get(host) ?? host, port);
}

function check(flags: FlagSet): void {
  const prefix = flags.string('resolver-prefix');
  const ttl = flags.int('resolver-ttl');
  if (prefix !== '' && ttl < 1n) refuse(`invalid resolver-ttl ${ttl}`);
  if (prefix === '' && ttl > 0n) refuse('invalid resolver-prefix ""');
  if (prefix !== '' && flags.string('advertise-client-url') === '') {
    refuse('invalid advertise-client-url ""');
  }
  if (flags.bool('auto-tls') && flags.uint('self-signed-cert-validity') === 0n) {
    refuse('selfSignedCertValidity is invalid,it should be greater than 0');
  }
  const min = tlsVersion(flags, 'tls-min-version');
  const max = tlsVersion(flags, 'tls-max-version');
  if (min === 'TLSv1.3' && max === 'TLSv1.2') {
    refuse('min version (TLS1.3) is greater than max version (TLS1.2)');
  }
  if (min === 'TLSv1.3' && flags.strings('listen-cipher-suites').length > 0) {
    refuse('cipher suites cannot be configured when only TLS1.3 is enabled');
  }
  if (flags.string('client-crl-file') !== '' && flags.string('trusted-ca-file') === '') {
    refuse(
      '--client-crl-file needs --trusted-ca-file: without a CA, clients are not asked for a certificate, and all are admitted. Remove --client-crl-file if this is intended',
    );
  }
  const hasTls = flags.string('cert-file') !== '' || flags.bool('auto-tls');
  if (flags.string('metrics-addr').startsWith('https://') && !hasTls) {
    refuse(
      '--metrics-addr begins with https://, but the proxy has no certificate: set --cert-file and --key-file, or write http://',
    );
  }
  if (flags.string('experimental-leasing-prefix') !== '') {
    refuse('--experimental-leasing-prefix is not supported: reads go to the members');
  }
}

function refuse(message: string): never {
  throw new ProxyError('invalid', message);
}
