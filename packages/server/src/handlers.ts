/**
 * Assembles the HTTP handlers of a member's client and metrics listeners. The table of routes is in `http/routes.ts`.
 */
import { hostname } from 'node:os';
import { hostNameOf, type Logger } from '@kv/base';
import type { MemoryBudget } from '@kv/load';
import type { Member } from '@kv/member';
import { InProcessCalls } from '@kv/rpc';
import { invariant } from '@kv/wire';
import type { DaemonConfig } from './config/daemon-config.js';
import { isLoopback } from './config/loopback.js';
import { gatewayHandler, jsonBytesMax } from './gateway/gateway.js';
import { BIDI_PATHS } from './gateway/routes.js';
import { webSocketListener } from './gateway/websocket.js';
import type { UpgradeListener, WebSocketParts } from './gateway/websocket.js';
import type { BackupReporter } from './http/backup-route.js';
import { Access } from './http/access.js';
import { consoleHandler, consoleIsOff } from './http/console.js';
import { debugVars } from './http/debug-vars.js';
import type { HttpHandler } from './http/exchange.js';
import { Health } from './http/health.js';
import { profilesHandler } from './http/profiles.js';
import type { PrometheusMetrics } from './http/prometheus.js';
import { clientHandler, metricsHandler, type ObservationParts } from './http/routes.js';
import { keysHandler } from './keys/handler.js';

export interface MemberHandlersOptions {
  readonly member: Member;
  /**
   * Calls the member's services in the process. The value must be an `InProcessCalls`; the type lists only the methods
   * that this class has had in every release.
   */
  readonly calls: Omit<InProcessCalls, 'unaryInParts'>;
  readonly metrics: PrometheusMetrics;
  readonly daemon: Pick<
    DaemonConfig,
    'clientTls' | 'corsOrigins' | 'enableGrpcGateway' | 'enablePprof' | 'hostWhitelist'
  > &
    Partial<
      Pick<
        DaemonConfig,
        'listenClientUrls' | 'listenClientHttpUrls' | 'enableConsole' | 'gatewayCertAuth'
      >
    >;
  /**
   * The URLs that the member advertises to clients. Browsers may use their host names in the `Host` header.
   */
  readonly advertisedUrls?: readonly string[];
  readonly logger: Logger;
  /** Reports the status of the continuous backup. Absent if no backup is configured. */
  readonly backup?: BackupReporter;
  /** The budget to which the memory held on behalf of clients is charged. */
  readonly budget?: MemoryBudget;
  /** Returns the folder with the built files of the web console. Absent if the program has none. */
  readonly findConsole?: () => string;
  /** Returns the files of the web console by their relative paths. It takes precedence over `findConsole`. */
  readonly readConsole?: () => ReadonlyMap<string, Uint8Array>;
  /** Returns whether the listeners admit clients without a certificate only because they run as the member's user. */
  readonly isRestricted?: () => boolean;
}

export interface MemberHandlers {
  /** Serves all client requests that are not gRPC. */
  readonly client: HttpHandler;
  /** Serves WebSocket upgrade requests. Absent if the JSON gateway is disabled. */
  readonly upgrade?: UpgradeListener;
  /**
   * The handlers and the size limit from which `upgrade` is built, for I/O threads that accept WebSockets themselves.
   */
  readonly webSocket?: WebSocketParts;
  /** Serves the listeners of `--listen-metrics-urls`. */
  readonly metrics: HttpHandler;
}

type AccessOptions = Pick<
  MemberHandlersOptions,
  'daemon' | 'logger' | 'advertisedUrls' | 'isRestricted'
>;

/** The guard and the gateway must agree on this, or a web page could use its visitor's certificate. */
const takesCertificateUsers = ({ daemon }: AccessOptions): boolean =>
  daemon.clientTls.clientCertAuth && daemon.gatewayCertAuth === true;

export function accessOf(options: AccessOptions, isAuthEnabled: () => boolean): Access {
  const { daemon, logger, isRestricted, advertisedUrls = [] } = options;
  const urls = [...(daemon.listenClientUrls ?? []), ...(daemon.listenClientHttpUrls ?? [])];
  return new Access({
    hostWhitelist: daemon.hostWhitelist,
    corsOrigins: daemon.corsOrigins,
    logger,
    certificatesLogIn: () => daemon.clientTls.clientCertAuth && isAuthEnabled(),
    gatewayTakesUsers: takesCertificateUsers(options),
    names: [hostname(), ...advertisedUrls.map((url) => hostNameOf(URL.parse(url)?.host ?? ''))],
    listensOnLoopback: urls.some(
      ({ scheme, host }) => scheme === 'http' && isLoopback(host.toLowerCase()),
    ),
    ...(isRestricted && { isRestricted }),
  });
}

export function memberHandlers(options: MemberHandlersOptions): MemberHandlers {
  const { member, metrics, logger } = options;
  return handlersWith({ health: new Health(member, metrics, logger) }, options);
}

/** Like `memberHandlers`, for a daemon whose health checks exist already, because it has answered probes before it had a member. */
export function handlersWith(
  observed: Pick<ObservationParts, 'health' | 'waiting'>,
  options: MemberHandlersOptions,
): MemberHandlers {
  const { member, calls, metrics, daemon, logger, budget } = options;
  const findConsole = options.readConsole ?? options.findConsole;
  invariant(calls instanceof InProcessCalls, 'the handlers are given an InProcessCalls');
  const access = accessOf(options, () => member.view().isAuthEnabled);
  const parts = {
    health: observed.health,
    waiting: observed.waiting,
    metrics,
    access,
    budget,
    member,
    revisions: member,
    variables: debugVars(member),
    ...(options.backup && { backup: options.backup }),
    ...(daemon.enablePprof === true ? { profiles: profilesHandler() } : {}),
    ...(findConsole && {
      console: daemon.enableConsole === true ? consoleHandler(findConsole, logger) : consoleIsOff,
    }),
  };
  if (!daemon.enableGrpcGateway)
    return { metrics: metricsHandler(parts), client: clientHandler(parts) };

  const gatewayOptions = {
    calls,
    budget,
    verifiesCertificates: daemon.clientTls.clientCertAuth,
    takesCertificateUsers: takesCertificateUsers(options),
  };
  const gateway = gatewayHandler(gatewayOptions);
  const keys = keysHandler({ calls, valueBytesMax: calls.receiveMessageBytesMax, budget });
  // A WebSocket request goes through the same route table as any other request, with the upgrade handler in place of
  // the gateway.
  const guard = (upgrade: HttpHandler): HttpHandler =>
    clientHandler({ ...parts, gateway: upgrade, keys });
  const webSocket = { gateway, guard, messageBytesMax: jsonBytesMax(calls) };
  return {
    metrics: metricsHandler(parts),
    // A WebSocket reports a refusal as a message, because its client must learn that a write had no effect.
    client: clientHandler({
      ...parts,
      gateway: gatewayHandler({ ...gatewayOptions, hangsUpWhenAside: true }),
      keys,
    }),
    upgrade: webSocketListener({ ...webSocket, bidiPaths: BIDI_PATHS, logger, budget }),
    webSocket,
  };
}
