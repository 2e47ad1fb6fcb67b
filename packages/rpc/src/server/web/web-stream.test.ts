/**
 * Goal: a request that is not gRPC gets a complete response by the rules of HTTP/2, or none. Method: raw frames on a
 * real socket, as a conformance tester would send them.
 */
import { afterEach, expect, it } from 'vitest';
import { Http2Transport } from '../http2-transport.js';
import { TransportBench } from '../../testing/bench.js';
import {
  ErrorCode,
  Flag,
  FrameType,
  headerBlock,
  setting,
  uint32,
} from '../../testing/frame-socket.js';
import type { FrameSocket } from '../../testing/frame-socket.js';
import type { WebHandler, WebRequest } from './web-request.js';

const served: WebRequest[] = [];
let bench: TransportBench | undefined;

afterEach(async () => {
  served.length = 0;
  await bench?.close();
});

const page: WebHandler = (request) => {
  served.push(request);
  request.respond(200, [['content-type', 'text/plain']], false);
  request.write(Buffer.from('hello'));
  request.end();
};

async function open(handler: WebHandler, ...settings: readonly Buffer[]): Promise<FrameSocket> {
  bench = new TransportBench(
    (given) =>
      new Http2Transport({
        ...given,
        limits: { ...given.limits, concurrentStreamsMax: 100 },
        onWebRequest: handler,
      }),
  );
  await bench.serve({});
  const client = await bench.frames();
  client.greet(...settings);
  return client;
}

const head = (method: string, ...more: readonly (readonly [string, string])[]): Buffer =>
  headerBlock([[':method', method], [':scheme', 'http'], [':path', '/'], ...more]);
const both = Flag.endHeaders | Flag.endStream;

it('GET / gets fields, a body and an end', async () => {
  const client = await open(page);
  client.send(FrameType.headers, both, 1, head('GET'));
  await client.next(({ type }) => type === FrameType.headers);
  const { payload } = await client.next(({ type }) => type === FrameType.data);
  expect(payload.toString()).toBe('hello');
  expect(await client.streamEnd(1)).toEqual({ reset: undefined });
});

it('streams over the limit are refused, also those of requests that could be answered at once', async () => {
  const client = await open(page);
  for (let id = 1; id <= 201; id += 2)
    client.send(FrameType.headers, Flag.endHeaders, id, head('GET'));
  const { streamId, payload } = await client.next(({ type }) => type === FrameType.rstStream);
  expect([streamId, payload]).toEqual([201, uint32(ErrorCode.refusedStream)]);
  expect(served).toHaveLength(0);
});

it('a body of another length than announced is an error of its stream, and reaches nobody', async () => {
  const client = await open(page);
  client.send(FrameType.headers, Flag.endHeaders, 1, head('POST', ['content-length', '1']));
  client.send(FrameType.data, Flag.endStream, 1, Buffer.from('test'));
  client.send(FrameType.headers, Flag.endHeaders, 3, head('PUT', ['content-length', '9']));
  client.send(FrameType.data, Flag.endStream, 3, Buffer.from('test'));
  for (const id of [1, 3]) {
    expect(await client.streamEnd(id)).toEqual({ reset: ErrorCode.protocolError });
  }
  expect(served).toHaveLength(0);
});

it('DATA keeps to the window of the client', async () => {
  const initialWindowSize = 4;
  const client = await open(page, setting(initialWindowSize, 3));
  client.send(FrameType.headers, both, 1, head('GET'));
  const first = await client.next(({ type }) => type === FrameType.data);
  expect(first.payload.toString()).toBe('hel');
  client.send(FrameType.windowUpdate, 0, 1, uint32(10));
  const rest = await client.next(({ type }) => type === FrameType.data);
  expect(rest.payload.toString()).toBe('lo');
});

it('a body that comes slowly is read as it comes, and a client that leaves is reported', async () => {
  const pieces: string[] = [];
  let left = (): void => undefined;
  const gone = new Promise<void>((resolve) => {
    left = resolve;
  });
  const client = await open((request) => {
    request.onGone(left);
    const echo = async (): Promise<void> => {
      request.respond(200, [], false);
      for (let piece = await request.read(); piece !== undefined; piece = await request.read()) {
        pieces.push(Buffer.from(piece).toString());
        request.write(piece);
      }
    };
    echo().catch((error: unknown) => pieces.push(String(error)));
  });
  client.send(FrameType.headers, Flag.endHeaders, 1, head('POST'));
  for (const text of ['one', 'two']) {
    client.send(FrameType.data, 0, 1, Buffer.from(text));
    const { payload } = await client.next(({ type }) => type === FrameType.data);
    expect(payload.toString()).toBe(text);
  }
  client.send(FrameType.rstStream, 0, 1, uint32(ErrorCode.cancel));
  await gone;
  await Promise.resolve();
  expect(pieces).toEqual(['one', 'two', 'Error: the client is gone']);
});
