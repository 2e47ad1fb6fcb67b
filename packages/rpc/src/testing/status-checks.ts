/** Checks the statuses that the gRPC layer sends by itself, with the texts of grpc-go that etcd's clients see. */
import { gzipSync } from 'node:zlib';
import { expect } from 'vitest';
import { RpcCode } from '../errors.js';
import { TEST_SERVICE, UNARY_PATH } from './bench.js';
import { bytes } from './deferred.js';
import { exchangeCheck } from './exchange-check.js';
import { grpcMessage } from './frame-socket.js';
import { echo } from './handlers.js';
import { Http2Call } from './http2-call.js';
import type { TransportCheck } from './transport-contract.js';

function unimplemented(name: string, path: string, words: string): TransportCheck {
  return {
    name,
    async run(bench) {
      await bench.serve({ unary: echo });
      const session = bench.http2();
      const result = await new Http2Call(session, path).message(bytes('')).end().result;
      expect(result).toMatchObject({
        httpStatus: 200,
        grpcStatus: RpcCode.unimplemented,
        grpcMessage: words,
      });
      // The connection lives.
      const next = await new Http2Call(session, UNARY_PATH).message(bytes('x')).end().result;
      expect(next.grpcStatus).toBe(RpcCode.ok);
    },
  };
}

/** An invalid `grpc-timeout`, to which grpc-go responds with HTTP 400 and status 13. */
function badTimeout(value: string): TransportCheck {
  return exchangeCheck(
    `grpc-timeout "${value}" is refused with HTTP 400`,
    { headers: { 'grpc-timeout': value } },
    {
      httpStatus: 400,
      grpcStatus: RpcCode.internal,
      grpcMessage: expect.stringMatching(/^malformed grpc-timeout: /),
    },
  );
}

function badContentType(value: string): TransportCheck {
  const grpcMessage = `invalid gRPC request content-type "${value}"`;
  return exchangeCheck(
    `content-type "${value}" is refused with HTTP 415 and status 3`,
    { headers: { 'content-type': value } },
    { httpStatus: 415, grpcStatus: RpcCode.invalidArgument, grpcMessage },
  );
}

function goodContentType(value: string): TransportCheck {
  const contentType: unknown = expect.stringMatching(/^application\/grpc/);
  return exchangeCheck(
    `content-type "${value}" is served`,
    { headers: { 'content-type': value }, body: grpcMessage(bytes('x')) },
    { httpStatus: 200, grpcStatus: RpcCode.ok, contentType },
  );
}

export const statusChecks: readonly TransportCheck[] = [
  unimplemented('an unknown service is UNIMPLEMENTED', '/a.B/C', 'unknown service a.B'),
  unimplemented(
    'an unknown method of a known service is UNIMPLEMENTED',
    `/${TEST_SERVICE}/Nope`,
    `unknown method Nope for service ${TEST_SERVICE}`,
  ),
  unimplemented(
    'a path without two parts is UNIMPLEMENTED',
    '/alone',
    'malformed method name: "/alone"',
  ),
  unimplemented('the root path is UNIMPLEMENTED', '/', 'malformed method name: "/"'),
  unimplemented('of more than two parts the last is the method', '/a/b/c', 'unknown service a/b'),
  {
    name: 'a method that looks like a member of every object is unknown',
    async run(bench) {
      await bench.serve({ unary: echo });
      for (const method of ['constructor', '__proto__', 'toString']) {
        const result = await new Http2Call(bench.http2(), `/${TEST_SERVICE}/${method}`).end()
          .result;
        expect(result.grpcStatus).toBe(RpcCode.unimplemented);
      }
    },
  },
  badContentType('application/json'),
  badContentType('application/grpc-web'),
  badContentType('Application/GRPC'),
  goodContentType('application/grpc'),
  goodContentType('application/grpc+proto'),
  goodContentType('application/grpc;charset=utf-8'),
  badTimeout(''),
  badTimeout('1'),
  badTimeout('-1S'),
  badTimeout('1x'),
  badTimeout('99999999999H'),
  {
    name: 'a timeout of years is a timeout of years',
    async run(bench) {
      const remaining: number[] = [];
      await bench.serve({
        unary: (call) => {
          remaining.push((call.deadlineMs ?? 0) - performance.now());
          echo(call);
        },
      });
      const session = bench.http2();
      for (const value of ['99999999H', '5000000S', '99999999M']) {
        await new Http2Call(session, UNARY_PATH, { 'grpc-timeout': value }).message(bytes('')).end()
          .result;
      }
      for (const ms of remaining) expect(ms).toBeGreaterThan(4_000_000_000);
      expect(remaining).toHaveLength(3);
    },
  },
  {
    name: 'a timeout of zero has passed',
    async run(bench) {
      await bench.serve({ unary: () => undefined });
      const result = await new Http2Call(bench.http2(), UNARY_PATH, { 'grpc-timeout': '0S' })
        .message(bytes(''))
        .end().result;
      expect(result.grpcStatus).toBe(RpcCode.deadlineExceeded);
    },
  },
  exchangeCheck(
    'a request that is not a POST is refused with HTTP 405',
    { headers: { ':method': 'PUT' } },
    { httpStatus: 405, grpcStatus: RpcCode.internal },
  ),
  exchangeCheck(
    'a missing te header is accepted',
    { headers: { te: undefined } },
    { grpcStatus: RpcCode.ok },
  ),
  exchangeCheck(
    'binary metadata that is not base64 is refused with HTTP 400',
    { headers: { 'x-bin': '@@@' } },
    { httpStatus: 400, grpcStatus: RpcCode.internal },
  ),
  exchangeCheck(
    'gzip requests are served',
    { headers: { 'grpc-encoding': 'gzip' }, body: grpcMessage(gzipSync('squeezed'), 1) },
    { grpcStatus: RpcCode.ok, messages: [Buffer.from('squeezed')] },
  ),
  exchangeCheck(
    'broken gzip is INTERNAL',
    { headers: { 'grpc-encoding': 'gzip' }, body: grpcMessage(bytes('not gzip'), 1) },
    {
      grpcStatus: RpcCode.internal,
      grpcMessage: expect.stringMatching(/^grpc: failed to decompress the message/),
    },
  ),
  {
    name: 'a small message that unpacks to more than the limit is RESOURCE_EXHAUSTED',
    async run(bench) {
      await bench.serve({ unary: echo, limits: { receiveMessageBytesMax: 100_000 } });
      const bomb = gzipSync(new Uint8Array(10_000_000));
      const result = await new Http2Call(bench.http2(), UNARY_PATH, { 'grpc-encoding': 'gzip' })
        .write(grpcMessage(bomb, 1))
        .end().result;
      expect(result.grpcStatus).toBe(RpcCode.resourceExhausted);
    },
  },
  exchangeCheck(
    'an unknown encoding of a compressed message is UNIMPLEMENTED',
    { headers: { 'grpc-encoding': 'zstd' }, body: grpcMessage(bytes('x'), 1) },
    {
      grpcStatus: RpcCode.unimplemented,
      grpcMessage: 'grpc: Decompressor is not installed for grpc-encoding "zstd"',
    },
  ),
];
