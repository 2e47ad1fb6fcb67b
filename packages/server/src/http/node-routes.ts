/** The member's HTTP routes as request listeners for `node:http`, for programs that run their own HTTP server. */
import type { RequestListener, ServerResponse } from 'node:http';
import { silentLogger, type Logger, type Metrics } from '@kv/base';
import type { RevisionSource } from '@kv/member';
import { Access } from './access.js';
import type { AccessRules } from './access.js';
import { notFound, onlyGet } from './answers.js';
import type { HttpHandler } from './exchange.js';
import { Health } from './health.js';
import type { HealthSource } from './health.js';
import { requestListener, targetOf } from './http1.js';
import { cleanPath, redirect } from './paths.js';
import type { PrometheusMetrics } from './prometheus.js';
import { clientHandler, metricsHandler, versionHandler } from './routes.js';
import type { VersionSource } from './routes.js';

export interface HealthRoutes {
  /** Responds and returns true if the URL is a health endpoint. Otherwise returns false. */
  serve(url: URL, response: ServerResponse): boolean;
}

export function healthRoutes(source: HealthSource, metrics: Metrics, logger: Logger): HealthRoutes {
  const health = new Health(source, metrics, logger);
  return {
    serve({ pathname, search }, response) {
      const handler = health.find(pathname);
      if (handler === undefined) return false;
      const query = search.slice(1);
      const withQuery: HttpHandler = (request, reply) => handler({ ...request, query }, reply);
      requestListener(withQuery, logger)(response.req, response);
      return true;
    },
  };
}

export interface HttpSources {
  readonly member: VersionSource;
  readonly health: HealthRoutes;
  readonly metrics: PrometheusMetrics;
  /**
   * Whether the JSON gateway is enabled. These routes do not include it, so they then respond to `/v3/` with status
   * 501.
   */
  readonly gateway: boolean;
  /** Looks up the revision at a given time, for `/kv/revision`. If it is absent, that route is not served. */
  readonly revisions?: RevisionSource;
}

const noGateway: HttpHandler = (_, reply) => {
  reply.start(501, { 'Content-Type': 'application/json' });
  reply.end(
    JSON.stringify({ code: 12, message: 'the JSON gateway is not part of these routes; use gRPC' }),
  );
};

/**
 * Sends health requests to `sources.health`, which the embedding program may have implemented itself, and all other
 * requests to `handler`.
 */
function withHealth({ health }: HttpSources, handler: HttpHandler): RequestListener {
  const others = requestListener(handler, silentLogger);
  const otherMethods = requestListener(onlyGet(notFound), silentLogger);
  return (request, response) => {
    const { path, query } = targetOf(request.url ?? '/');
    const isHealth = /^\/(health|livez|readyz)(\/|$)/.test(path) && cleanPath(path) === path;
    if (!isHealth) others(request, response);
    else if (
      request.method !== 'GET' ||
      !health.serve(new URL(`http://host${path}?${query}`), response)
    ) {
      otherMethods(request, response);
    }
  };
}

const noHealth = { find: () => undefined };

export const metricsRoutes = (sources: HttpSources): RequestListener =>
  withHealth(sources, metricsHandler({ metrics: sources.metrics, health: noHealth }));

export function clientRoutes(sources: HttpSources): RequestListener {
  const { member, metrics, gateway, revisions } = sources;
  const parts = {
    member,
    metrics,
    health: noHealth,
    ...(revisions === undefined ? {} : { revisions }),
    ...(gateway ? { gateway: noGateway } : {}),
  };
  return withHealth(sources, clientHandler(parts));
}

export interface PeerSources extends Pick<HttpSources, 'member'> {
  /** Serves the paths below `/raft`, which carry Raft messages between members. */
  readonly raft: RequestListener;
  /** Serves all other requests between members, such as lease renewals and the member list. */
  readonly cluster: RequestListener;
}

/** Returns the request listener for the peer URLs, which serves the requests of other members. */
export function peerRoutes(sources: PeerSources): RequestListener {
  const version = requestListener(versionHandler(sources.member), silentLogger);
  const toCleanPath = requestListener((request, reply) => {
    redirect(request, reply, cleanPath(request.path));
  }, silentLogger);
  return (request, response) => {
    const { path } = targetOf(request.url ?? '/');
    if (cleanPath(path) !== path) toCleanPath(request, response);
    else if (path === '/raft' || path.startsWith('/raft/')) sources.raft(request, response);
    else if (path === '/version') version(request, response);
    else sources.cluster(request, response);
  };
}

/** Wraps a request listener in the host and origin checks. Only requests that pass them reach `next`. */
export function withAccess(rules: AccessRules, next: RequestListener): RequestListener {
  const access = new Access(rules);
  return (request, response) => {
    if (request.url?.startsWith('/v3beta/') === true) {
      request.url = `/v3/${request.url.slice('/v3beta/'.length)}`;
    }
    const checked: HttpHandler = (asked, reply) => {
      const fields = access.admittedFields('etcd', asked, reply);
      if (fields === undefined) return;
      // `next` writes to Node's response and not to the reply, so the CORS headers are set there.
      for (const [name, value] of Object.entries(fields)) response.setHeader(name, value);
      next(request, response);
    };
    requestListener(checked, rules.logger)(request, response);
  };
}
