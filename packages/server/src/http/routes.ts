/** The table of HTTP routes. It gives the access rules and the handler of each path. */
import type { MemoryBudget } from '@kv/load';
import { SERVER_VERSION } from '@kv/member';
import type { MemberView, RevisionSource } from '@kv/member';
import type { Access, Guard } from './access.js';
import { notFound, onlyGet, replyJson } from './answers.js';
import { backupHandler, type BackupReporter } from './backup-route.js';
import type { HttpHandler } from './exchange.js';
import type { Health } from './health.js';
import type { PrometheusMetrics } from './prometheus.js';
import { ReplyWithFields } from './reply-with-fields.js';
import { revisionHandler } from './revision-route.js';
import { router } from './router.js';
import type { Route } from './router.js';
import { metricsScrape } from './scrape.js';
import { waitingHandler, type WaitingSource } from './waiting.js';

/**
 * The prefix for new routes that etcd does not have. Below it they can collide neither with etcd's routes nor with
 * keys.
 */
const OWN_PREFIX = '/_kv/';

/** The part of a member that the `/version` handler needs. */
export interface VersionSource {
  view(): Pick<MemberView, 'clusterVersion' | 'storageVersion'>;
}

export interface ObservationParts {
  readonly health: Pick<Health, 'find'>;
  readonly metrics: PrometheusMetrics;
  /** The host and origin check. Absent if the caller performs that check itself. */
  readonly access?: Access;
  readonly budget?: MemoryBudget | undefined;
  /** Reports what the member waits for, for `/_kv/waiting`. If absent, that route is not served. */
  readonly waiting?: WaitingSource | undefined;
}

export interface ClientParts extends ObservationParts {
  readonly member: VersionSource;
  /** The JSON gateway, which serves the paths below `/v3/`. If absent, they are not served. */
  readonly gateway?: HttpHandler;
  /** The handler for the keys below `/kv/`. If absent, they are not served. */
  readonly keys?: HttpHandler;
  /** Looks up the revision at a given time, for `/kv/revision`. If absent, that route is not served. */
  readonly revisions?: RevisionSource;
  /** Reports the status of the continuous backup, for `/backup`. If absent, that route is not served. */
  readonly backup?: BackupReporter;
  /** The handler for `/debug/vars`. If absent, that route is not served. */
  readonly variables?: HttpHandler;
  /** The handler for `/debug/pprof` and the paths below it. If absent, they are not served. */
  readonly profiles?: HttpHandler;
  /** The handler for `/console` and the paths below it. If absent, they are not served. */
  readonly console?: HttpHandler;
}

export function versionHandler(member: VersionSource): HttpHandler {
  return onlyGet(({ query, commonName = '', headers }, reply) => {
    const { clusterVersion, storageVersion } = member.view();
    const versions = {
      etcdserver: SERVER_VERSION,
      etcdcluster: clusterVersion ?? 'not_decided',
      storage: storageVersion ?? 'unknown',
      // The browser client asks this. etcd never responds to a unary call over a WebSocket, and ignores the query.
      ...(query === 'capabilities' && { unaryWebSockets: true }),
      // A page cannot see which certificate its browser has sent, and the console needs the user. Pages of other origins are not told.
      ...(query === 'capabilities' &&
        commonName !== '' &&
        headers['origin'] === undefined && { commonName }),
    };
    replyJson(reply, JSON.stringify(versions));
  });
}

/** Returns the routes for metrics and health checks, which both the client and the metrics listeners serve. */
export function observationRoutes(
  { health, metrics, budget, waiting }: ObservationParts,
  guard: Guard,
): Route[] {
  const check: HttpHandler = (request, reply) => {
    const found = health.find(request.path, guard === 'metrics');
    return (found === undefined ? notFound : onlyGet(found))(request, reply);
  };
  return [
    { path: '/metrics', guard, handler: metricsScrape(metrics, budget), share: 'diagnostics' },
    { path: '/health', guard, handler: check, share: 'health' },
    { path: '/livez', guard, handler: check, share: 'health' },
    { path: '/livez/', guard, handler: check, share: 'health' },
    { path: '/readyz', guard, handler: check, share: 'health' },
    { path: '/readyz/', guard, handler: check, share: 'health' },
    {
      path: `${OWN_PREFIX}waiting`,
      guard: guard === 'metrics' ? guard : 'own',
      handler: waiting && waitingHandler(waiting),
      share: 'health',
    },
  ];
}

/** Returns the routes of a client listener, in order of priority. */
export function clientRoutes(parts: ClientParts): Route[] {
  const { member, gateway, keys, variables, profiles } = parts;
  const backup = parts.backup && backupHandler(parts.backup);
  const revision = parts.revisions && onlyGet(revisionHandler(parts.revisions));
  return [
    { path: '/v3/', guard: 'gateway', handler: gateway },
    // Without the query parameter `time`, this path refers to the key named `revision`.
    { path: '/kv/revision', guard: 'own', handler: revision, ...(keys && { parameter: 'time' }) },
    { path: '/kv/', guard: 'own', handler: keys, isVerbatim: true },
    ...observationRoutes(parts, 'probe'),
    { path: '/version', guard: 'probe', handler: versionHandler(member) },
    { path: '/debug/vars', guard: 'etcd', handler: variables, share: 'diagnostics' },
    { path: '/debug/pprof', guard: 'etcd', handler: profiles, share: 'diagnostics' },
    { path: '/debug/pprof/', guard: 'etcd', handler: profiles, share: 'diagnostics' },
    // These files are the same on every member and hold no data, so a link on another site may lead to them.
    { path: '/console', guard: 'etcd', handler: parts.console, share: 'diagnostics' },
    { path: '/console/', guard: 'etcd', handler: parts.console, share: 'diagnostics' },
    { path: '/backup', guard: 'own', handler: backup },
    { path: `${OWN_PREFIX}backup`, guard: 'own', handler: backup },
    { path: `${OWN_PREFIX}revision`, guard: 'own', handler: revision },
    { path: OWN_PREFIX, guard: 'own', handler: notFound },
  ];
}

/** Returns the handler for the listeners of `--listen-metrics-urls`. */
export const metricsHandler = (parts: ObservationParts): HttpHandler =>
  router({
    routes: observationRoutes(parts, 'metrics'),
    otherwise: 'metrics',
    access: parts.access,
  });

/**
 * Returns the handler for the probes that reach a client listener before it serves clients. It closes each connection, so that the next
 * request is screened again, and waits if it is not a probe.
 */
export function probeHandler(parts: ObservationParts): HttpHandler {
  const routes = observationRoutes(parts, 'probe');
  const route = router({ routes, otherwise: 'etcd', access: parts.access });
  return (request, reply) => route(request, new ReplyWithFields(reply, { Connection: 'close' }));
}

/** Returns the handler for all requests to a client listener that are not gRPC. */
export const clientHandler = (parts: ClientParts): HttpHandler =>
  router({ routes: clientRoutes(parts), otherwise: 'etcd', access: parts.access });
