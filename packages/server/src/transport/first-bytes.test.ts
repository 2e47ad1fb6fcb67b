/**
 * Tests that no byte is lost when the listener hands a connection to the transport after detecting its protocol.
 * Many clients connect at once. Each sends its call in a second write, with one of three timings, and must get its
 * own message back.
 */
import { connect } from 'node:net';
import { afterEach, expect, it } from 'vitest';
import { silentLogger } from '@kv/base';
import { Listener } from './listener.js';
import { echoTransport } from '../../test/echo-transport.js';

/** macOS limits the listen backlog to 128 (`kern.ipc.somaxconn`), and may reset the connections that do not fit. */
const CLIENTS = process.platform === 'linux' ? 1000 : 100;

const close: (() => Promise<void> | void)[] = [];
afterEach(async () => {
  for (const one of close.splice(0).reverse()) await one();
});

async function serveEcho(kind: 'http2' | 'grpc-js'): Promise<number> {
  const transport = echoTransport(kind, 100);
  const address = { host: '127.0.0.1', port: 0 };
  const listener = await Listener.open({
    address,
    logger: silentLogger,
    connectionsMax: CLIENTS,
  });
  listener.serve({ transport });
  close.push(async () => {
    await Promise.all([listener.close(), transport.stop(0)]);
  });
  return listener.port;
}

/** Builds an HTTP/2 frame (RFC 9113 §4.1) for stream 1 or for the connection itself. */
function frame(type: number, flags: number, payload: Uint8Array): Buffer {
  const isOfConnection = type === 4;
  const head = [0, payload.length >> 8, payload.length & 255, type, flags, 0, 0, 0];
  return Buffer.concat([Buffer.from([...head, isOfConnection ? 0 : 1]), payload]);
}

/** Encodes a string for a literal header field of HPACK (RFC 7541 §6.2.2). */
const literal = (text: string): Buffer => Buffer.from(`${String.fromCharCode(text.length)}${text}`);
const greeting = Buffer.concat([
  Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'),
  frame(4, 0, Buffer.alloc(0)),
]);
const fields = [':method', 'POST', ':scheme', 'http', ':path', '/test.Test/Echo', ':authority'];
const more = ['x', 'content-type', 'application/grpc', 'te', 'trailers'];
const head = Buffer.concat(
  [...fields, ...more].map((text, at) =>
    at % 2 === 0 ? Buffer.concat([Buffer.alloc(1), literal(text)]) : literal(text),
  ),
);
const callOf = (text: string): Buffer =>
  Buffer.concat([
    frame(1, 4, head),
    frame(0, 1, Buffer.concat([Buffer.from([0, 0, 0, 0, text.length]), Buffer.from(text)])),
  ]);

/**
 * When the second write happens: in the same event-loop iteration as the first, in the next iteration, or after the
 * server has responded.
 */
const moments = ['now', 'next turn', 'greeted'] as const;

/** Makes an echo call on a new connection, and resolves when `text` has come back. */
function echoed(port: number, text: string, moment: string | undefined): Promise<string> {
  return new Promise((resolve, reject) => {
    const socket = connect({ port, host: '127.0.0.1', noDelay: true });
    close.push(() => {
      socket.destroy();
    });
    let answer = '';
    socket.on('data', (chunk: Buffer) => {
      answer += chunk.toString('latin1');
      if (answer.includes(text)) resolve(text);
    });
    socket.once('error', reject);
    socket.once('close', () => {
      reject(new Error(`closed before ${text} came back`));
    });
    socket.once('connect', () => {
      socket.write(greeting);
      const send = (): void => void socket.write(callOf(text));
      if (moment === 'now') send();
      else if (moment === 'next turn') setImmediate(send);
      else socket.once('data', send);
    });
  });
}

it.each(['http2', 'grpc-js'] as const)(
  'what clients send behind their first bytes is answered, by %s',
  async (kind) => {
    const port = await serveEcho(kind);
    const texts = Array.from({ length: CLIENTS }, (_, at) => `<call of client ${String(at)}>`);
    const answers = texts.map((text, at) => echoed(port, text, moments[at % moments.length]));
    expect(await Promise.all(answers)).toEqual(texts);
  },
);
