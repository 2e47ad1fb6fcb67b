/** The HTTP/2 connection without sockets: what a server that misbehaves can do to it. */
import { describe, expect, test } from 'vitest';
import { encodeHeaders } from '../hpack/encoder.js';
import { Flag, FrameType, CLIENT_PREFACE } from '../http2/frame.js';
import { frame, readFrames, setting, uint32, type Frame } from '../testing/frame-socket.js';
import { Http2Connection } from './connection.js';
import type { StreamEvents } from './stream.js';

const empty = new Uint8Array(0);

const settings = (...entries: readonly Buffer[]): Buffer =>
  frame(FrameType.settings, 0, 0, Buffer.concat(entries));
const request = encodeHeaders([]);
const endOf = (streamId: number): Buffer =>
  frame(FrameType.headers, Flag.endHeaders | Flag.endStream, streamId, request);

function opened(firstId?: number): {
  readonly connection: Http2Connection;
  /** Returns the output since the last call. */
  readonly written: () => readonly Frame[];
  readonly log: string[];
  readonly events: StreamEvents;
} {
  const log: string[] = [];
  const connectionEvents = {
    output: () => undefined,
    ready: () => log.push('ready'),
    draining: () => log.push('draining'),
    drained: () => log.push('drained'),
    failed: (reason: Error) => log.push(`failed: ${reason.message}`),
  };
  const connection = new Http2Connection(connectionEvents, firstId);
  const events: StreamEvents = {
    headers: (fields, end) => log.push(`headers ${fields?.length ?? 'too many'} ${end}`),
    data: (bytes, end) => log.push(`data ${bytes.length} ${end}`),
    reset: (code) => log.push(`reset ${code}`),
    closed: (_reason, unprocessed) => log.push(`closed ${unprocessed}`),
  };
  const take = (): Buffer => Buffer.concat(connection.output.take());
  const written = (): readonly Frame[] => {
    const frames: Frame[] = [];
    readFrames(frames).read(take());
    return frames;
  };
  connection.start();
  expect(take().subarray(0, CLIENT_PREFACE.length)).toEqual(CLIENT_PREFACE);
  return { connection, written, log, events };
}

describe('Http2Connection', () => {
  test('is open once the server sent SETTINGS, not before', () => {
    const { connection, log } = opened();
    expect(connection.isOpen).toBe(false);
    connection.receive(settings());
    expect(connection.isOpen).toBe(true);
    expect(log).toEqual(['ready']);
  });

  test('GOAWAY: streams above the last one were never looked at; the others go on', () => {
    const { connection, log, events } = opened();
    connection.receive(settings());
    connection.open(encodeHeaders([]), empty, true, events);
    connection.open(encodeHeaders([]), empty, true, events);
    connection.receive(frame(FrameType.goaway, 0, 0, uint32(1, 0)));
    expect(log).toEqual(['ready', 'closed true', 'draining']);
    expect(connection.isOpen).toBe(false);
    connection.receive(
      frame(FrameType.headers, Flag.endHeaders | Flag.endStream, 1, encodeHeaders([])),
    );
    expect(log.at(-1)).toBe('headers 0 true');
  });

  test('GOAWAY: when the last stream is over, the socket can go', () => {
    const { connection, log, events } = opened();
    connection.receive(settings());
    connection.open(request, empty, true, events);
    connection.receive(frame(FrameType.goaway, 0, 0, uint32(1, 0)));
    expect(log).toEqual(['ready', 'draining']);
    connection.receive(endOf(1));
    expect(log).toContain('drained');
  });

  test('streams beyond those that the server takes wait for room, and go out in order', () => {
    const { connection, written, log, events } = opened();
    connection.receive(settings(setting(3, 1)));
    const sent: number[] = [];
    const look = (): readonly number[] => {
      const data = written().filter(({ type }) => type === FrameType.data);
      sent.push(...data.map(({ payload }) => payload[0] ?? -1));
      return sent;
    };
    for (let n = 0; n < 3; n++) connection.open(request, Uint8Array.of(n), true, events);
    expect(look()).toEqual([0]);
    expect(connection.streamCount).toBe(3);
    connection.receive(endOf(1));
    expect(look()).toEqual([0, 1]);
    connection.receive(settings(setting(3, 10)));
    expect(look()).toEqual([0, 1, 2]);
    expect(log).not.toContain('reset 7');
  });

  test('a stream that waited for room was never sent, whatever ends the connection', () => {
    for (const end of [
      (connection: Http2Connection): void => {
        connection.receive(frame(FrameType.goaway, 0, 0, uint32(1, 0)));
      },
      (connection: Http2Connection): void => {
        connection.end(new Error('cut'));
      },
    ]) {
      const { connection, log, events } = opened();
      connection.receive(settings(setting(3, 1)));
      connection.open(request, empty, true, events);
      connection.open(request, empty, true, events);
      end(connection);
      expect(log).toContain('closed true');
    }
  });

  test('a stream that is given up while it waits leaves no trace', () => {
    const { connection, written, events } = opened();
    connection.receive(settings(setting(3, 1)));
    connection.open(request, empty, true, events);
    const waiting = connection.open(request, empty, true, events);
    written();
    waiting.reset(8);
    waiting.send(Uint8Array.of(1), false);
    connection.receive(endOf(1));
    expect(written()).toEqual([]);
    expect(connection.streamCount).toBe(0);
  });

  test('the last stream number is the end of a connection: others need another one', () => {
    const { connection, log, events } = opened(0x7ffffffd);
    connection.receive(settings());
    connection.open(request, empty, true, events);
    expect(connection.isOpen).toBe(true);
    connection.open(request, empty, true, events);
    expect(connection.isOpen).toBe(false);
    expect(log).toEqual(['ready', 'draining']);
    connection.receive(endOf(0x7ffffffd));
    connection.receive(endOf(0x7fffffff));
    expect(log.at(-1)).toBe('headers 0 true');
    expect(log).toContain('drained');
  });

  test('more data than the window allows ends the connection', () => {
    const { connection, log, events } = opened();
    connection.receive(settings());
    const stream = connection.open(request, empty, true, events);
    const data = frame(FrameType.data, 0, 1, new Uint8Array(16_384));
    for (let n = 0; n < 64; n++) connection.receive(data);
    stream.credit(1 << 19);
    for (let n = 0; n < 32; n++) connection.receive(data);
    expect(log.at(-1)).toBe('data 16384 false');
    connection.receive(data);
    expect(log.at(-1)).toMatch(/^failed: more data on stream 1 than its window allows/);
  });

  test('sends no more than the windows allow, and the rest when they open', () => {
    const { connection, written, events } = opened();
    connection.receive(settings(setting(4, 10)));
    connection.open(encodeHeaders([]), new Uint8Array(25), true, events);
    const sizes = (): readonly number[] =>
      written()
        .filter(({ type }) => type === FrameType.data)
        .map(({ payload }) => payload.length);
    expect(sizes()).toEqual([10]);
    connection.receive(frame(FrameType.windowUpdate, 0, 1, uint32(15)));
    expect(sizes()).toEqual([15]);
  });

  test.each([
    [
      'a first frame that is not SETTINGS',
      frame(FrameType.ping, 0, 0, new Uint8Array(8)),
      'the first frame',
    ],
    [
      'a push',
      Buffer.concat([settings(), frame(FrameType.pushPromise, 0, 1, new Uint8Array(4))]),
      'PUSH_PROMISE',
    ],
    [
      'a CONTINUATION out of nowhere',
      Buffer.concat([settings(), frame(FrameType.continuation, 0, 1, empty)]),
      'CONTINUATION without its HEADERS',
    ],
    [
      'header blocks without end',
      Buffer.concat([
        settings(),
        frame(FrameType.headers, 0, 1, new Uint8Array(16_000)),
        ...Array.from({ length: 4 }, () =>
          frame(FrameType.continuation, 0, 1, new Uint8Array(16_000)),
        ),
      ]),
      'a header block without end',
    ],
    [
      'a block that cannot be decoded',
      Buffer.concat([
        settings(),
        frame(FrameType.headers, Flag.endHeaders, 1, Uint8Array.of(0x80)),
      ]),
      'no field has index 0',
    ],
  ])('%s ends the connection, ends its streams and sends GOAWAY', (_name, bytes, reason) => {
    const { connection, written, log } = opened();
    connection.receive(bytes);
    expect(log.at(-1)).toContain(`failed: ${reason}`);
    expect(written().at(-1)?.type).toBe(FrameType.goaway);
    expect(connection.isOpen).toBe(false);
  });
});
