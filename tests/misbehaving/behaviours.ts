/**
 * The ways in which a test client misbehaves. Each behaviour draws its parameters from the seed, and runs until its
 * sockets are closed.
 */
import { connect, type Socket } from 'node:net';
import type { Random } from '../chaos/random.js';
import {
  RawConnection,
  grpcMessage,
  headerBlock,
  readSocket,
  type Reading,
} from './raw-connection.js';
import { httpRequests, jsonWatch, requests, streamMessages } from './requests.js';

/** One misbehaving client. It connects to a member at a TCP port of this machine. */
export class RudeClient {
  readonly random: Random;
  readonly token: string | undefined;
  readonly #port: number;
  readonly #sockets = new Set<Socket>();
  readonly #timers: NodeJS.Timeout[] = [];
  /** The randomly chosen parameters of this client's behaviour, for the test's report. */
  readonly choices: string[] = [];

  constructor(random: Random, port: number, token: string | undefined) {
    this.random = random;
    this.#port = port;
    this.token = token;
  }

  choose<T>(options: Readonly<Record<string, () => T>>): T {
    const [name, make] = this.random.pick(Object.entries(options));
    this.choices.push(name);
    return make();
  }

  count(what: string, options: readonly number[]): number {
    const count = this.random.pick(options);
    this.choices.push(`${count} ${what}`);
    return count;
  }

  reading(): Reading {
    const reading = this.random.pick<Reading>([
      'fully',
      'fully',
      'closed window',
      'never',
      'slowly',
    ]);
    this.choices.push(`reading: ${reading}`);
    return reading;
  }

  /** Keeps `count` connections open, and replaces any that the member closes. */
  connections(count: number, use: (socket: Socket) => void, localAddress = '127.0.0.1'): void {
    let open = 0;
    this.every(50, () => {
      for (let made = 0; open < count && made < 200; made++) {
        const socket = connect({ port: this.#port, host: '127.0.0.1', localAddress });
        open += 1;
        this.#sockets.add(socket);
        socket.setNoDelay(true);
        socket.on('error', () => undefined);
        socket.on('close', () => {
          open -= 1;
          this.#sockets.delete(socket);
        });
        use(socket);
      }
    });
  }

  every(periodMs: number, run: () => void): void {
    this.#timers.push(setInterval(run, periodMs));
  }

  /** Calls `run` every 20 ms for each open socket, passing the value that `start` returned for it. */
  repeat<T>(count: number, start: (socket: Socket) => T, run: (made: T) => void): void {
    const all = new Set<T>();
    this.connections(count, (socket) => {
      const made = start(socket);
      all.add(made);
      socket.on('close', () => all.delete(made));
    });
    this.every(20, () => {
      all.forEach(run);
    });
  }

  stop(): void {
    this.#timers.forEach(clearInterval);
    for (const socket of this.#sockets) socket.resetAndDestroy();
  }
}

function httpHead(client: RudeClient, path: string, bodyBytes?: number, more = ''): string {
  const token = client.token === undefined ? '' : `Authorization: ${client.token}\r\n`;
  const [method, length] =
    bodyBytes === undefined ? ['GET', ''] : ['POST', `Content-Length: ${bodyBytes}\r\n`];
  return `${method} ${path} HTTP/1.1\r\nHost: 127.0.0.1\r\n${token}${length}${more}\r\n`;
}

/** Writes the same bytes repeatedly, as fast as the member reads them. */
function pour(
  client: RudeClient,
  count: number,
  start: (socket: Socket) => void,
  bytes: Buffer,
): void {
  const begin = (socket: Socket): Socket => {
    start(socket);
    return socket;
  };
  client.repeat(count, begin, (socket) => {
    for (let n = 0; n < 1000 && !socket.writableNeedDrain; n++) socket.write(bytes);
  });
}

/** A masked text frame that announces `length` bytes. */
function webSocketFrame(payload: Buffer, length = payload.length): Buffer {
  const head = Buffer.alloc(length < 126 ? 6 : 14);
  head.set([0x81, 0x80 | (length < 126 ? length : 127)]);
  if (length >= 126) head.writeUInt32BE(length, 6);
  return Buffer.concat([head, payload]);
}

const UPGRADE =
  'Connection: Upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\n';

function flood(client: RudeClient, head: Buffer, body: Buffer | undefined): void {
  const connections = client.count('connections', [1, 10, 200]);
  const inFlight = Math.ceil(client.count('in flight', [200, 5000, 50_000]) / connections);
  const reading = client.reading();
  const start = (socket: Socket): (() => void) => {
    const connection = new RawConnection(socket, reading);
    let open = 0;
    const fill = (): void => {
      for (let n = 0; n < 2000 && open < inFlight && connection.takes; n++) {
        open += 1;
        connection.open(head, body);
      }
    };
    connection.onStreamEnd = () => {
      open -= 1;
      fill();
    };
    return fill;
  };
  client.repeat(connections, start, (fill) => {
    fill();
  });
}

export const behaviours: Readonly<Record<string, (client: RudeClient) => void>> = {
  'floods with gRPC requests': (client) => {
    const { path, message } = client.choose(requests);
    flood(client, headerBlock(path, client.token), grpcMessage(message));
  },
  'floods with plain HTTP/2 requests': (client) => {
    const { path, body } = client.choose(httpRequests);
    flood(
      client,
      headerBlock(path, client.token, 'GET'),
      body === undefined ? undefined : Buffer.from(body),
    );
  },
  'floods streams with messages': (client) => {
    const { path, message } = client.choose(streamMessages);
    const framed = grpcMessage(message);
    const batch = Buffer.concat(
      Array.from({ length: Math.ceil(8000 / framed.length) }, () => framed),
    );
    const streams = client.count('streams each', [1, 100]);
    const reading = client.reading();
    client.connections(client.count('connections', [1, 20]), (socket) => {
      const connection = new RawConnection(socket, reading);
      const open = (): number =>
        connection.open(headerBlock(path, client.token), batch, false, () => batch);
      connection.onStreamEnd = open;
      for (let n = 0; n < streams; n++) open();
    });
  },
  'opens streams without end': (client) => {
    const { path, message } = client.choose(streamMessages);
    const head = headerBlock(path, client.token);
    const body = client.choose({
      empty: () => undefined,
      'one message each': () => grpcMessage(message),
    });
    const resets = client.choose({ 'kept open': () => false, 'reset at once': () => true });
    const reading = client.reading();
    const start = (socket: Socket): RawConnection => new RawConnection(socket, reading);
    const connections = client.count('connections', [1, 50]);
    client.repeat(connections, start, (connection) => {
      for (let n = 0; n < 1000 / connections && connection.takes; n++) {
        const id = connection.open(head, body, false);
        if (resets) connection.reset(id);
      }
    });
  },
  'leaves gRPC requests unfinished': (client) => {
    const head = headerBlock('/etcdserverpb.KV/Put', client.token);
    const sentBytes = client.count('bytes of each', [10, 200_000, 1_400_000]);
    const body = grpcMessage(Buffer.alloc(1_500_000)).subarray(0, sentBytes);
    const start = (socket: Socket): (() => void) => {
      const connection = new RawConnection(socket, 'fully');
      const ids = Array.from({ length: 40 }, () => connection.open(head, body, false));
      connection.onStreamEnd = () => connection.open(head, body, false);
      // Send another byte occasionally, so that the request seems to make progress.
      return () => {
        if (sentBytes === 10) connection.sendData(client.random.pick(ids), Buffer.of(0));
      };
    };
    client.repeat(client.count('connections', [10, 200]), start, (trickle) => {
      trickle();
    });
  },
  'opens many connections': (client) => {
    const begin = client.choose<(socket: Socket) => unknown>({
      silent: () => () => undefined,
      'with the HTTP/2 preface': () => (socket) => new RawConnection(socket, 'fully'),
      'with one HTTP request': () => (socket) =>
        socket.resume().write(httpHead(client, '/version')),
      'closed at once': () => (socket) => socket.once('connect', () => socket.resetAndDestroy()),
    });
    // Only this flood has an address of its own. A member cannot tell its connections from a new one that shares their address, and may
    // close that one too: see "What is not protected" in docs/reference/limits.md.
    client.connections(4000, begin, '127.0.0.2');
  },
  'pipelines HTTP requests': (client) => {
    const { path, body } = client.choose(httpRequests);
    const bytes = Buffer.from(httpHead(client, path, body?.length) + (body ?? ''));
    const reading = client.reading();
    const start = (socket: Socket): void => {
      readSocket(socket, reading === 'closed window' ? 'never' : reading, () => undefined);
    };
    pour(client, client.count('connections', [1, 20, 300]), start, bytes);
  },
  'leaves HTTP requests unfinished': (client) => {
    const bytes = client.choose({
      head: () => Buffer.from(`GET /version HTTP/1.1\r\nX-Long: ${'x'.repeat(900_000)}`),
      body: () =>
        Buffer.from(
          `${httpHead(client, '/v3/kv/put', 3_500_000)}{"value":"${'A'.repeat(3_000_000)}`,
        ),
      'WebSocket message': () =>
        Buffer.concat([
          Buffer.from(httpHead(client, '/v3/watch', undefined, UPGRADE)),
          webSocketFrame(Buffer.alloc(3_000_000, ' '), 3_500_000),
        ]),
    });
    const start = (socket: Socket): Socket => {
      socket.resume().write(bytes);
      return socket;
    };
    client.repeat(client.count('connections', [20, 600]), start, (socket) => {
      if (!socket.writableNeedDrain && client.random.between(1, 20) === 1) socket.write('A');
    });
  },
  'floods WebSockets': (client) => {
    const [path, text] = client.choose<readonly [string, string]>({
      watchers: () => ['/v3/watch', jsonWatch] as const,
      renewals: () => ['/v3/lease/keepalive', '{"ID":"77"}'] as const,
    });
    const reading = client.reading();
    const start = (socket: Socket): void => {
      readSocket(socket, reading === 'closed window' ? 'never' : reading, () => undefined);
      socket.write(httpHead(client, path, undefined, UPGRADE));
    };
    pour(client, client.count('connections', [1, 100]), start, webSocketFrame(Buffer.from(text)));
  },
};
