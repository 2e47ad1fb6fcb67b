/**
 * Performs the server side of the TLS handshake on a plain socket and checks the client's certificate. The result is an
 * encrypted socket, or the reason why the client was rejected.
 */
import type { Socket } from 'node:net';
import { createSecureContext } from 'node:tls';
import type { SecureContext, TLSSocket } from 'node:tls';
import { systemClock, type Logger } from '@kv/base';
import { acceptProblem, acceptUnverified, presentedCertificates } from '@kv/rpc/tls';
import { refusalOf } from './client-identity.js';
import { addressProblem } from './remote-address.js';
import { RevocationGuard } from './revocation-guard.js';
import { validityProblem } from './tls-files.js';
import { TlsMaterial } from './tls-material.js';
import { demandsCertificates } from './tls-settings.js';
import type { TlsSettings } from './tls-settings.js';

/** The time limit for a TLS handshake. etcd uses the same (client/pkg/transport/listener_tls.go). */
const HANDSHAKE_TIMEOUT_MS = 10_000;

export interface TlsAcceptorOptions {
  readonly settings: TlsSettings;
  readonly logger: Logger;
  /** The time limit for a handshake. The default is {@link HANDSHAKE_TIMEOUT_MS}. */
  readonly handshakeTimeoutMs?: number;
  /**
   * Whether the connecting side is another member. A member always sends a request, so one that closes the connection
   * right after receiving our certificate may have rejected that certificate. That is worth a warning, because Node sends no
   * TLS alert in that case.
   */
  readonly servesPeers?: boolean;
  /** Called when the handshake has completed and the client is accepted. */
  onSecure(socket: TLSSocket): void;
  /**
   * Called when the handshake failed or the client was rejected. The socket is, or is about to be, destroyed. The
   * reason is `EOF` if the client closed the connection itself.
   */
  onRefused(socket: TLSSocket, reason: string): void;
}

/**
 * The protocols that the listener offers through ALPN. They are known only once the listener has been given its
 * services.
 */
export interface Offered {
  readonly http2: boolean;
  readonly http1: boolean;
  /** Whether HTTP/2 connections serve ordinary HTTP requests as well as gRPC. */
  readonly webOverHttp2: boolean;
}

/** The reason for a peer that closes a new connection. From this side, its two causes look the same. */
export const CLOSED_BY_PEER =
  'the peer closed the connection before it sent a request: either it gave up waiting, or it refused our certificate and its log says why';

/**
 * Returns the TCP socket underneath a TLS socket. Only the TCP socket counts the bytes of the handshake and remembers
 * the remote address after the close.
 */
export function plainSocketOf(socket: Socket): Socket {
  return (socket as { readonly _parent?: Socket | null })._parent ?? socket;
}

const HTTP2_FIRST = ['h2', 'http/1.1'] as const;
const HTTP1_FIRST = ['http/1.1', 'h2'] as const;

export class TlsAcceptor {
  readonly #options: TlsAcceptorOptions;
  readonly #material: TlsMaterial;
  readonly #revocations: RevocationGuard;
  #context: SecureContext;
  #offered: Offered = { http2: true, http1: true, webOverHttp2: false };

  /** Throws a `TlsError` if the certificate, key, CA or revocation files are unusable. */
  constructor(options: TlsAcceptorOptions) {
    const { settings, logger } = options;
    const unsupported = acceptProblem();
    if (unsupported !== undefined) throw new Error(unsupported);
    this.#options = options;
    this.#material = new TlsMaterial(settings, logger);
    const lists = this.#material.revocations;
    this.#revocations = new RevocationGuard({ lists, usage: 'client', clock: systemClock, logger });
    const problem = validityProblem(settings.certFile, systemClock.wallMs());
    if (problem !== undefined) logger.log('warn', problem);
    this.#context = this.#newContext();
    this.#revocations.setListening(true);
  }

  close(): void {
    this.#revocations.setListening(false);
  }

  offer(offered: Offered): void {
    this.#offered = offered;
  }

  accept(plain: Socket): void {
    const { settings, servesPeers, handshakeTimeoutMs = HANDSHAKE_TIMEOUT_MS } = this.#options;
    if (this.#material.refresh()) this.#context = this.#newContext();
    const socket = acceptUnverified(plain, {
      secureContext: this.#context,
      requestCert: demandsCertificates(settings),
      ALPNCallback: ({ protocols }) => this.#choose(protocols),
    });
    let isPending = true;
    const fail = (reason: string): void => {
      if (!isPending) return;
      isPending = false;
      const isClosed = servesPeers === true && reason === 'EOF' && plain.bytesWritten > 0;
      this.#refuse(socket, isClosed ? CLOSED_BY_PEER : reason);
    };
    socket.on('error', (error: Error) => {
      fail(handshakeProblem(error));
    });
    socket.once('close', () => {
      fail('EOF');
    });
    socket.setTimeout(handshakeTimeoutMs, () => {
      fail('i/o timeout');
    });
    socket.once('secure', () => {
      if (socket.destroyed) return;
      isPending = false;
      socket.setTimeout(0);
      this.#admit(socket);
    });
  }

  #newContext(): SecureContext {
    // OpenSSL resumes a session only within the same session ID context. All our listeners use this one.
    return createSecureContext({ ...this.#material.loaded.context, sessionIdContext: 'kv' });
  }

  /**
   * Selects the ALPN protocol. Like etcd, it prefers HTTP/2. But if HTTP/2 serves only gRPC here, HTTP/1.1 is
   * preferred: gRPC libraries offer only h2, so a client that offers both must want the HTTP routes. Returning
   * undefined fails the handshake with no_application_protocol.
   */
  #choose(protocols: readonly string[]): string | undefined {
    const { http1, http2, webOverHttp2 } = this.#offered;
    const order = webOverHttp2 ? HTTP2_FIRST : HTTP1_FIRST;
    const served = { h2: http2, 'http/1.1': http1 };
    return order.find((name) => served[name] && protocols.includes(name));
  }

  #admit(socket: TLSSocket): void {
    const { settings } = this.#options;
    const refusal = demandsCertificates(settings)
      ? (refusalOf(socket, settings, this.#material.loaded) ?? this.#revocations.admit(socket))
      : undefined;
    socket.authorized = demandsCertificates(settings) && refusal === undefined;
    if (this.#options.servesPeers === true) {
      // With TLS 1.2, the handshake completes on our side before the peer checks our certificate. A peer that then
      // closes without sending anything may have rejected the certificate.
      socket.once('end', () => {
        if (socket.bytesRead === 0) this.#options.onRefused(socket, CLOSED_BY_PEER);
      });
    }
    if (refusal !== undefined) this.#refuse(socket, refusal);
    else if (settings.verifyRemoteAddress !== true) this.#options.onSecure(socket);
    else void this.#admitFromItsAddress(socket);
  }

  /**
   * Accepts the client if its certificate is valid for the address from which it connects. The promise never rejects,
   * and nothing is read from the socket before the check has passed.
   */
  async #admitFromItsAddress(socket: TLSSocket): Promise<void> {
    const [certificate] = presentedCertificates(socket);
    const { remoteAddress } = socket;
    const problem =
      certificate === undefined || remoteAddress === undefined
        ? undefined
        : await addressProblem(certificate, remoteAddress);
    if (socket.destroyed) return;
    if (problem === undefined) this.#options.onSecure(socket);
    else this.#refuse(socket, problem);
  }

  #refuse(socket: TLSSocket, reason: string): void {
    this.#options.onRefused(socket, reason);
    socket.destroy();
  }
}

const PLAINTEXT_CODES: ReadonlySet<string> = new Set([
  'ERR_SSL_HTTP_REQUEST',
  'ERR_SSL_HTTPS_PROXY_REQUEST',
  'ERR_SSL_WRONG_VERSION_NUMBER',
  'ERR_SSL_PACKET_LENGTH_TOO_LONG',
  'ERR_SSL_UNEXPECTED_MESSAGE',
]);

/**
 * Describes a failed handshake. It uses Go's text for the errors that operators search for, and OpenSSL's reason for
 * the others.
 */
export function handshakeProblem(error: Error): string {
  const code = 'code' in error ? String(error.code) : '';
  if (PLAINTEXT_CODES.has(code)) return 'tls: first record does not look like a TLS handshake';
  if (code === 'ECONNRESET') return 'EOF';
  if (code === 'ERR_SSL_PEER_DID_NOT_RETURN_A_CERTIFICATE') {
    return "tls: client didn't provide a certificate";
  }
  if (code === 'ERR_TLS_HANDSHAKE_TIMEOUT') return 'i/o timeout';
  const reason = 'reason' in error && typeof error.reason === 'string' ? error.reason : undefined;
  // The client aborted the handshake with an alert, usually because it does not trust the CA that signed our
  // certificate.
  const alert = /\balert (.*)$/.exec(reason ?? '')?.[1];
  if (alert === 'unknown ca') return 'remote error: tls: unknown certificate authority';
  if (alert !== undefined) return `remote error: tls: ${alert}`;
  return `tls: ${reason ?? error.message}`;
}
