/** Goal: a stream's body arrives whole, however the socket cuts it, and a broken one ends the stream. Method: every cut, and a raw server. */
import { once } from 'node:events';
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { HttpClient } from './http-client.js';
import { StreamReader } from './stream-reader.js';

const HEAD = 'HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n';
const BODY = `2\r\n\r\n\r\n1A;name=value\r\n${'x'.repeat(26)}\r\n00b \r\nhello world\r\n0\r\n\r\n`;

function read(pieces: readonly string[]) {
  const chunks: Buffer[] = [];
  const ends: unknown[] = [];
  let head = '';
  const reader = new StreamReader((bytes) => {
    head += bytes.toString();
    if (head !== HEAD) return;
    reader.takeOver({
      chunk: (piece) => chunks.push(piece),
      ended: (error) => ends.push(error?.message),
    });
  });
  const buffer = reader.onread.buffer as Buffer;
  for (const piece of pieces) reader.onread.callback(buffer.write(piece), buffer);
  return { head, body: chunks.join(''), ends };
}

it('gives Node the head and the listener the body, wherever two reads end', () => {
  const all = HEAD + BODY;
  const expected = { head: HEAD, body: `\r\n${'x'.repeat(26)}hello world`, ends: [undefined] };
  for (let a = 1; a < all.length; a++) {
    for (let b = a + 1; b < all.length; b++) {
      const got = read([all.slice(0, a), all.slice(a, b), all.slice(b)]);
      if (JSON.stringify(got) !== JSON.stringify(expected)) expect(got).toEqual(expected);
    }
  }
  expect(read([all])).toEqual(expected);
});

it.each(['\r\n', 'x\r\n', ';\r\n', '-1\r\n', '1\r\nab\r\n', 'fffffffffff\r\n'])(
  'ends once with an error at %j',
  (body) => {
    expect(read([HEAD, body, BODY]).ends).toEqual([
      'the chunked encoding of the stream is invalid',
    ]);
  },
);

async function stream(respond: (socket: Socket) => void) {
  const server = createServer((socket) =>
    socket.once('data', () => {
      respond(socket);
    }),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  let text = '';
  return new Promise((resolve) => {
    new HttpClient().open(
      url,
      {},
      {
        opened: () => (text += 'opened '),
        refused: (status, body) => (text += `${status} ${body}`),
        chunk: (bytes) => (text += Buffer.from(bytes).toString()),
        ended: (error) => {
          resolve([text, error !== undefined]);
        },
      },
    );
  });
}

it.each([
  ['a whole body', `${HEAD}2\r\nab\r\n0\r\n\r\n`, ['opened ab', false]],
  ['a connection that ends in the body', `${HEAD}2\r\nab\r\n`, ['opened ab', false]],
  ['a body without chunks', 'HTTP/1.0 200 OK\r\n\r\nab', ['opened ab', false]],
  [
    'an interim response',
    `HTTP/1.1 103 Hints\r\n\r\n${HEAD}2\r\nab\r\n0\r\n\r\n`,
    ['opened ab', false],
  ],
  ['something other than HTTP', 'SSH-2.0\r\n\r\n', ['', true]],
])('handles %s', async (_, response, expected) => {
  expect(await stream((socket) => socket.end(response))).toEqual(expected);
});

it('reports the text of a refusal', async () => {
  const response = `${HEAD.replace('200 OK', '410 Gone')}4\r\ngone\r\n0\r\n\r\n`;
  expect(await stream((socket) => socket.write(response))).toEqual(['410 gone', false]);
});
