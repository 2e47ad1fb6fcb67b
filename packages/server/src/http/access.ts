/**
 * Checks the `Host` and `Origin` headers of HTTP requests. All routes and WebSocket upgrades go through this one check.
 */
import { isIP } from 'node:net';
import { hostNameOf, type Logger } from '@kv/base';
import { isLoopback } from '../config/loopback.js';
import { replyText } from './answers.js';
import { hasCommonName, type HttpReply, type HttpRequest } from './exchange.js';
import { normalizedOrigin } from './origins.js';
import { ReplyWithFields } from './reply-with-fields.js';

export interface AccessRules {
  /** The host names of `--host-whitelist`. An empty list, or one that contains `*`, allows every host. */
  readonly hostWhitelist: readonly string[];
  /** The origins of `--cors`. An empty list, or one that contains `*`, allows every origin on etcd's routes. */
  readonly corsOrigins: readonly string[];
  readonly logger: Logger;
  /**
   * The host names by which the member is known, besides `localhost` and IP addresses. Present only if the member
   * listens on a loopback address without TLS.
   */
  readonly loopbackNames?: readonly string[];
  /** Returns whether gRPC currently authenticates users by the common name in their client certificate. */
  readonly certificatesLogIn?: () => boolean;
  /** Whether the gateway does so too, as with `--gateway-cert-auth`. */
  readonly gatewayTakesUsers?: boolean;
  /**
   * While it is on, a client without a certificate was admitted for its UID. A browser lends that UID to every web page, so the gateway
   * then refuses origins that `--cors` does not name, and host names other than the member's `names`.
   */
  readonly restriction?: { readonly isOn: () => boolean; readonly names: readonly string[] };
}

/**
 * The access rules that apply to a route. If `--cors` lists origins, every guard refuses web pages from other origins.
 *
 * - `etcd`: a route that etcd also has. By default any web page may use it, as in etcd.
 * - `gateway`: like `etcd`, but a client certificate with a common name is refused, because the gateway would ignore
 * the name. Where the gateway takes the name as the user, such a request gets the origin checks of `own` instead.
 * - `own`: a route that etcd does not have. `--cors=*` does not open it to other origins. Otherwise any web page could
 * read and write the store on its visitor's machine.
 * - `metrics`: a route of `--listen-metrics-urls`. As in etcd, it accepts any host and sends no CORS headers.
 */
export type Guard = 'etcd' | 'gateway' | 'own' | 'metrics';

type Fields = Readonly<Record<string, string>>;

export const OWN_METHODS: string = 'GET, HEAD, PUT, DELETE, OPTIONS';

const VARY: Fields = { Vary: 'Origin' };
const ETCD_CORS: Fields = {
  'Access-Control-Allow-Methods': 'POST, GET, OPTIONS, PUT, DELETE',
  'Access-Control-Allow-Origin': '*',
  'Access-Control-Allow-Headers': 'accept, content-type, authorization',
};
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

const allowsAll = (list: readonly string[]): boolean => list.length === 0 || list.includes('*');

export class Access {
  readonly #rules: AccessRules;
  readonly #allowsAnyHost: boolean;
  readonly #allowsAnyOrigin: boolean;
  readonly #origins: ReadonlySet<string>;
  readonly #loopbackNames: ReadonlySet<string> | undefined;

  constructor(rules: AccessRules) {
    const { hostWhitelist, corsOrigins, loopbackNames } = rules;
    this.#rules = rules;
    this.#allowsAnyHost = allowsAll(hostWhitelist);
    this.#allowsAnyOrigin = allowsAll(corsOrigins);
    this.#origins = new Set(corsOrigins.filter((origin) => origin !== '*').map(normalizedOrigin));
    const names = [...(loopbackNames ?? []), ...hostWhitelist].filter((name) => name !== '*');
    this.#loopbackNames = loopbackNames && new Set(names.map((name) => name.toLowerCase()));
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
    return this.#rules.restriction?.isOn() === true;
  }

  #isKnownHost(guard: Guard, request: HttpRequest): boolean {
    // DNS rebinding does not work over TLS: the browser would reject our certificate, which is not valid for the
    // attacker's name.
    if (request.secure) return true;
    if (this.#allowsAnyHost && this.#restsOnUid(guard, request)) {
      const host = hostNameOf(request.headers['host'] ?? '').toLowerCase();
      const names = ['', ...(this.#rules.restriction?.names ?? []), ...this.#rules.hostWhitelist];
      return (
        isIP(host) !== 0 || isLoopback(host) || names.some((name) => name.toLowerCase() === host)
      );
    }
    if (this.#allowsAnyHost) return guard !== 'own' || !this.#mayBeRebound(request);
    return this.#rules.hostWhitelist.includes(hostNameOf(request.headers['host'] ?? ''));
  }

  /**
   * Returns whether the request came over loopback with a `Host` header that is not one of the member's names. This
   * indicates DNS rebinding: a web site points its own name at 127.0.0.1, so that the browser treats the member as part
   * of that site.
   */
  #mayBeRebound({ secure, headers, remoteAddress }: HttpRequest): boolean {
    if (secure || this.#loopbackNames === undefined) return false;
    const host = hostNameOf(headers['host'] ?? '').toLowerCase();
    if (host === '' || isIP(host) !== 0 || isLoopback(host)) return false;
    return !this.#loopbackNames.has(host) && isLoopback(hostNameOf(remoteAddress));
  }

  /** Returns the CORS headers for the response, or undefined if the web page that sent the request must be refused. */
  #corsFields(guard: Guard, request: HttpRequest): Fields | undefined {
    const isStrict = guard === 'own' || this.#restsOnCertificate(guard, request);
    if (!isStrict && this.#allowsAnyOrigin && !this.#restsOnUid(guard, request)) return ETCD_CORS;
    const { origin, host = '' } = request.headers;
    if (origin === undefined || origin === '') {
      // Browsers send no `Origin` header for images, scripts and links, so `Sec-Fetch-Site` decides. Following a link
      // to one of etcd's routes (Prometheus shows such links) is allowed, because the linking page cannot read the
      // response.
      const isForeign = /^(cross|same)-site$/.test(request.headers['sec-fetch-site'] ?? '');
      const isLink = !isStrict && request.headers['sec-fetch-mode'] === 'navigate';
      return isForeign && !isLink ? undefined : VARY;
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
    const own = normalizedOrigin(`${request.secure ? 'https' : 'http'}://${host}`);
    return normalized === own && !this.#mayBeRebound(request) ? VARY : undefined;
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
        'That protects against DNS rebinding. Add the name with --host-whitelist if it is yours.\n',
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
