/** Messages survive any cutting of the byte stream; limits hold. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { StatusError } from './status-error.js';
import { MessageReader, frameMessage } from './message.js';
import { grpcTimeout } from './call.js';

/** Cuts bytes at the given places. */
function cut(bytes: Uint8Array, places: readonly number[]): Uint8Array[] {
  const ends = [...places.map((place) => place % (bytes.length + 1)), bytes.length].sort(
    (a, b) => a - b,
  );
  return ends.map((end, i) => bytes.subarray(ends[i - 1] ?? 0, end));
}

const places = fc.array(fc.nat(), { maxLength: 8 });

test('messages come out as they went in, wherever the stream is cut', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.uint8Array({ maxLength: 100 }), { maxLength: 5 }),
      places,
      (messages, at) => {
        const all = Buffer.concat(messages.map(frameMessage));
        const reader = new MessageReader(1_000);
        const got = cut(all, at).flatMap((chunk) => reader.push(chunk));
        expect(got.map((message) => Uint8Array.from(message))).toEqual(
          messages.map((m) => Uint8Array.from(m)),
        );
        expect(reader.isInside).toBe(false);
      },
    ),
  );
});

test('a compressed message, and a message above the limit', () => {
  expect(() => new MessageReader(10).push(Uint8Array.of(1, 0, 0, 0, 0))).toThrow(StatusError);
  expect(() => new MessageReader(10).push(Uint8Array.of(0, 0, 0, 0, 11))).toThrow('(11 vs. 10)');
});

test('grpc-timeout has at most eight digits', () => {
  expect(grpcTimeout(0.2)).toBe('1m');
  expect(grpcTimeout(5_000)).toBe('5000m');
  expect(grpcTimeout(200_000_000)).toBe('200000S');
  expect(grpcTimeout(1e15)).toBe('99999999S');
});

test('parts end where their messages end, however the bytes are cut', () => {
  const bytes = Buffer.concat(
    ['first', '', 'third'].map((text) => frameMessage(Buffer.from(text))),
  );
  for (let size = 1; size <= bytes.length; size++) {
    const reader = new MessageReader(100);
    let text = '';
    for (let at = 0; at < bytes.length; at += size) {
      for (const part of reader.pushParts(bytes.subarray(at, at + size))) {
        text += Buffer.from(part).toString() || '|';
      }
      expect(reader.isInside).toBe(![10, 15, 25].includes(Math.min(25, at + size)));
    }
    expect(text).toBe('first||third|');
  }
});
