/**
 * Goal: whatever frames a server sends, and however they are cut, a call ends once, the connection fails only with an error of HTTP/2 or
 * HPACK, and the bytes that are allocated and sent are linear in the input. `server/connection.fuzz.test.ts` covers the server's side,
 * which shares the readers of frames and header blocks.
 */
import { fixedThenNewSeeds } from '@kv/harness/campaign';
import { mutated, randomBytes, randomFrom, type Random } from '@kv/wire/testing';
import { afterEach, expect, it, vi } from 'vitest';
import { HpackError } from '../hpack/decoder.js';
import { encodeHeaders } from '../hpack/encoder.js';
import { ConnectionError, Flag, FrameType, FRAME_PAYLOAD_BYTES_MAX } from '../http2/frame.js';
import { Call } from './call.js';
import { Http2Connection } from './connection.js';
import { frameMessage } from './message.js';
import type { LargeResponseListener } from './port.js';

const SEEDS = fixedThenNewSeeds(100, 300);

afterEach(() => {
  vi.restoreAllMocks();
});

function frame(type: number, flags: number, id: number, payload: Uint8Array = Buffer.of()): Buffer {
  const header = Buffer.of(0, 0, 0, type, flags, 0, 0, 0, id);
  header.writeUIntBE(payload.length, 0, 3);
  return Buffer.concat([header, payload]);
}

const SETTINGS = frame(FrameType.settings, 0, 0);
const HEAD = frame(
  FrameType.headers,
  Flag.endHeaders,
  1,
  encodeHeaders([
    [':status', '200'],
    ['content-type', 'application/grpc'],
  ]),
);
const TRAILERS = frame(
  FrameType.headers,
  Flag.endHeaders | Flag.endStream,
  1,
  encodeHeaders([['grpc-status', '0']]),
);

function dataFrames(bytes: Uint8Array, frameBytes: number): Buffer[] {
  return Array.from({ length: Math.ceil(bytes.length / frameBytes) }, (_, n) =>
    frame(FrameType.data, 0, 1, bytes.subarray(n * frameBytes, (n + 1) * frameBytes)),
  );
}

/** Returns how the call ended. */
function check(
  input: Buffer,
  random: Random,
  what: string,
  onLargeResponse?: LargeResponseListener,
): string {
  const nothing = (): void => undefined;
  const failures: Error[] = [];
  const connection = new Http2Connection({
    output: nothing,
    ready: nothing,
    draining: nothing,
    drained: nothing,
    failed: (reason) => failures.push(reason),
  });
  const ends: string[] = [];
  const target = {
    connection,
    authority: 'a',
    secure: false,
    receiveBytesMax: 2 ** 31,
    heads: new Map(),
  };
  const options = {
    metadata: [],
    signal: new AbortController().signal,
    ...(onLargeResponse && { onLargeResponse }),
  };
  new Call(target, '/a/b', options, Buffer.of(), true, {
    message: nothing,
    end: (error) => ends.push(error?.message ?? 'ok'),
  });
  const allocations = vi.spyOn(Buffer, 'allocUnsafe');
  const joins = vi.spyOn(Buffer, 'concat');
  for (let at = 0; at < input.length && failures.length === 0;) {
    connection.receive(input.subarray(at, (at += 1 + random(input.length / 8))));
  }
  const allocated = allocations.mock.calls.reduce((sum, [bytes]) => sum + bytes, 0);
  const joined = joins.mock.calls
    .flatMap(([parts]) => parts)
    .reduce((sum, { length }) => sum + length, 0);
  vi.restoreAllMocks();
  // A header block is copied once for each of at most 32 frames, and room for one frame is made before it has arrived.
  expect(allocated + joined, what).toBeLessThanOrEqual(
    34 * input.length + 8 * FRAME_PAYLOAD_BYTES_MAX,
  );
  for (const failure of failures) {
    expect(
      failure instanceof ConnectionError || failure instanceof HpackError,
      `${what}: ${String(failure.stack)}`,
    ).toBe(true);
  }
  connection.end(new Error('closed'));
  expect(ends, what).toHaveLength(1);
  return ends.join();
}

it('random and damaged frames', () => {
  const outcomes = new Set<string>();
  for (const seed of SEEDS) {
    const random = randomFrom(seed);
    const data = dataFrames(frameMessage(randomBytes(random, random(60))), 1 + random(30));
    const valid = Buffer.concat([HEAD, ...data, TRAILERS]);
    const any = Array.from({ length: 1 + random(6) }, () =>
      frame(
        random(11),
        random(256),
        random(3),
        randomBytes(random, [0, 4, 5, 6, 8, random(30)][random(6)] ?? 0),
      ),
    );
    expect(check(Buffer.concat([SETTINGS, valid]), random, `seed ${seed}`)).toBe('ok');
    for (const frames of [
      mutated(random, valid),
      Buffer.concat([HEAD, ...any]),
      Buffer.concat(any),
    ]) {
      outcomes.add(check(Buffer.concat([SETTINGS, frames]), random, `seed ${seed}`));
    }
  }
  expect(outcomes.size).toBeGreaterThan(10);
});

const times = (count: number, bytes: Buffer): Buffer[] => Array<Buffer>(count).fill(bytes);

it.each([
  [
    'a message in frames of one byte',
    [HEAD, ...dataFrames(frameMessage(Buffer.alloc(10_000)), 1), TRAILERS],
    'ok',
  ],
  [
    'a message that announces 2 GiB',
    [HEAD, ...dataFrames(Buffer.of(0, 0x7f, 0xff, 0xff, 0xff, 1), 6), TRAILERS],
    'inside a message',
  ],
  ['empty frames', [HEAD, ...times(10_000, frame(FrameType.data, 0, 1)), TRAILERS], 'ok'],
  [
    'a header block without end',
    [
      frame(FrameType.headers, 0, 1),
      ...times(1000, frame(FrameType.continuation, 0, 1, Buffer.alloc(100))),
    ],
    'without end',
  ],
  ['a frame that announces 16 MiB', [Buffer.of(0xff, 0xff, 0xff, 0, 0, 0, 0, 0, 1)], 'exceeds'],
])('%s', (what, frames, outcome) => {
  expect(check(Buffer.concat([SETTINGS, ...frames]), randomFrom(1), what)).toContain(outcome);
});

it('a response in parts has exactly the bytes of its message, and no other length ends with OK', () => {
  const message = Buffer.alloc(300_000, 'in parts');
  const framed = frameMessage(message);
  const sent = {
    ok: framed,
    inside: framed.subarray(0, -1),
    more: Buffer.concat([framed, framed]),
  };
  for (const [outcome, bytes] of Object.entries(sent)) {
    const parts: Uint8Array[] = [];
    const frames = [
      SETTINGS,
      HEAD,
      ...dataFrames(bytes.subarray(0, 9), 2),
      ...dataFrames(bytes.subarray(9), 16_384),
      TRAILERS,
    ];
    const ended = check(
      Buffer.concat(frames),
      randomFrom(1),
      outcome,
      () => (part) => parts.push(part) > 0,
    );
    expect(ended).toContain(outcome);
    expect(Buffer.concat(parts).equals(message)).toBe(outcome === 'ok');
  }
});
