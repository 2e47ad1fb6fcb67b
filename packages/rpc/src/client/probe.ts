/**
 * Finds out why an endpoint cannot be used, by connecting as a transport would and looking at the first bytes.
 * Transports do not always learn the reason: grpc-js hides it, and a server that requires TLS just closes a plaintext
 * connection.
 */
import { connect, type Socket } from 'node:net';
import { FrameType, CLIENT_PREFACE } from '../http2/frame.js';
import { withLookup } from '../network/lookup.js';
import { withObstacle } from '../network/obstacle.js';
import { ConnectionError, connectionError } from './connection-error.js';
import type { Endpoint, TlsOptions } from './port.js';
import { connectTls } from './tls.js';

/** The time limit of a probe. */
const PROBE_MS_MAX = 2_000;
/** HTTP/2 preface and empty SETTINGS (RFC 9113 §3.4): what a server waits for before it speaks. */
const greeting = Buffer.concat([
  CLIENT_PREFACE,
  Buffer.from([0, 0, 0, FrameType.settings, 0, 0, 0, 0, 0]),
]);

/** Resolves with undefined if the server does respond in HTTP/2. */
export async function probe(
  endpoint: Endpoint,
  tls: TlsOptions,
): Promise<ConnectionError | undefined> {
  const plain = (): Socket =>
    withLookup((lookup) => connect({ ...addressOf(endpoint), ...lookup }), portOf(endpoint));
  const problem = endpoint.secure
    ? await firstAnswer(secure(endpoint, tls), 'secureConnect')
    : await firstAnswer(plain(), 'connect');
  if (problem === undefined || problem.code !== undefined) return problem;
  if (endpoint.secure) {
    // A server without TLS also closes the connection when it gets a handshake.
    const speaksPlainly = (await firstAnswer(plain(), 'connect')) === undefined;
    return speaksPlainly
      ? new ConnectionError('tlsNotSupported', 'the server does not speak TLS', { cause: problem })
      : problem;
  }
  return (await speaksTls(endpoint))
    ? new ConnectionError('tlsRequired', 'the server speaks TLS, and this connection does not', {
        cause: problem,
      })
    : problem;
}

function addressOf({
  address,
}: Endpoint): { readonly path: string } | { readonly host: string; readonly port: number } {
  return address.kind === 'unix'
    ? { path: address.path }
    : { host: address.host, port: address.port };
}

const portOf = ({ address }: Endpoint): number | undefined =>
  address.kind === 'unix' ? undefined : address.port;

const secure = (endpoint: Endpoint, tls: TlsOptions): Socket =>
  withLookup(
    (lookup) => connectTls({ ...addressOf(endpoint), ...lookup }, endpoint, tls),
    portOf(endpoint),
  );

/** Whether the endpoint responds to a TLS handshake. Its certificate is not verified. */
async function speaksTls(endpoint: Endpoint): Promise<boolean> {
  const socket = secure(endpoint, { insecureSkipVerify: true });
  return new Promise((resolve) => {
    const finish = (answer: boolean): void => {
      socket.destroy();
      resolve(answer);
    };
    socket.setTimeout(PROBE_MS_MAX, () => {
      finish(false);
    });
    socket.once('secureConnect', () => {
      finish(true);
    });
    socket.once('error', (error) => {
      // A server that refuses our certificate has already spoken TLS.
      finish(connectionError(error).code === 'clientCertificateRefused');
    });
    socket.once('close', () => {
      finish(false);
    });
  });
}

function firstAnswer(socket: Socket, connected: string): Promise<ConnectionError | undefined> {
  return new Promise((resolve) => {
    const finish = (problem: ConnectionError | undefined): void => {
      socket.destroy();
      resolve(problem);
    };
    socket.setTimeout(PROBE_MS_MAX, () => {
      finish(new ConnectionError(undefined, `no answer within ${PROBE_MS_MAX} ms`));
    });
    socket.once(connected, () => socket.write(greeting));
    socket.once('data', (bytes: Buffer) => {
      if (bytes[3] === FrameType.settings && bytes[0] === 0) finish(undefined);
      else finish(new ConnectionError(undefined, 'the server does not speak HTTP/2'));
    });
    socket.on('error', (error) => {
      finish(connectionError(error));
    });
    socket.once('close', () => {
      const error = new ConnectionError(undefined, 'connection closed by the server');
      finish(withObstacle(error, 'closedByServer'));
    });
  });
}
