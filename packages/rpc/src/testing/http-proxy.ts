/** An HTTP proxy for tests. It takes every host name for 127.0.0.1, so a name that only it knows proves that a connection went through it. */
import { once } from 'node:events';
import { createServer, request, type IncomingMessage } from 'node:http';
import { connect, type AddressInfo, type Socket } from 'node:net';
import { pipeline } from 'node:stream';

export interface TestProxy {
  /** `127.0.0.1:PORT`. */
  readonly address: string;
  /** The method and target of each request, such as `CONNECT member.test:2379`. */
  readonly requests: readonly string[];
  close(): void;
}

const ignore = (): void => undefined;

/** With `login`, which is `user:password`, requests without those credentials get the status 407. */
export async function startHttpProxy(login?: string): Promise<TestProxy> {
  const requests: string[] = [];
  const sockets = new Set<Socket>();
  const admits = ({ method = '', url = '', headers }: IncomingMessage): boolean => {
    requests.push(`${method} ${url}`);
    return login === undefined || headers['proxy-authorization'] === `Basic ${btoa(login)}`;
  };
  const server = createServer((incoming, response) => {
    const url = URL.parse(incoming.url ?? '');
    if (!admits(incoming) || url === null) {
      response.writeHead(url === null ? 400 : 407).end();
      return;
    }
    const { method, headers } = incoming;
    const target = { host: '127.0.0.1', port: url.port, path: url.pathname + url.search };
    const outgoing = request({ ...target, method, headers, agent: false }, (received) => {
      response.writeHead(received.statusCode ?? 502, received.headers).flushHeaders();
      pipeline(received, response, ignore);
    });
    incoming.pipe(outgoing.on('error', () => response.destroy()));
  });
  server.on('connection', (socket) => sockets.add(socket.on('error', ignore)));
  server.on('connect', (incoming, socket) => {
    if (!admits(incoming)) {
      socket.end('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n');
      return;
    }
    const target = connect(Number(incoming.url?.split(':').at(-1)), '127.0.0.1', () => {
      socket.write('HTTP/1.1 200 OK\r\n\r\n');
    });
    pipeline(socket, target, socket, ignore);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return {
    address: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    requests,
    close() {
      server.close();
      for (const socket of sockets) socket.destroy();
    },
  };
}
