/**
 * Derives the gRPC metadata and deadline of a gateway call from its HTTP headers, as grpc-gateway v2 does in
 * runtime/context.go.
 */
import { hostNameOf } from '@kv/base';
import { RpcCode, RpcError } from '@kv/rpc';
import type { InProcessOptions, Metadata, Peer } from '@kv/rpc';
import { hasCommonName, type HttpRequest } from '../http/exchange.js';
import { IDEMPOTENCY_HEADERS, idempotencyHeader } from '../http/idempotency.js';

/**
 * The HTTP headers that become metadata with the prefix `grpcgateway-`. They are the ones that grpc-gateway treats as
 * IANA's permanent headers.
 */
const PERMANENT = new Set([
  'accept',
  'accept-charset',
  'accept-language',
  'accept-ranges',
  'authorization',
  'cache-control',
  'content-type',
  'cookie',
  'date',
  'expect',
  'from',
  'host',
  'if-match',
  'if-modified-since',
  'if-none-match',
  'if-schedule-tag-match',
  'if-unmodified-since',
  'max-forwards',
  'origin',
  'pragma',
  'referer',
  'user-agent',
  'via',
  'warning',
]);

const PERMANENT_PREFIX = 'grpcgateway-';
const OWN_PREFIX = 'grpc-metadata-';

const OWN_IDEMPOTENCY_HEADERS: ReadonlyMap<string, string> = new Map(
  IDEMPOTENCY_HEADERS.map((name) => [name, OWN_PREFIX + name]),
);

const UNIT_MS: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1000,
  m: 1,
  u: 0.001,
  n: 0.000_001,
};

/** Presents HTTP headers as gRPC metadata. Each key is looked up on demand, because most calls read only a few. */
class HeaderMetadata implements Metadata {
  readonly #request: HttpRequest;

  constructor(request: HttpRequest) {
    this.#request = request;
  }

  get(key: string): string | undefined {
    const { headers } = this.#request;
    if (key === 'authorization' && headers['authorization'] !== undefined) {
      return headers['authorization'];
    }
    if (key.startsWith(PERMANENT_PREFIX)) {
      const name = key.slice(PERMANENT_PREFIX.length);
      return PERMANENT.has(name) ? headers[name] : undefined;
    }
    if (key === 'x-forwarded-host') return headers[key] ?? headers['host'];
    if (key === 'x-forwarded-for') return this.#forwardedFor();
    // The member refuses a malformed key. Treating it as absent would apply the write without protection.
    const ownName = OWN_IDEMPOTENCY_HEADERS.get(key);
    if (ownName !== undefined) return idempotencyHeader(this.#request, key) ?? headers[ownName];
    const value = headers[OWN_PREFIX + key];
    // gRPC metadata may contain only printable ASCII, so any other value is treated as absent.
    return value === undefined || /[^ -~]/.test(value) ? undefined : value;
  }

  getBinary(key: string): Uint8Array | undefined {
    const text = this.#request.headers[OWN_PREFIX + key];
    return text === undefined ? undefined : new Uint8Array(Buffer.from(text, 'base64'));
  }

  #forwardedFor(): string {
    const { headers, remoteAddress } = this.#request;
    const address = hostNameOf(remoteAddress);
    const before = headers['x-forwarded-for'];
    return before === undefined ? address : `${before}, ${address}`;
  }
}

/** The metadata of a request whose certificate names its user, unless the request has a token. */
class CertifiedMetadata extends HeaderMetadata {
  readonly #headers: HttpRequest['headers'];

  constructor(request: HttpRequest) {
    super(request);
    this.#headers = request.headers;
  }

  override get(key: string): string | undefined {
    // By this key, the member recognizes a gateway that presents a certificate of its own, and ignores the certificate.
    if (key === `${PERMANENT_PREFIX}accept`) return undefined;
    const isToken = key === 'token' || key === 'authorization';
    // A token that is not printable must be refused. Treating it as absent would give the request the certificate's rights.
    return super.get(key) ?? (isToken ? this.#headers[OWN_PREFIX + key] : undefined);
  }
}

/**
 * Converts a `grpc-timeout` header into a deadline. Returns undefined if there is no timeout, and throws `RpcError` if
 * the header is malformed.
 */
function deadlineOf(text: string | undefined): number | undefined {
  if (text === undefined || text === '') return undefined;
  const match = /^([+-]?\d{1,18})([HMSmun])$/.exec(text);
  const unit = UNIT_MS[match?.[2] ?? ''];
  if (unit === undefined) {
    throw new RpcError(RpcCode.invalidArgument, `invalid grpc-timeout: ${text}`);
  }
  const timeoutMs = Number(match?.[1]) * unit;
  return timeoutMs === 0 ? undefined : performance.now() + timeoutMs;
}

/** What a client's certificate means for its calls. By default it means nothing. */
export interface CertificateRules {
  /** Whether every TLS connection has presented a verified certificate, as with `--client-cert-auth`. */
  readonly verifiesCertificates?: boolean;
  /**
   * Whether a request without a token runs as the user in its certificate's common name, as with `--gateway-cert-auth`. The routes'
   * guard must then keep the web pages of other origins out.
   */
  readonly takesCertificateUsers?: boolean;
}

/**
 * Without `takesCertificateUsers`, the common name is not passed on: in etcd it cannot authenticate a gateway request either, because
 * etcd's gateway connects with its own certificate.
 */
function peerOf(request: HttpRequest, rules: CertificateRules): Peer {
  const { remoteAddress: address, secure, headers, commonName = '' } = request;
  if (rules.takesCertificateUsers === true && hasCommonName(request))
    return { address, commonName };
  // A browser lends its certificate to any web page, and names that page in `Origin`.
  const isProgram = headers['origin'] === undefined;
  return rules.verifiesCertificates === true && secure && isProgram
    ? { address, isVerifiedByGateway: true }
    : { address };
}

/** Returns the options for the in-process call. */
export function callOptionsOf(request: HttpRequest, rules: CertificateRules): InProcessOptions {
  const peer = peerOf(request, rules);
  return {
    metadata:
      peer.commonName === undefined ? new HeaderMetadata(request) : new CertifiedMetadata(request),
    peer,
    deadlineMs: deadlineOf(request.headers['grpc-timeout']),
    signal: request.signal,
  };
}
