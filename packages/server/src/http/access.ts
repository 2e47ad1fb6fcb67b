/**
 * Checks the `Host` and `Origin` headers of HTTP requests. All routes and WebSocket upgrades go through this one check.
 */
import { hostNameOf, type Logger } from '@kv/base';
import { isLoopback } from '../config/loopback.js';
import { replyText } from './answers.js';
import { hasCommonName, type HttpReply, type HttpRequest } from './exchange.js';
import {
  hostOf,
  isHandshakeOfProgram,
  isSameOriginByBrowser,
  isUnspoofableHost,
  mayBeReboundBrowser,
  normalizedOrigin,
} from './origins.js';
import { ReplyWithFields } from './reply-with-fields.js';

export interface AccessRules {
  /** The host names of `--host-whitelist`. An empty list, or one that contains `*`, allows every host. */
  readonly hostWhitelist: readonly string[];
  /** The origins of `--cors`. With `*` among them, every web page may use etcd's routes. */
  readonly corsOrigins: readonly string[];
  readonly logger: Logger;
  /** The host names by which the member is known, besides `localhost` and IP addresses. */
  readonly names?: readonly string[];
  /** Whether the member listens on a loopback address without TLS. */
  readonly listensOnLoopback?: boolean;
  /** Returns whether gRPC currently authenticates users by the common name in their client certificate. */
  readonly certificatesLogIn?: () => boolean;
  /** Whether the gateway does so too, as with `--gateway-cert-auth`. */
  readonly gatewayTakesUsers?: boolean;
  /**
   * While this returns true, a client without a certificate was admitted for its UID. A browser lends that UID to every web page, so the gateway
   * then refuses origins that `--cors` does not name, and host names other than the member's own, even with `--cors=*`.
   */
  readonly isRestricted?: () => boolean;
}

/**
 * The access rules that apply to a route. Every guard refuses web pages from origins that `--cors` does not name.
 *
 * - `etcd`: a route that etcd also has. `--cors=*` opens it to every web page, which is etcd's default.
 * - `probe`: like `etcd`, but it accepts any host that `--host-whitelist` allows. Health, version and metrics hold no keys, and
 * monitoring reaches them under many names.
 * - `gateway`: like `etcd`, but a client certificate with a common name is refused, because the gateway would ignore
 * the name. Where the gateway takes the name as the user, such a request gets the origin checks of `own` instead.
 * - `own`: a route that etcd does not have. `--cors=*` does not open it to other origins. Otherwise any web page could
 * read and write the store on its visitor's machine.
 * - `metrics`: a route of `--listen-metrics-urls`. As in etcd, it accepts any host and sends no CORS headers.
 */
export type Guard = 'etcd' | 'probe' | 'gateway' | 'own' | 'metrics';

type Fields = Readonly<Record<string, string>>;

export const OWN_METHODS: string = 'GET, HEAD, PUT, DELETE, OPTIONS';

const VARY: Fields = { Vary: 'Origin' };
const ETCD_CORS: Fields = {
  'Access-Control-Allow-Methods': 'POST, GET, OPTIONS, PUT, DELETE',
  'Access-Control-Allow-Origin': '*',
  'Access-Control-Allow-Headers': 'accept, content-type, authorization',
};
/**
 * Without `--cors`, a program gets the headers that etcd sends. They grant nothing: a browser reads them only in the response to a request
 * with an origin, and `Vary` keeps it from taking this response from its cache for such a request.
 */
const FOR_PROGRAMS: Fields = { ...ETCD_CORS, ...VARY };
const OWN_CORS: Fields = {
  'Access-Control-Allow-Methods': OWN_METHODS,
  'Access-Control-Allow-Headers':
    'authorization, content-type, if-match, if-none-match, last-event-id, idempotency-key, idempotency-since, idempotency-retry',
  'Access-Control-Expose-Headers': 'ETag, X-Etcd-Lease, X-Etcd-Revision',
  'Access-Control-Max-Age': '600',
};

/** The text with which etcd refuses a gateway request whose client certificate has a common name. */
const NAMED_CERTIFICATE =
  'CommonName of client sending a request against gateway will be ignored and not used as expected\n';

export class Access {
  readonly #rules: AccessRules;
  readonly #allowsAnyHost: boolean;
  readonly #allowsAnyOrigin: boolean;
  readonly #origins: ReadonlySet<string>;
  readonly #names: ReadonlySet<string>;

  constructor(rules: AccessRules) {
    const { hostWhitelist, corsOrigins, names = [] } = rules;
    this.#rules = rules;
    this.#allowsAnyHost = hostWhitelist.length === 0 || hostWhitelist.includes('*');
    this.#allowsAnyOrigin = corsOrigins.includes('*');
    const origins = corsOrigins.filter((origin) => origin !== '*' && origin !== '');
    this.#origins = new Set(origins.map(normalizedOrigin));
    // The operator trusts the pages of a named origin, so its name may lead to the member too, as it does behind a reverse proxy.
    const trusted = origins.flatMap((origin) => URL.parse(origin)?.hostname ?? []);
    const all = [...names, ...hostWhitelist, ...trusted].filter((name) => name !== '*');
    this.#names = new Set(all.map((name) => name.toLowerCase()));
  }

  /**
   * Applies a guard to a request. Returns the reply that the route's handler must use. Returns undefined if this method
   * has already responded, because the request was refused or is an OPTIONS request.
   */
  admit(guard: Guard, request: HttpRequest, reply: HttpReply): HttpReply | undefined {
    const fields = this.admittedFields(guard, request, reply);
    if (fields === undefined) return undefined;
    return guard === 'metrics' ? reply : new ReplyWithFields(reply, fields);
  }

  /** Like {@link admit}, but returns the CORS headers that the response must have. */
  admittedFields(guard: Guard, request: HttpRequest, reply: HttpReply): Fields | undefined {
    if (guard !== 'metrics' && !this.#isKnownHost(guard, request)) {
      this.#refuseHost(request, reply);
      return undefined;
    }
    const isNameIgnored =
      guard === 'gateway' && hasCommonName(request) && this.#rules.gatewayTakesUsers !== true;
    if (isNameIgnored && this.#rules.certificatesLogIn?.() === true) {
      replyText(reply, 400, NAMED_CERTIFICATE);
      return undefined;
    }
    const fields = this.#corsFields(guard, request);
    if (fields === undefined) {
      refuseOrigin(reply, request.headers['origin']);
      return undefined;
    }
    if (guard === 'metrics' || request.method !== 'OPTIONS') return fields;
    const allowed = new ReplyWithFields(
      reply,
      guard === 'gateway' ? withMetadataAllowed(fields, request) : fields,
    );
    if (guard === 'own') allowed.start(204, { Allow: OWN_METHODS });
    else allowed.start(200, {});
    allowed.end();
    return undefined;
  }

  /**
   * A browser lends its certificate to every web page. This does not depend on a token or on whether authentication is enabled, because a
   * WebSocket is checked only when it opens, and may make calls without a token long afterwards.
   */
  #restsOnCertificate(guard: Guard, request: HttpRequest): boolean {
    return guard === 'gateway' && this.#rules.gatewayTakesUsers === true && hasCommonName(request);
  }

  #restsOnUid(guard: Guard, { commonName, remoteAddress }: HttpRequest): boolean {
    if (guard !== 'gateway' && guard !== 'own') return false;
    if (commonName !== undefined || remoteAddress === 'unix') return false;
    return this.#rules.isRestricted?.() === true;
  }

  #isKnownHost(guard: Guard, request: HttpRequest): boolean {
    // DNS rebinding does not work over TLS: the browser would reject our certificate, which is not valid for the
    // attacker's name.
    if (request.secure) return true;
    const { headers, remoteAddress } = request;
    if (!this.#allowsAnyHost)
      return this.#rules.hostWhitelist.includes(hostNameOf(headers['host'] ?? ''));
    if (guard === 'probe' || !this.#hasForeignName(request)) return true;
    if (this.#restsOnUid(guard, request)) return false;
    if (guard === 'own' && this.#rules.listensOnLoopback === true)
      if (isLoopback(hostNameOf(remoteAddress))) return false;
    if (guard !== 'own' && this.#allowsAnyOrigin) return true;
    // Programs may use any name. A request with an origin is judged by that, and a browser omits it only from a GET or a HEAD.
    const isRead = request.method === 'GET' || request.method === 'HEAD';
    return !isRead || headers['origin'] !== undefined || !mayBeReboundBrowser(headers);
  }

  /**
   * Returns whether the `Host` header is not one of the member's names. In a browser's request this indicates DNS rebinding: a web site
   * points its own name at the member's address, so that the browser treats the member as part of that site.
   */
  #hasForeignName({ secure, headers }: HttpRequest): boolean {
    const host = hostOf(headers);
    return !secure && !isUnspoofableHost(host) && !this.#names.has(host);
  }

  /** Returns the CORS headers for the response, or undefined if the web page that sent the request must be refused. */
  #corsFields(guard: Guard, request: HttpRequest): Fields | undefined {
    const isStrict = guard === 'own' || this.#restsOnCertificate(guard, request);
    const isOrdinary = !isStrict && !this.#restsOnUid(guard, request);
    if (isOrdinary && this.#allowsAnyOrigin) return ETCD_CORS;
    const { origin, host = '' } = request.headers;
    if (origin === undefined || origin === '') {
      // Browsers send no `Origin` header for images, scripts and links, so `Sec-Fetch-Site` decides. Following a link
      // to one of etcd's routes (Prometheus shows such links) is allowed, because the linking page cannot read the
      // response.
      const isForeign = /^(cross|same)-site$/.test(request.headers['sec-fetch-site'] ?? '');
      const isLink = !isStrict && request.headers['sec-fetch-mode'] === 'navigate';
      if (isForeign && !isLink) return undefined;
      return isOrdinary && this.#origins.size === 0 ? FOR_PROGRAMS : VARY;
    }
    const normalized = normalizedOrigin(origin);
    if (this.#origins.has(normalized)) {
      const cors = guard === 'own' ? OWN_CORS : ETCD_CORS;
      // A browser counts its certificate as a credential, and hides the response from a page that sends one unless this header allows it.
      const lendsUser =
        isStrict && this.#rules.gatewayTakesUsers === true && hasCommonName(request);
      const credentials = lendsUser ? { 'Access-Control-Allow-Credentials': 'true' } : {};
      return { ...cors, ...VARY, ...credentials, 'Access-Control-Allow-Origin': origin };
    }
    if (isSameOriginByBrowser(request.headers) || isHandshakeOfProgram(request.headers))
      return VARY;
    const own = normalizedOrigin(`${request.secure ? 'https' : 'http'}://${host}`);
    return normalized === own && !this.#hasForeignName(request) ? VARY : undefined;
  }

  #refuseHost({ headers }: HttpRequest, reply: HttpReply): void {
    // Truncate the name for the log: the header can be a megabyte long, and no valid host name exceeds 255 characters.
    const host = hostNameOf(headers['host'] ?? '').slice(0, 255);
    const message = 'rejecting HTTP request to prevent DNS rebinding attacks';
    this.#rules.logger.log('warn', message, { host });
    replyText(
      reply,
      421,
      `\nThe Host header of this request, ${JSON.stringify(host)}, is not one that this server answers to.\n` +
        `That protects against DNS rebinding. Add the name with --host-whitelist if it is yours${this.#allowsAnyHost ? ", after '*,' so that programs may still use any name" : ''}.\n`,
    );
  }
}

/** Extends the response to a CORS preflight, so that a page that may use the gateway may also send it gRPC metadata. */
function withMetadataAllowed(fields: Fields, { headers }: HttpRequest): Fields {
  const allowed = fields['Access-Control-Allow-Headers'];
  const metadata = (headers['access-control-request-headers'] ?? '')
    .split(',')
    .map((name) => name.trim().toLowerCase())
    .filter((name) => /^(grpc-metadata-[\w.-]+|idempotency-(key|since|retry))$/.test(name));
  if (allowed === undefined) return fields;
  return { ...fields, 'Access-Control-Allow-Headers': [allowed, ...metadata].join(', ') };
}

function refuseOrigin(reply: HttpReply, origin: string | undefined): void {
  const canBeNamed = origin !== undefined && /^https?:\/\/[^/]{1,300}$/i.test(origin);
  const who = canBeNamed ? origin : 'another site';
  const example = canBeNamed ? origin : 'https://app.example';
  const text = `pages of ${who} may not use this server: name their origin with --cors, as in --cors=${example}\n`;
  replyText(reply, 403, text, VARY);
}
