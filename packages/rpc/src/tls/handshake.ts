/** Takes the verdict on a peer's certificates away from OpenSSL. This is the only file that uses undocumented parts of Node's TLS sockets. */
import { Socket } from 'node:net';
import { TLSSocket, type TLSSocketOptions } from 'node:tls';

interface Internals {
  readonly _handle: { verifyError: () => Error | null; onerror: (error: Error) => void };
  secureConnecting: boolean;
  _releaseControl(): void;
}

/**
 * Makes a client ask `verdict` when the handshake completes. Node then refuses the server in its usual way: before it announces the
 * connection, and before any application data pass in either direction.
 *
 * Node has no public option for this. The alternative, `rejectUnauthorized: false`, would announce unverified connections to every
 * listener. If a version of Node stops calling the method that is replaced here, OpenSSL's verdict applies. The caller must also pass
 * `verdict` as `checkServerIdentity`, so that the server then needs both.
 */
export function replaceVerdict(socket: TLSSocket, verdict: () => Error | undefined): void {
  let handshakes = 0;
  socket.prependListener('secure', () => {
    handshakes += 1;
    const error = handshakes === 1 ? verdict() : new Error('tls: no renegotiation');
    const { _handle: handle } = socket as unknown as { _handle?: Internals['_handle'] | null };
    // Bun emits the event also after it has refused the server and closed the socket, whose handle is then null.
    if (handle) handle.verifyError = () => error ?? null;
  });
}

/** Returns an error message if this Node lacks the parts that {@link acceptUnverified} needs. A server must then refuse to start with TLS. */
export function acceptProblem(): string | undefined {
  const probe = new TLSSocket(new Socket(), { isServer: true });
  const internals = probe as unknown as Partial<Internals>;
  const isKnown =
    typeof internals._handle?.onerror === 'function' &&
    typeof internals._releaseControl === 'function' &&
    typeof internals.secureConnecting === 'boolean';
  probe.destroy();
  if (isKnown) return undefined;
  return `cannot serve TLS on Node ${process.versions.node}, whose TLS sockets differ from those of the tested versions; use Node 26, which the archive contains`;
}

/**
 * Starts the server's side of a handshake. With `requestCert`, the event `secure` means that the client has presented a certificate and
 * holds its key. The caller must then verify the chain before it reads from the socket.
 */
export function acceptUnverified(plain: Socket, options: TLSSocketOptions): TLSSocket {
  // Outside of a `tls.Server`, `rejectUnauthorized` only sends an alert to a client that has no certificate.
  const socket = new TLSSocket(plain, { ...options, isServer: true, rejectUnauthorized: true });
  const internals = socket as unknown as Internals;
  if (options.requestCert === true) holdBackChainError(socket, plain);
  socket.once('secure', () => {
    // As `tls.Server` does: report later errors as events, and let `node:http2` see that the socket is ready.
    internals._releaseControl();
    internals.secureConnecting = false;
  });
  return socket;
}

/** This is far more than the messages that follow a client's certificate. */
const REST_OF_HANDSHAKE_BYTES_MAX = 64 * 1024;
const CHECK_INTERVAL_MS = 10;

/**
 * OpenSSL still tries to verify the client's chain. If it picks the wrong one of two CAs, the signature error stays in its queue, and
 * Node takes that for a failed handshake when the client's next message is in a later packet.
 *
 * A real failure can look the same, but OpenSSL never completes a handshake after one. So the first error from below the TLS layer is
 * held back, and dropped only if the handshake completes. After a real failure, Node would buffer all further input, hence the limit.
 */
function holdBackChainError(socket: TLSSocket, plain: Socket): void {
  const { _handle: handle } = socket as unknown as Internals;
  const onerror = handle.onerror.bind(handle);
  handle.onerror = (error) => {
    handle.onerror = onerror;
    const report = (): void => {
      onerror(error);
    };
    if (!error.message.includes(':error:') || error.message.includes(':SSL routines:')) {
      report();
      return;
    }
    const limit = plain.bytesRead + REST_OF_HANDSHAKE_BYTES_MAX;
    const timer = setInterval(() => {
      if (plain.bytesRead > limit) report();
    }, CHECK_INTERVAL_MS).unref();
    const stop = (): void => {
      clearInterval(timer);
      socket.off('end', report);
    };
    socket.once('end', report).once('secure', stop).once('close', stop);
  };
  socket.once('secure', () => {
    handle.onerror = onerror;
  });
}
