/** Length-prefixed messages: sizes, flags, and pieces of any length. */
import { expect } from 'vitest';
import { RpcCode } from '../errors.js';
import { BIDI_PATH, UNARY_PATH } from './bench.js';
import { bytes, text } from './deferred.js';
import { exchangeCheck } from './exchange-check.js';
import { Flag, FrameType, grpcMessage } from './frame-socket.js';
import { echo, endAtHalfClose, recorder } from './handlers.js';
import { Http2Call } from './http2-call.js';
import type { TransportCheck } from './transport-contract.js';

const LIMIT = 2 * 1024 * 1024;

export const framingChecks: readonly TransportCheck[] = [
  {
    name: 'a message of exactly the limit is served',
    async run(bench) {
      await bench.serve({
        unary: (call) => {
          call.reply(bytes(String(call.request.length)));
        },
      });
      const result = await new Http2Call(bench.http2(), UNARY_PATH)
        .message(new Uint8Array(LIMIT))
        .end().result;
      expect(result.messages.map(text)).toEqual([String(LIMIT)]);
    },
  },
  {
    name: 'a message over the limit is RESOURCE_EXHAUSTED with both numbers',
    async run(bench) {
      await bench.serve({ unary: echo });
      const result = await new Http2Call(bench.http2(), UNARY_PATH)
        .message(new Uint8Array(LIMIT + 1))
        .end().result;
      expect(result).toMatchObject({
        grpcStatus: RpcCode.resourceExhausted,
        grpcMessage: `grpc: received message larger than max (${LIMIT + 1} vs. ${LIMIT})`,
      });
    },
  },
  {
    name: 'the size is judged by the prefix, before the bytes have come',
    async run(bench) {
      await bench.serve({ unary: echo });
      const result = await new Http2Call(bench.http2(), UNARY_PATH).write(
        grpcMessage(bytes(''), 0, 0xffff_ffff),
      ).result;
      expect(result).toMatchObject({
        grpcStatus: RpcCode.resourceExhausted,
        grpcMessage: `grpc: received message larger than max (4294967295 vs. ${LIMIT})`,
      });
    },
  },
  {
    name: 'a message over the limit in a stream cancels the call',
    async run(bench) {
      const { handler, cancelled } = recorder();
      await bench.serve({ bidi: handler });
      const result = await new Http2Call(bench.http2(), BIDI_PATH)
        .message(bytes('fine'))
        .write(grpcMessage(bytes(''), 0, LIMIT + 1)).result;
      expect(result.grpcStatus).toBe(RpcCode.resourceExhausted);
      await cancelled;
    },
  },
  {
    name: 'a message in frames of one byte is served',
    async run(bench) {
      await bench.serve({ unary: echo });
      const frames = await bench.greeted();
      const message = bytes('one byte at a time, as slowly as anyone can');
      frames.open(1, UNARY_PATH);
      for (const byte of grpcMessage(message))
        frames.send(FrameType.data, 0, 1, Buffer.from([byte]));
      frames.send(FrameType.data, Flag.endStream, 1, Buffer.alloc(0));
      const reply = await frames.next((f) => f.type === FrameType.data && f.streamId === 1);
      expect(text(reply.payload.subarray(5))).toBe(text(message));
    },
  },
  {
    name: 'two messages in one frame, and one message over two frames, are the same messages',
    async run(bench) {
      const seen: string[] = [];
      await bench.serve({
        bidi: (call) => {
          call.onMessage((message) => seen.push(text(message)));
          endAtHalfClose(call);
        },
      });
      const both = Buffer.concat([grpcMessage(bytes('first')), grpcMessage(bytes('second'))]);
      for (let cut = 1; cut < both.length; cut += 3) {
        const frames = await bench.greeted();
        frames.open(1, BIDI_PATH);
        frames.send(FrameType.data, 0, 1, both.subarray(0, cut));
        frames.send(FrameType.data, Flag.endStream, 1, both.subarray(cut));
        await frames.streamEnd(1);
        expect(seen.splice(0)).toEqual(['first', 'second']);
      }
    },
  },
  {
    name: 'no message for a unary call is UNKNOWN "EOF"',
    async run(bench) {
      await bench.serve({ unary: echo });
      const result = await new Http2Call(bench.http2(), UNARY_PATH).end().result;
      expect(result).toMatchObject({ grpcStatus: RpcCode.unknown, grpcMessage: 'EOF' });
    },
  },
  exchangeCheck(
    'a message cut short by the half-close is UNKNOWN "unexpected EOF"',
    { body: grpcMessage(bytes('short'), 0, 100) },
    { grpcStatus: RpcCode.unknown, grpcMessage: 'unexpected EOF' },
  ),
  exchangeCheck(
    'a compressed message without an encoding is INTERNAL',
    { body: grpcMessage(bytes('x'), 1) },
    {
      grpcStatus: RpcCode.internal,
      grpcMessage: 'grpc: compressed flag set with identity or empty encoding',
    },
  ),
  {
    name: 'a flag byte of 2 or more is INTERNAL',
    async run(bench) {
      await bench.serve({ unary: echo });
      for (const flag of [2, 128, 255]) {
        const result = await new Http2Call(bench.http2(), UNARY_PATH)
          .write(grpcMessage(bytes('x'), flag))
          .end().result;
        expect(result).toMatchObject({
          grpcStatus: RpcCode.internal,
          grpcMessage: `grpc: received unexpected payload format ${flag}`,
        });
      }
    },
  },
];
