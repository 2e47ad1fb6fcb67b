/** `etcd grpc-proxy start`: assembles the proxy, from its listener to its client for the members. */
import { readFileSync } from 'node:fs';
import { setTimeout as wait } from 'node:timers/promises';
import { systemClock, systemRandom, type Logger } from '@kv/base';
import type { MemoryBudget } from '@kv/load';
import { RawClient, proxyAwareTransport } from '@kv/client/raw';
import type { FlagSet } from '@kv/cli';
import { clusterService, kvService, watchService } from '@kv/proto';
import { Http2Transport } from '@kv/rpc';
import {
  Listener,
  PrometheusMetrics,
  TlsError,
  grpcMetrics,
  openClientBudget,
} from '@kv/server/listening';
import type { HttpHandler, TlsSettings } from '@kv/server/listening';
import { listenAddress } from '../addresses.js';
import { discover } from '../discovery.js';
import { ProxyError, listenError } from '../errors.js';
import type { RunningProxy, StartProxy } from '../ports.js';
import { systemResolver } from '../resolver.js';
import { sharedWatches } from '../watch/watches.js';
import { cachedReads, linearized } from './kv.js';
import { refuseOpenRelay } from './lent-certificate.js';
import { ProxyRegistry, memberList } from './members.js';
import { namespaceTranslations } from './namespace.js';
import { readOptions, type GrpcProxyOptions } from './options.js';
import { proxyPages } from './pages.js';
import { RangeCache } from './range-cache.js';
import { proxyServices, WAITING_METHODS, type Answer } from './services.js';
import { listenerTls, upstreamTls } from './tls.js';
import { Upstream } from '../upstream.js';

/** The size limit of a request, which is grpc-go's default. */
const RECEIVE_MESSAGE_BYTES_MAX = 4 * 1024 * 1024;
const BUFFERED_BYTES_PER_CALL_MAX = 64 * 1024;
const CONNECTIONS_MAX = 1_000_000;
const DEFAULT_BUDGET_BYTES: number = 256 * 1024 * 1024;
/** How long calls may continue when the proxy shuts down. */
const GRACE_MS = 500;

/** The time limit of the registry's calls. It is short, because the last one delays the proxy's shutdown. */
const REGISTRY_MS_MAX = 2_000;

/** Flags that are accepted and do nothing. */
const WITHOUT = ['enable-pprof', 'experimental-enable-grpc-logging'];

export const startGrpcProxy: StartProxy = async (flags, ports) => {
  const options = readOptions(flags);
  const logger = ports.logger(flags.bool('debug') ? 'debug' : 'info');
  for (const name of WITHOUT) {
    if (flags.bool(name)) logger.log('warn', 'flag has no effect', { flag: `--${name}` });
  }
  const tls = await listenerTls(flags, logger);
  const metrics = new PrometheusMetrics({ withProcess: true });
  const limitBytes = ports.budgetBytes ?? DEFAULT_BUDGET_BYTES;
  const clients = openClientBudget({ limitBytes, clock: systemClock, logger, metrics });
  const opened: Opened[] = [];
  try {
    const setup = { options, flags, tls, logger, metrics, budget: clients.budget };
    const proxy = await serve(setup, opened);
    return {
      async close() {
        await proxy.close();
        clients.close();
      },
    };
  } catch (error) {
    // An open listener would keep the process alive, and accept clients that it never serves.
    for (const each of opened.reverse()) await each?.close().catch(() => undefined);
    clients.close();
    throw error;
  }
};

interface Setup {
  readonly options: GrpcProxyOptions;
  readonly flags: FlagSet;
  readonly tls: TlsSettings | undefined;
  readonly logger: Logger;
  readonly metrics: PrometheusMetrics;
  readonly budget: MemoryBudget;
}

type Opened = { close(): Promise<void> } | undefined;

/** Adds what it opens to `opened`, so that the caller can close it if a later step fails. */
async function serve(setup: Setup, opened: Opened[]): Promise<RunningProxy> {
  const { options, flags, tls, logger, metrics, budget } = setup;
  const listener = await openListener(options.listen, tls, logger, budget);
  opened.push(listener);
  logger.log('info', 'listening for gRPC proxy client requests', { address: options.listen });
  const towards = upstreamTls(flags, logger);
  const clientOptions = {
    endpoints: await endpointsOf(setup),
    transport: proxyAwareTransport,
    timeoutMs: Infinity,
    requestBytesMax: options.sendBytesMax,
    responseBytesMax: options.receiveBytesMax,
    ...(towards === undefined ? {} : { tls: towards }),
    ...(options.upstreamKeepAliveMs > 0 ? { keepAliveMs: options.upstreamKeepAliveMs } : {}),
    ...(options.syncIntervalMs > 0 ? { syncIntervalMs: options.syncIntervalMs } : {}),
    ...(options.upstreamKeepAliveTimeoutMs > 0
      ? { keepAliveTimeoutMs: options.upstreamKeepAliveTimeoutMs }
      : {}),
  };
  // The proxy invents no idempotency keys. It repeats a write only under the key of its caller.
  const client = await RawClient.open({ ...clientOptions, exactlyOnce: false });
  opened.push(client);
  await refuseOpenRelay(flags, client, logger, wait);
  const registry =
    options.resolverPrefix === ''
      ? undefined
      : await ProxyRegistry.open({ ...clientOptions, timeoutMs: REGISTRY_MS_MAX }, options, logger);
  opened.push(registry);
  const itself = await clientOfItself(options, tls);
  opened.push(itself);
  const transport = makeTransport(setup, client, registry);
  const handler = proxyPages({
    upstream: client,
    itself,
    tls: towards,
    metrics,
    logger,
    random: systemRandom,
  });
  listener.serve({ transport, handler });
  const metricsListener = await serveMetrics(options.metricsUrl, tls, handler, logger);
  logger.log('info', 'started gRPC proxy', { address: options.listen });
  return {
    async close() {
      await registry?.close();
      await Promise.all([
        transport.stop(GRACE_MS),
        listener.close(GRACE_MS),
        metricsListener?.close(),
      ]);
      await Promise.all([client.close(), itself?.close()]);
    },
  };
}

function makeTransport(
  { options, flags, logger, metrics, budget }: Setup,
  client: RawClient,
  registry: ProxyRegistry | undefined,
): Http2Transport {
  const cache = new RangeCache(() => systemClock.monotonicMs(), budget);
  const family = (name: string, help: string, read: () => number): void => {
    metrics.gaugeOf(`etcd_grpc_proxy_cache_${name}_total`, help, read);
  };
  family('keys', 'Total number of keys/ranges cached', () => cache.size);
  family('hits', 'Total number of cache hits', () => cache.hits);
  family('misses', 'Total number of cache misses', () => cache.misses);
  const translations = namespaceTranslations(options.namespace);
  const answers = new Map<string, Answer>(cachedReads(cache));
  if (flags.bool('experimental-serializable-ordering'))
    answers.set(kvService.range.path, linearized);
  const list = memberList(options, () => registry?.members ?? []);
  if (list !== undefined) answers.set(clusterService.memberList.path, list);
  const { path } = watchService.watch;
  const streams = new Map([
    [path, sharedWatches(client, translations.get(path) ?? {}, metrics, budget)],
  ]);
  const hasKeepalive = options.keepaliveIntervalMs > 0 && options.keepaliveTimeoutMs > 0;
  return new Http2Transport({
    services: proxyServices({
      upstream: new Upstream(client, budget),
      answers,
      streams,
      translations,
    }),
    limits: {
      receiveMessageBytesMax: RECEIVE_MESSAGE_BYTES_MAX,
      bufferedBytesPerCallMax: BUFFERED_BYTES_PER_CALL_MAX,
      concurrentStreamsMax: options.concurrentStreamsMax || 2 ** 32 - 1,
      keepaliveIntervalMs: hasKeepalive ? options.keepaliveIntervalMs : 0,
      keepaliveTimeoutMs: options.keepaliveTimeoutMs,
      keepaliveMinTimeMs: options.keepaliveMinTimeMs,
    },
    budget,
    waitingMethods: WAITING_METHODS,
    observe: grpcMetrics(metrics),
    onHandlerError(method, error) {
      logger.log('error', 'a handler failed', { method, error: String(error) });
    },
  });
}

async function endpointsOf({ options, flags, logger }: Setup): Promise<readonly string[]> {
  const discovery = {
    domain: flags.string('discovery-srv'),
    serviceName: flags.string('discovery-srv-name'),
    insecure: flags.bool('insecure-discovery'),
    trustedCaFile: flags.string('cacert'),
  };
  const found = await discover(discovery, systemResolver, logger);
  return found.length > 0 ? found.map(({ endpoint }) => endpoint) : options.endpoints;
}

/** Opens the client for `/proxy/health`, which checks the proxy through the same path that clients use. */
async function clientOfItself(
  { healthUrl }: GrpcProxyOptions,
  tls: TlsSettings | undefined,
): Promise<RawClient | undefined> {
  if (healthUrl === '') return undefined;
  // The certificate need not have the name by which the proxy calls itself. If clients need a certificate, the proxy
  // presents its own.
  const own = (file: string): Uint8Array => readFileSync(file);
  const secure =
    tls === undefined
      ? {}
      : { tls: { insecureSkipVerify: true, cert: own(tls.certFile), key: own(tls.keyFile) } };
  return RawClient.open({ endpoints: [healthUrl], ...secure });
}

async function openListener(
  address: string,
  tls: TlsSettings | undefined,
  logger: Logger,
  budget?: MemoryBudget,
): Promise<Listener> {
  const where = listenAddress(address);
  try {
    const secure = tls === undefined ? {} : { tls };
    const counted = budget === undefined ? {} : { budget };
    return await Listener.open({
      address: where,
      logger,
      connectionsMax: CONNECTIONS_MAX,
      ...secure,
      ...counted,
    });
  } catch (error) {
    if (error instanceof TlsError) throw new ProxyError('tls', error.message, { cause: error });
    throw listenError(address, error);
  }
}

async function serveMetrics(
  url: string,
  tls: TlsSettings | undefined,
  handler: HttpHandler,
  logger: Logger,
): Promise<Listener | undefined> {
  if (url === '') return undefined;
  const [, scheme, address = ''] = /^(https?):\/\/([^/]+)/.exec(url) ?? [];
  if (scheme === undefined) throw new ProxyError('invalid', `cannot parse ${JSON.stringify(url)}`);
  const listener = await openListener(address, scheme === 'https' ? tls : undefined, logger);
  logger.log('info', 'gRPC proxy listening for metrics', { address: url });
  listener.serve({ handler });
  return listener;
}
