/** `etcd gateway start` and `etcd grpc-proxy start` with their flags, as etcd has them. */
import type { CommandSpec, FlagSpec } from '@kv/cli';

const stringFlag = (name: string, usage: string, value = ''): FlagSpec => ({
  name,
  usage,
  type: 'string',
  default: value,
});
const boolFlag = (name: string, usage: string): FlagSpec => ({
  name,
  usage,
  type: 'bool',
  default: false,
});
const durationFlag = (name: string, usage: string, seconds: number): FlagSpec => ({
  name,
  usage,
  type: 'duration',
  default: BigInt(seconds) * 1_000_000_000n,
});

const listenAddress = stringFlag('listen-addr', 'listen address', '127.0.0.1:23790');
const serviceName = stringFlag(
  'discovery-srv-name',
  'service name to query when using DNS discovery',
);
const insecureDiscovery = boolFlag('insecure-discovery', 'accept insecure SRV records');
const ENDPOINTS: FlagSpec = {
  name: 'endpoints',
  usage: 'comma separated etcd cluster endpoints',
  type: 'strings',
  default: ['127.0.0.1:2379'],
};

const gatewayFlags: readonly FlagSpec[] = [
  listenAddress,
  stringFlag('discovery-srv', 'DNS domain used to bootstrap initial cluster'),
  serviceName,
  insecureDiscovery,
  stringFlag(
    'trusted-ca-file',
    'path to the client server TLS CA file for verifying the discovered endpoints when discovery-srv is provided.',
  ),
  ENDPOINTS,
  durationFlag('retry-delay', 'duration of delay before retrying failed endpoints', 60),
];

const upstreamFlags: readonly FlagSpec[] = [
  ENDPOINTS,
  durationFlag(
    'endpoints-auto-sync-interval',
    'etcd endpoints auto sync interval (disabled by default)',
    0,
  ),
  stringFlag('discovery-srv', 'domain name to query for SRV records describing cluster endpoints'),
  serviceName,
  insecureDiscovery,
  durationFlag(
    'dial-keepalive-time',
    'keepalive time for client(grpc-proxy) connections (default 0, disable).',
    0,
  ),
  durationFlag(
    'dial-keepalive-timeout',
    'keepalive timeout for client(grpc-proxy) connections (default 20s).',
    20,
  ),
  boolFlag('permit-without-stream', 'Accepted and ignored.'),
  {
    name: 'max-send-bytes',
    usage: 'message send limits in bytes (default value is 1.5 MiB)',
    type: 'int',
    default: 1_572_864n,
  },
  {
    name: 'max-recv-bytes',
    usage: 'message receive limits in bytes (default value is math.MaxInt32)',
    type: 'int',
    default: 2_147_483_647n,
  },
  stringFlag(
    'cert',
    'identify secure connections with etcd servers using this TLS certificate file',
  ),
  stringFlag('key', 'identify secure connections with etcd servers using this TLS key file'),
  stringFlag(
    'cacert',
    'verify certificates of TLS-enabled secure etcd servers using this CA bundle',
  ),
  boolFlag(
    'insecure-skip-tls-verify',
    'skip authentication of etcd server TLS certificates (CAUTION: this option should be enabled only for testing purposes)',
  ),
];

const listenerFlags: readonly FlagSpec[] = [
  listenAddress,
  stringFlag('metrics-addr', 'listen for endpoint /metrics requests on an additional interface'),
  boolFlag('enable-pprof', 'Accepted and ignored: the proxy serves no profiles.'),
  stringFlag('data-dir', 'Data directory for persistent data', 'default.proxy'),
  durationFlag(
    'grpc-keepalive-min-time',
    'Minimum interval duration that a client should wait before pinging proxy.',
    5,
  ),
  durationFlag(
    'grpc-keepalive-interval',
    'Frequency duration of server-to-client ping to check if a connection is alive (0 to disable).',
    7_200,
  ),
  durationFlag(
    'grpc-keepalive-timeout',
    'Additional duration of wait before closing a non-responsive connection (0 to disable).',
    20,
  ),
  {
    name: 'max-concurrent-streams',
    usage: 'Maximum concurrent streams that each client can open at a time.',
    type: 'uint32',
    default: 4_294_967_295n,
  },
  stringFlag(
    'cert-file',
    'identify secure connections to the proxy using this TLS certificate file',
  ),
  stringFlag('key-file', 'identify secure connections to the proxy using this TLS key file'),
  stringFlag(
    'trusted-ca-file',
    'verify certificates of TLS-enabled secure proxy using this CA bundle',
  ),
  {
    name: 'listen-cipher-suites',
    usage:
      'Comma-separated list of supported TLS cipher suites between client/proxy (empty will be auto-populated by Go).',
    type: 'strings',
    default: [],
  },
  boolFlag('auto-tls', 'proxy TLS using generated certificates'),
  stringFlag('client-crl-file', 'proxy client certificate revocation list file.'),
  {
    name: 'self-signed-cert-validity',
    usage: 'The validity period of the proxy certificates, unit is year',
    type: 'uint',
    default: 1n,
  },
  stringFlag(
    'tls-min-version',
    'Minimum TLS version supported by grpc proxy. Possible values: TLS1.2, TLS1.3.',
    'TLS1.2',
  ),
  stringFlag(
    'tls-max-version',
    'Maximum TLS version supported by grpc proxy. Possible values: TLS1.2, TLS1.3 (empty defers to Go).',
  ),
];

const serviceFlags: readonly FlagSpec[] = [
  stringFlag(
    'advertise-client-url',
    'advertise address to register (must be reachable by client). If it is not set, /proxy/health uses --listen-addr',
    '127.0.0.1:23790',
  ),
  stringFlag(
    'resolver-prefix',
    'prefix to use for registering proxy (must be shared with other grpc-proxy members)',
  ),
  {
    name: 'resolver-ttl',
    usage: 'specify TTL, in seconds, when registering proxy endpoints',
    type: 'int',
    default: 0n,
  },
  stringFlag('namespace', 'string to prefix to all keys for namespacing requests'),
  boolFlag(
    'experimental-serializable-ordering',
    'Ensure serializable reads have monotonically increasing store revisions across endpoints.',
  ),
  stringFlag(
    'experimental-leasing-prefix',
    'Not supported: the proxy refuses to start if this is set.',
  ),
  boolFlag(
    'experimental-enable-grpc-logging',
    'Accepted and ignored: the proxy does not log requests.',
  ),
  boolFlag('debug', 'Enable debug-level logging for grpc-proxy.'),
];

const notHere = (): Promise<never> => Promise.reject(new Error('the proxy starts by itself'));

/** The commands that can follow `etcd` on the command line. */
export const commandTree: CommandSpec = {
  use: 'etcd',
  short: 'etcd server',
  commands: [
    {
      use: 'gateway <subcommand>',
      short: 'gateway related command',
      commands: [{ use: 'start', short: 'start the gateway', flags: gatewayFlags, load: notHere }],
    },
    {
      use: 'grpc-proxy <subcommand>',
      short: 'grpc-proxy related command',
      commands: [
        {
          use: 'start',
          short: 'start the grpc proxy',
          flags: [...listenerFlags, ...upstreamFlags, ...serviceFlags],
          load: notHere,
        },
      ],
    },
  ],
};
