/**
 * Builds one handler from a table of routes. For each request it finds the route, applies the route's access rules, and
 * runs the route's handler within its share of event-loop time.
 */
import { httpWork, type HttpWorkKind } from '@kv/load';
import type { Access, Guard } from './access.js';
import { notFound, replyText } from './answers.js';
import type { HttpHandler, HttpReply, HttpRequest } from './exchange.js';
import { cleanPath, hasBrokenEscape, redirect, unescaped, withCurrentPrefix } from './paths.js';

export interface Route {
  /** The path to match. A path that ends with a slash matches every path that starts with it. */
  readonly path: string;
  readonly guard: Guard;
  /** The route's handler, or undefined if this member does not serve the route. */
  readonly handler: HttpHandler | undefined;
  /**
   * The kind of work as which the handler is scheduled; each kind has its own share of event-loop time. The default is
   * `requests`.
   */
  readonly share?: HttpWorkKind;
  /** If set, the route matches only requests that have this query parameter. */
  readonly parameter?: string;
  /**
   * If true, the rest of the path after the route's prefix is data (a key), which the router neither normalizes nor
   * decodes.
   */
  readonly isVerbatim?: boolean;
}

export interface RouterOptions {
  /** The routes, in order of priority: the first one that matches is used. */
  readonly routes: readonly Route[];
  /** The access rules for paths that match no route. */
  readonly otherwise: Guard;
  /** The host and origin check, or undefined if the caller performs that check itself. */
  readonly access: Access | undefined;
}

const ROUTED_PATH_LENGTH_MAX = 4096;

const badEscape: HttpHandler = (_, reply) => {
  replyText(reply, 400, '400 Bad Request: a percent sign in a path is written as %25\n');
};

export function router({ routes: all, otherwise, access }: RouterOptions): HttpHandler {
  const routes = all.filter(({ handler }) => handler !== undefined);
  const find = (path: string, query: string): Route | undefined =>
    routes.find(
      (route) =>
        (route.path.endsWith('/') ? path.startsWith(route.path) : path === route.path) &&
        (route.parameter === undefined || new URLSearchParams(query).has(route.parameter)),
    );

  /**
   * Returns a handler that rejects or redirects the request if its path is malformed, not canonical or unknown. Returns
   * undefined if the route's own handler should run.
   */
  function detour(
    written: string,
    query: string,
    route: Route | undefined,
  ): HttpHandler | undefined {
    if (hasBrokenEscape(written)) return badEscape;
    const clean = cleanPath(written);
    if (clean === written && route !== undefined) return route.isVerbatim ? notFound : undefined;
    if (written.length > ROUTED_PATH_LENGTH_MAX) return notFound;
    const cleanRoute = find(unescaped(clean), query);
    // Normalizing the path must not turn one key into another: `//kv//a` is not redirected to `/kv/a`.
    if (cleanRoute?.isVerbatim === true && written.replace(/^\/+/, '/') !== clean) return notFound;
    // As in etcd, `/v3` is redirected to `/v3/`.
    const parent = cleanRoute === undefined ? find(`${unescaped(clean)}/`, query) : undefined;
    const target = parent !== undefined && parent.guard === 'gateway' ? `${clean}/` : clean;
    if (target === written) return notFound;
    return (request, reply) => {
      redirect(request, reply, target);
    };
  }

  function serve(
    request: HttpRequest,
    given: HttpReply,
    path: string,
    route?: Route,
  ): ReturnType<HttpHandler> {
    const guard = route?.guard ?? otherwise;
    const reply = access === undefined ? given : access.admit(guard, request, given);
    if (reply === undefined) return;
    if (route?.isVerbatim === true && request.path.startsWith(route.path)) {
      return route.handler?.(request, reply);
    }
    const handler = detour(withCurrentPrefix(request.path), request.query, route) ?? route?.handler;
    return handler?.(path === request.path ? request : { ...request, path }, reply);
  }

  return (request, reply) => {
    // Do not decode a very long path. No route is that long, and decoding a megabyte here would take CPU time outside
    // the limits of the work queue.
    const isShort = request.path.length <= ROUTED_PATH_LENGTH_MAX;
    const path = withCurrentPrefix(isShort ? unescaped(request.path) : request.path);
    const route = find(path, request.query);
    const share = isShort ? (route?.share ?? 'requests') : 'bulk';
    if (httpWork.mayRunNow(share)) return serve(request, reply, path, route);
    return httpWork.turn(share, request).then(() => serve(request, reply, path, route));
  };
}
