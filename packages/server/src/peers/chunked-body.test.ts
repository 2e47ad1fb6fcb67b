/**
 * Tests that written data has been sent by the time `write` returns, in an encoding that both HTTP/1.0 and HTTP/1.1
 * clients can read.
 */
import { createServer, get } from 'node:http';
import type { Server, ServerResponse } from 'node:http';
import { connect } from 'node:net';
import type { AddressInfo } from 'node:net';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { ChunkedBody } from './chunked-body.js';

let server: Server;
let serve: (response: ServerResponse) => void;

beforeEach(async () => {
  server = createServer((_request, response) => {
    serve(response);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
});

afterEach(async () => {
  server.close();
  await once(server, 'close');
});

const port = (): number => (server.address() as AddressInfo).port;
const [small, large] = ['a'.repeat(20), 'b'.repeat(100_000)];

function writeAll(body: ChunkedBody): void {
  for (const piece of [small, large, small]) body.write(Buffer.from(piece));
  body.end();
}

it('arrives as it was written, small pieces and large ones, also before the head was sent', async () => {
  serve = (response) => {
    writeAll(new ChunkedBody(response));
  };
  const asked = get({ host: '127.0.0.1', port: port(), agent: false });
  const [response] = (await once(asked, 'response')) as [NodeJS.ReadableStream];
  expect(await text(response)).toBe(small + large + small);
});

it('has been sent when write returns, because the thread may block next', async () => {
  const sent = new Promise<readonly number[]>((resolve) => {
    serve = (response) => {
      response.flushHeaders();
      const body = new ChunkedBody(response);
      const before = response.socket?.bytesWritten ?? 0;
      body.write(Buffer.from(small));
      resolve([body.writableLength, (response.socket?.bytesWritten ?? 0) - before]);
      body.end();
    };
  });
  get({ host: '127.0.0.1', port: port(), agent: false }).on('response', (r) => r.resume());
  // The chunk framing adds six bytes: the length in hexadecimal, and a CRLF after both the length and the data.
  expect(await sent).toEqual([0, small.length + 6]);
});

it('is sent without chunks to an HTTP/1.0 client', async () => {
  serve = (response) => {
    response.flushHeaders();
    writeAll(new ChunkedBody(response));
  };
  const socket = connect({ host: '127.0.0.1', port: port() });
  socket.write('GET / HTTP/1.0\r\n\r\n');
  const answer = await text(socket);
  expect(answer.slice(answer.indexOf('\r\n\r\n') + 4)).toBe(small + large + small);
});
