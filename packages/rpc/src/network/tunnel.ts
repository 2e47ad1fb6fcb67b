/** Connects to an HTTP proxy, and opens a tunnel through it with the method CONNECT (RFC 9110, section 9.3.6). */
import type { Socket } from 'node:net';
import { realTime } from '../clock.js';
import { connectVerified } from '../tls/connect.js';
import { withLookup } from './lookup.js';
import { withObstacle } from './obstacle.js';
import { authorityOf, type HostAndPort, type HttpProxy } from './proxy-variables.js';

const { connect, isIP } = process.getBuiltinModule('node:net');

/** The limit for reaching the proxy and receiving its response. */
const SETUP_MS_MAX = 10_000;
const HEAD_BYTES_MAX = 16 * 1024;

/** Resolves with a socket that is connected to the proxy itself, for requests without TLS. */
export const reachProxy = (
  proxy: HttpProxy,
  target: HostAndPort,
  signal: AbortSignal,
): Promise<Socket> =>
  setUp(proxy, target, signal, (socket, done) => {
    socket.once(proxy.scheme === 'https' ? 'secureConnect' : 'connect', done);
  });

/** Resolves with a socket whose other end is `target`. The proxy looks the target's name up. Aborting `signal` ends only the setup. */
export const openTunnel = (
  proxy: HttpProxy,
  target: HostAndPort,
  signal?: AbortSignal,
): Promise<Socket> =>
  setUp(proxy, target, signal, (socket, done) => {
    const authority = authorityOf(target);
    const lines = [`CONNECT ${authority} HTTP/1.1`, `Host: ${authority}`];
    if (proxy.authorization !== undefined)
      lines.push(`Proxy-Authorization: ${proxy.authorization}`);
    socket.write(`${lines.join('\r\n')}\r\n\r\n`);
    let head = '';
    const read = (): void => {
      head += (socket.read() as Buffer | null)?.toString('latin1') ?? '';
      const end = head.indexOf('\r\n\r\n');
      if (end < 0 && head.length <= HEAD_BYTES_MAX) return;
      const status = end < 0 ? undefined : /^HTTP\/1\.\d (\d{3}[ -~]{0,80})/.exec(head)?.[1];
      if (status?.startsWith('2') !== true) {
        socket.destroy(new Error(`it responded with ${status ?? 'something other than HTTP'}`));
        return;
      }
      socket.off('readable', read);
      // An HTTP/2 server speaks first, so its bytes can arrive together with the proxy's response.
      if (head.length > end + 4) socket.unshift(Buffer.from(head.slice(end + 4), 'latin1'));
      done();
    };
    socket.on('readable', read);
  });

async function setUp(
  proxy: HttpProxy,
  target: HostAndPort,
  signal: AbortSignal | undefined,
  begin: (socket: Socket, done: () => void) => void,
): Promise<Socket> {
  signal?.throwIfAborted();
  try {
    const socket = connectTo(proxy);
    const giveUp = (): void => {
      socket.destroy(new Error('it did not respond in time'));
    };
    const cancel = (): void => {
      socket.destroy(new Error('the attempt was cancelled'));
    };
    const timer = realTime.setTimeout(giveUp, SETUP_MS_MAX).unref();
    signal?.addEventListener('abort', cancel);
    await new Promise<void>((resolve, reject) => {
      socket.on('error', reject).once('close', () => {
        reject(new Error('it closed the connection'));
      });
      begin(socket, resolve);
    }).finally(() => {
      realTime.clearTimeout(timer);
      signal?.removeEventListener('abort', cancel);
    });
    return socket;
  } catch (cause) {
    // The error has no code. A refusal by the proxy must not be taken for a sign that the target is down.
    const { message, code } = cause as NodeJS.ErrnoException;
    const error = new Error(
      `cannot reach ${authorityOf(target)} through the proxy ${authorityOf(proxy)} that ${proxy.variable} names: ${message || String(code)}. To connect directly, add ${target.host} to NO_PROXY`,
      { cause },
    );
    throw withObstacle(error, 'proxy');
  }
}

function connectTo({ scheme, host, port }: HttpProxy): Socket {
  if (scheme === 'http') return withLookup((lookup) => connect({ host, port, ...lookup }), port);
  if (scheme !== 'https') throw new Error(`the scheme ${scheme} is not supported`);
  const name = isIP(host) === 0 ? { servername: host } : {};
  return withLookup((lookup) => connectVerified({ host, port, ...name, ...lookup }), port);
}
