/**
 * Opens the daemon's listening sockets. This happens before the member's data are opened, so that a port in use is
 * reported at once.
 */
import { isIP } from 'node:net';
import { isSecure, joinHostPort, listenFailure, type EtcdUrl, type Logger } from '@kv/base';
import { systemCode } from '@kv/base/files';
import { system } from '@kv/base/system';
import type { DaemonConfig } from '../config/daemon-config.js';
import { ThreadedListener } from '../threads/threaded-listener.js';
import { autoCertificate } from '../tls/auto-tls.js';
import { ConnectingTls } from '../tls/connecting-tls.js';
import { TlsError } from '../tls/tls-error.js';
import type { AutoTls, TlsSettings } from '../tls/tls-settings.js';
import { Listener } from '../transport/listener.js';
import type { ListenerOptions } from '../transport/listener.js';
import { StartError } from './start-error.js';

/** How many of the reserved descriptors the peer listeners may use when clients have taken all others. The metrics listeners may use half of them. */
const RESERVED_CONNECTIONS = 60;

export interface Listeners {
  readonly peer: readonly Listener[];
  /** With `--io-threads`, TCP listeners run in worker threads. Unix sockets always stay on the main thread. */
  readonly client: readonly (Listener | ThreadedListener)[];
  readonly clientHttp: readonly Listener[];
  readonly metrics: readonly Listener[];
  /**
   * The TLS settings for connections to peers with https URLs. Present if this member listens for peers with TLS, or
   * has a peer certificate.
   */
  readonly toPeers: ConnectingTls | undefined;
  /** The TLS settings of the listeners, with the files of self-signed certificates. */
  readonly tls: Readonly<Record<'client' | 'peer', TlsSettings>>;
}

export const allOf = (listeners: Listeners): readonly (Listener | ThreadedListener)[] => [
  ...listeners.client,
  ...listeners.clientHttp,
  ...listeners.metrics,
  ...listeners.peer,
];

/** Formats an address as Go does in error messages: `127.0.0.1:2379`. */
const addressText = (url: EtcdUrl): string =>
  url.port === undefined ? url.socketPath : joinHostPort(url.host, url.port);

const PORT_HINTS: Readonly<Record<string, string>> = {
  EADDRINUSE:
    'another program, perhaps another etcd, listens on this port or uses it for a connection: find it with "ss -tanp", stop it, or choose another port',
  EACCES: 'ports below 1024 need root privileges: choose another port',
  EADDRNOTAVAIL: 'that is not an address of this machine',
};

const SOCKET_HINTS: Readonly<Record<string, string>> = {
  EADDRINUSE:
    'another program listens on this socket, or another kind of file has its name: look with "ss -xlp", or choose another path',
  // Node reports a missing directory with this code too.
  EACCES: "the socket's directory must exist, and be writable for this user",
  EINVAL: 'the path of a socket may have only about 100 bytes: choose a shorter one',
};

function listenHint({ host, port }: EtcdUrl, code = ''): string | undefined {
  if (port === undefined && !system.hasUnixSockets)
    return 'Node has no Unix sockets on this system: use an http or https URL';
  if (code === 'ENOTSUP' && !system.sharesPorts)
    return 'Node cannot share a port on this system: remove --socket-reuse-port';
  if (code === 'EADDRNOTAVAIL' && host.startsWith('127.'))
    return `the loopback interface lacks that address. On macOS, add it with "sudo ifconfig lo0 alias ${host}"`;
  return (port === undefined ? SOCKET_HINTS : PORT_HINTS)[code];
}

type Common = Omit<ListenerOptions, 'address' | 'tls'>;

/** Listens on one URL. `tls` is used only if the scheme is https or unixs. */
async function open<T>(
  url: EtcdUrl,
  common: Common,
  tls: TlsSettings,
  openListener: (options: ListenerOptions) => Promise<T>,
): Promise<T> {
  const address =
    url.port === undefined ? { path: url.socketPath } : { host: url.host, port: url.port };
  try {
    return await openListener({ ...common, address, ...(isSecure(url) ? { tls } : {}) });
  } catch (error) {
    if (error instanceof TlsError) throw tlsStartError(error);
    const network = url.port === undefined ? 'unix' : 'tcp';
    const hint = listenHint(url, systemCode(error));
    throw new StartError('discovery failed', listenFailure(network, addressText(url), error), {
      code: 'listen',
      cause: error,
      ...(hint === undefined ? {} : { hint }),
    });
  }
}

/**
 * etcd detects bad certificate files later, when it starts to serve. We use the same log message, `listener failed`.
 */
const tlsStartError = (error: TlsError): StartError =>
  new StartError('listener failed', error.message, { cause: error, hint: error.hint });

/** Generates the self-signed certificate if `auto` asks for one, and returns the settings with its files. */
async function withAutoCertificate(
  tls: TlsSettings,
  auto: AutoTls | undefined,
  logger: Logger,
): Promise<TlsSettings> {
  return auto === undefined ? tls : { ...tls, ...(await autoCertificate(auto, logger)) };
}

/** Logs the TLS settings of a listener in etcd's format. */
function logTls(message: string, tls: TlsSettings, logger: Logger): void {
  const files = `cert = ${tls.certFile}, key = ${tls.keyFile}, client-cert=, client-key=`;
  const clients = `trusted-ca = ${tls.trustedCaFile}, client-cert-auth = ${String(tls.clientCertAuth)}`;
  logger.log('info', message, {
    'tls-info': `${files}, ${clients}, crl-file = ${tls.crlFile}`,
    'cipher-suites': tls.cipherSuites,
  });
}

/** The TLS settings for the client listeners, the peer listeners, and outgoing connections to peers. */
interface DaemonTls {
  readonly client: TlsSettings;
  readonly peer: TlsSettings;
  readonly toPeers: ConnectingTls | undefined;
}

async function daemonTls(daemon: DaemonConfig, logger: Logger): Promise<DaemonTls> {
  const { listenClientUrls, listenClientHttpUrls, listenMetricsUrls, listenPeerUrls } = daemon;
  try {
    const peer = await withAutoCertificate(daemon.peerTls, daemon.peerAutoTls, logger);
    let toPeers: ConnectingTls | undefined;
    const listensSecurely = listenPeerUrls.some(isSecure);
    if (listensSecurely) logTls('starting with peer TLS', peer, logger);
    // Peers may have https URLs even if this member listens without TLS, because a proxy in front of it may terminate
    // TLS.
    if (listensSecurely || (peer.certFile !== '' && peer.keyFile !== '')) {
      const { certFile, keyFile } = daemon.peerClientFiles;
      const settings = certFile === '' ? peer : { ...peer, certFile, keyFile };
      const verify = daemon.peerAutoTls === undefined;
      toPeers = new ConnectingTls({ settings, verify, logger });
    }
    const client = await withAutoCertificate(daemon.clientTls, daemon.clientAutoTls, logger);
    if ([...listenClientUrls, ...listenClientHttpUrls, ...listenMetricsUrls].some(isSecure)) {
      logTls('starting with client TLS', client, logger);
    }
    return { client, peer, toPeers };
  } catch (error) {
    if (error instanceof TlsError) throw tlsStartError(error);
    throw error;
  }
}

/**
 * Returns whether another URL uses the same port with the other IP version. A listener on `::` must then be IPv6-only,
 * or the two would conflict.
 */
const sharesPort = (url: EtcdUrl, urls: readonly EtcdUrl[]): boolean =>
  urls.some(
    ({ host, port }) => port === url.port && isIP(host) !== 0 && isIP(host) !== isIP(url.host),
  );

/** Whether two URLs name the same socket. Port 0 asks for a free port, which is a different one each time. */
const isSameAddress = (a: EtcdUrl, b: EtcdUrl): boolean =>
  a.port !== 0 && addressText(a) === addressText(b);

/**
 * Keeps one URL for each address, preferring the one with TLS. As in etcd, clients may use one address both with and
 * without TLS.
 */
const onePerAddress = (urls: readonly EtcdUrl[]): readonly EtcdUrl[] =>
  urls.filter((url) => {
    const same = urls.filter((other) => other === url || isSameAddress(url, other));
    return url === (same.find(isSecure) ?? same[0]);
  });

/** Members connect to the socket `name:1` for the URL `unix://name:1/path`, as in etcd. */
const asPeersDialIt = (url: EtcdUrl): EtcdUrl =>
  url.port === undefined && url.host.includes(':') ? { ...url, socketPath: url.host } : url;

const texts = (urls: readonly EtcdUrl[]): readonly string[] => urls.map((url) => url.text);

/** Listens on all URLs of the configuration. If one fails, closes the others and throws a `StartError`. */
export async function openListeners(
  daemon: DaemonConfig,
  clientsMax: number,
  logger: Logger,
  budget?: ListenerOptions['budget'],
): Promise<Listeners> {
  const openCount = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  const common = { logger, connectionsMax: clientsMax, reusePort: daemon.socketReusePort };
  const tls = await daemonTls(daemon, logger);
  const { ioThreads = 0 } = daemon;
  const plainly = (options: ListenerOptions): Promise<Listener> => Listener.open(options);
  const threaded = (options: ListenerOptions): Promise<Listener | ThreadedListener> =>
    ioThreads === 0 || 'path' in options.address
      ? Listener.open(options)
      : ThreadedListener.open(options, ioThreads);
  const opened: (Listener | ThreadedListener)[] = [];
  const openAll = async <T extends Listener | ThreadedListener>(
    urls: readonly EtcdUrl[],
    endpoint: 'client' | 'peer',
    openListener: (options: ListenerOptions) => Promise<T>,
    reserved = 0,
  ): Promise<readonly T[]> => {
    const allConnections = { open: openCount, max: clientsMax + reserved };
    const listeners: T[] = [];
    // A peer address with both schemes stays an error, as in etcd: it would admit peers that have no certificate.
    for (const url of endpoint === 'client' ? onePerAddress(urls) : urls) {
      const ownFamilyOnly = sharesPort(url, urls);
      // Peer connections do not count against the memory budget of clients, so that an overload by clients cannot lock
      // out other members.
      const counted = endpoint === 'client' && budget !== undefined ? { budget } : {};
      const allowsPlaintext =
        endpoint === 'client' &&
        isSecure(url) &&
        urls.some((other) => !isSecure(other) && isSameAddress(url, other));
      if (allowsPlaintext) {
        logger.log('warn', 'serving client traffic with and without TLS on one address', {
          address: addressText(url),
          hint: 'clients without TLS need no certificate; remove the plain URL once all clients use TLS',
        });
      }
      const options = {
        ...common,
        ...counted,
        endpoint,
        ownFamilyOnly,
        allowsPlaintext,
        allConnections,
      };
      const listener = await open(url, options, tls[endpoint], openListener);
      opened.push(listener);
      listeners.push(listener);
    }
    return listeners;
  };
  try {
    logger.log('info', 'configuring peer listeners', {
      'listen-peer-urls': texts(daemon.listenPeerUrls),
    });
    const peer = await openAll(
      daemon.listenPeerUrls.map(asPeersDialIt),
      'peer',
      plainly,
      RESERVED_CONNECTIONS,
    );
    logger.log('info', 'configuring client listeners', {
      'listen-client-urls': texts(daemon.listenClientUrls),
    });
    const client = await openAll(daemon.listenClientUrls, 'client', threaded);
    const clientHttp = await openAll(daemon.listenClientHttpUrls, 'client', plainly);
    const metrics = await openAll(
      daemon.listenMetricsUrls,
      'client',
      plainly,
      RESERVED_CONNECTIONS / 2,
    );
    return { peer, client, clientHttp, metrics, toPeers: tls.toPeers, tls };
  } catch (error) {
    await Promise.all(opened.map((listener) => listener.close()));
    throw error;
  }
}
