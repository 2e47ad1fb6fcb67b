/** How a transport stops: politely for a while, then at once. */
import { once } from 'node:events';
import { expect } from 'vitest';
import { RpcCode } from '../errors.js';
import type { UnaryCall } from '../server/handler.js';
import { BIDI_PATH, UNARY_PATH } from './bench.js';
import { bytes, deferred, text } from './deferred.js';
import { FrameType } from './frame-socket.js';
import { echo, recorder, replyEmpty } from './handlers.js';
import { Http2Call } from './http2-call.js';
import type { TransportCheck } from './transport-contract.js';
import { unary } from './unary-checks.js';

const LONG_MS = 60_000;

export const lifecycleChecks: readonly TransportCheck[] = [
  {
    name: 'bytes of a connection that were read and put back are served',
    async run(bench) {
      await bench.serve({
        putBack: true,
        unary: echo,
      });
      const first = new Http2Call(bench.http2(), UNARY_PATH).message(bytes('one')).end();
      expect((await first.result).messages.map(text)).toEqual(['one']);
      const frames = await bench.greeted();
      frames.call(1, UNARY_PATH, bytes('two'));
      expect(await frames.streamEnd(1)).toEqual({ reset: undefined });
    },
  },
  {
    name: 'stop without connections resolves at once, and again',
    async run(bench) {
      await bench.serve({});
      await bench.transport.stop(LONG_MS);
      await bench.transport.stop(LONG_MS);
    },
  },
  {
    name: 'a graceful stop sends GOAWAY and lets calls end',
    async run(bench) {
      const held = deferred<UnaryCall>();
      await bench.serve({
        unary: (call) => {
          held.resolve(call);
        },
      });
      const session = bench.http2();
      const goaway = new Promise<number>((resolve) => session.once('goaway', resolve));
      const call = new Http2Call(session, UNARY_PATH).message(bytes('')).end();
      const server = await held.promise;
      const stopped = bench.transport.stop(LONG_MS);
      expect(await goaway).toBe(0);
      expect(server.cancelled).toBe(false);
      server.reply(bytes('finished'));
      expect((await call.result).messages.map(text)).toEqual(['finished']);
      await stopped;
    },
  },
  {
    name: 'a graceful stop ends idle connections at once',
    async run(bench) {
      await bench.serve({ unary: replyEmpty });
      const session = bench.http2();
      await new Http2Call(session, UNARY_PATH).message(bytes('')).end().result;
      const closed = once(session, 'close');
      await bench.transport.stop(LONG_MS);
      await closed;
    },
  },
  {
    name: 'what is left after the grace is cut, and its calls are cancelled',
    async run(bench) {
      const { handler, started, cancelled } = recorder();
      await bench.serve({ bidi: handler });
      const call = new Http2Call(bench.http2(), BIDI_PATH).message(bytes(''));
      const server = await started;
      await bench.transport.stop(50);
      await cancelled;
      expect(server.cancelled).toBe(true);
      expect((await call.result).grpcStatus).not.toBe(RpcCode.ok);
    },
  },
  {
    name: 'a second stop with a shorter grace wins',
    async run(bench) {
      const { handler, started } = recorder();
      await bench.serve({ bidi: handler });
      new Http2Call(bench.http2(), BIDI_PATH).message(bytes(''));
      await started;
      const patient = bench.transport.stop(LONG_MS);
      await bench.transport.stop(0);
      await patient;
    },
  },
  {
    name: 'a connection that comes after stop is closed',
    async run(bench) {
      await bench.serve({});
      await bench.transport.stop(0);
      const frames = await bench.greeted();
      await frames.end();
    },
  },
  {
    name: 'a connection on which nothing ever came is closed by stop',
    async run(bench) {
      await bench.serve({ unary: replyEmpty });
      const silent = await bench.frames();
      await unary(bench.grpcClient(), bytes(''));
      await bench.transport.stop(50);
      await silent.end();
    },
  },
  {
    name: 'a server ping that is not answered ends the connection',
    async run(bench) {
      const { handler, cancelled } = recorder();
      await bench.serve({
        bidi: handler,
        limits: { keepaliveIntervalMs: 30, keepaliveTimeoutMs: 30 },
      });
      const frames = await bench.greeted();
      frames.open(1, BIDI_PATH);
      await frames.nextOf(FrameType.ping);
      await cancelled;
      await frames.end();
    },
  },
];
