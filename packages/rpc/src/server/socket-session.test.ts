/**
 * Goal: output that a peer does not read stays bounded, and closing frees everything. Method: the test controls time,
 * and how much each socket accepts.
 */
import { Duplex } from 'node:stream';
import { InputPacer } from '@kv/load';
import { expect, it, vi } from 'vitest';
import { CLIENT_PREFACE } from '../http2/frame.js';
import { singleUse } from '../http2/single-use.js';
import type { Connection } from './connection.js';
import type { RequestSink } from './connection-host.js';
import { Http2Stream } from './stream.js';
import { defaultConnectionLimits } from './limits.js';
import type { ConnectionLimits } from './limits.js';
import { SocketSession } from './socket-session.js';
import { Flag, FrameType, frame, preface } from '../testing/frame-socket.js';

/** A socket whose writes are done when the test says so. */
class SlowSocket extends Duplex {
  readonly written: Buffer[] = [];
  #done: ((error?: Error | null) => void) | undefined;
  override _read(): void {
    // The test pushes.
  }
  override _write(chunk: Buffer, _encoding: string, done: (error?: Error | null) => void): void {
    this.written.push(chunk);
    this.#done = done;
  }
  letGo(): void {
    const done = this.#done;
    this.#done = undefined;
    done?.();
  }
}

type OnEnd = (stream: Http2Stream, sender: Connection['sender']) => unknown;

const refuse: OnEnd = (stream, sender) => {
  sender.refuse(stream, 200, { code: 5, message: 'x'.repeat(100) });
};

class Echo extends Http2Stream {
  readonly #onEnd: OnEnd;
  constructor(connection: Connection, id: number, onEnd = refuse) {
    super(connection, id);
    this.#onEnd = onEnd;
  }
  override onData(_bytes: Buffer, start: number, end: number): void {
    this.connection.consumed(this, end - start);
  }
  override onRemoteEnd(): void {
    this.#onEnd(this, this.connection.sender);
  }
  override onAbort(): void {
    // Nothing is held.
  }
  override onQueueShorter(): void {
    // Nothing waits.
  }
}

const requests = (onEnd?: OnEnd): RequestSink => ({
  openStream: (connection, id) => new Echo(connection, id, onEnd),
  checkTrailers: () => undefined,
});

const greeting = Buffer.concat([preface, frame(FrameType.settings, 0, 0, Buffer.alloc(0))]);
const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

async function letAllGo(socket: SlowSocket): Promise<void> {
  while (socket.writableLength > 0) {
    socket.letGo();
    await turn();
  }
}

/** `onEnd`: what to do with a request that is complete. `first`: requests that were read together with the preface. */
function open(
  limits: Partial<ConnectionLimits> = {},
  onEnd?: OnEnd,
  first?: Buffer,
): {
  readonly socket: SlowSocket;
  readonly session: SocketSession;
  readonly problems: string[];
  readonly closed: () => number;
  /** How often the session said that its output waits for more. */
  readonly patient: () => number;
} {
  const socket = new SlowSocket();
  const problems: string[] = [];
  let closed = 0;
  let patient = 0;
  const session = new SocketSession(
    socket,
    requests(onEnd),
    {
      limits: { ...defaultConnectionLimits, ...limits },
      keepalive: { keepaliveIntervalMs: 0, keepaliveTimeoutMs: 0, keepaliveMinTimeMs: 0 },
      concurrentStreamsMax: 1000,
      nowMs: performance.now(),
    },
    {
      onProblem: (_session, message) => problems.push(message),
      onClose: () => (closed += 1),
      onPatient: () => (patient += 1),
    },
  );
  if (first === undefined) socket.push(greeting);
  else session.receive(Buffer.concat([greeting, first]));
  return { socket, session, problems, closed: () => closed, patient: () => patient };
}

/** Requests that are answered with some hundred bytes each at once: ids from `first`, in steps of two. */
function questions(first: number, count: number): Buffer {
  return Buffer.concat(
    Array.from({ length: count }, (_, index) =>
      frame(
        FrameType.headers,
        Flag.endHeaders | Flag.endStream,
        first + 2 * index,
        Buffer.from([0x83]),
      ),
    ),
  );
}

it('a client that asks and never reads is not read any more, and read again when it reads', async () => {
  const outputBytesMax = 64 * 1024;
  const { socket, session } = open({ outputBytesMax });
  let asked = 0;
  for (let batch = 0; batch < 200 && !socket.isPaused(); batch += 1) {
    socket.push(questions(1 + 2 * asked, 50));
    asked += 50;
    await turn();
  }
  expect(socket.isPaused()).toBe(true);
  expect(socket.writableLength).toBeLessThan(2 * outputBytesMax);

  await letAllGo(socket);
  expect(socket.isPaused()).toBe(false);
  session.cut();
});

it('a socket that takes nothing for longer than the limit is cut', async () => {
  const { socket, session, problems, closed } = open({ outputBytesMax: 1024, stalledMs: 5000 });
  socket.push(questions(1, 500));
  await turn();
  const startMs = performance.now();
  session.tick(startMs + 1000);
  expect(socket.destroyed).toBe(false);
  session.tick(startMs + 6000);
  expect(socket.destroyed).toBe(true);
  expect(problems).toEqual(['the peer takes nothing of what it was sent']);
  await turn();
  expect(closed()).toBe(1);
});

it('a socket that takes what it was given in time is not cut', async () => {
  const { socket, session } = open({ outputBytesMax: 1024, stalledMs: 5000 });
  socket.push(questions(1, 500));
  await turn();
  await letAllGo(socket);
  session.tick(performance.now() + 6000);
  expect(socket.destroyed).toBe(false);
  session.cut();
});

it('all answers of a turn leave in one write', async () => {
  const { socket, session } = open();
  await turn();
  await letAllGo(socket);
  const before = socket.written.length;
  socket.push(questions(1, 100));
  await turn();
  expect(socket.written.length).toBe(before + 1);
  session.cut();
});

const ping = frame(FrameType.ping, 0, 0, Buffer.alloc(8));
/** HEADERS of a request whose body is still to come. */
const begun = frame(FrameType.headers, Flag.endHeaders, 1, Buffer.from([0x83]));

it('the answer to a ping leaves with the answer of the call that runs, in one write', async () => {
  const { socket, session, patient } = open();
  await turn();
  await letAllGo(socket);
  const before = socket.written.length;
  socket.push(Buffer.concat([ping, begun]));
  await turn();
  expect([patient(), socket.written.length]).toEqual([1, before]);
  socket.push(frame(FrameType.data, Flag.endStream, 1, Buffer.alloc(0)));
  await turn();
  expect(socket.written.length).toBe(before + 1);
  expect([socket.written.at(-1)?.[3], socket.written.at(-1)?.[17 + 3]]).toEqual([
    FrameType.ping,
    FrameType.headers,
  ]);
  session.cut();
});

it('the answer to a ping waits for a while, not for ever, and not at all without a call', async () => {
  const { socket, session, patient } = open();
  await turn();
  await letAllGo(socket);
  const before = socket.written.length;
  socket.push(ping);
  await turn();
  expect([patient(), socket.written.length]).toEqual([0, before + 1]);
  await letAllGo(socket);
  socket.push(Buffer.concat([ping, begun]));
  await turn();
  expect([session.writeLate(0), socket.written.length]).toEqual([true, before + 1]);
  expect([session.writeLate(Infinity), socket.written.length]).toEqual([false, before + 2]);
  expect(session.writeLate(Infinity)).toBe(false);
  session.cut();
});

it('responds to pings at once after a delay was in vain, until other output follows such a response closely', async () => {
  const now = vi.spyOn(performance, 'now').mockReturnValue(performance.now());
  const { socket, session, patient } = open();
  const push = async (bytes: Buffer): Promise<void> => {
    socket.push(bytes);
    await turn();
    await turn();
    await letAllGo(socket);
  };
  await turn();
  await letAllGo(socket);
  await push(Buffer.concat([ping, begun]));
  session.writeLate(Infinity);
  await letAllGo(socket);
  const before = socket.written.length;
  await push(ping);
  expect([patient(), socket.written.length]).toEqual([1, before + 1]);
  await push(frame(FrameType.headers, Flag.endHeaders | Flag.endStream, 3, Buffer.from([0x83])));
  await push(ping);
  now.mockRestore();
  expect([patient(), socket.written.length]).toEqual([2, before + 2]);
  session.cut();
});

it('the answer to a ping leaves although the call that it waited for was cancelled', async () => {
  const { socket, session } = open();
  await turn();
  await letAllGo(socket);
  const before = socket.written.length;
  socket.push(Buffer.concat([ping, begun]));
  await turn();
  socket.push(frame(FrameType.rstStream, 0, 1, Buffer.from([0, 0, 0, 8])));
  await turn();
  expect([session.writeLate(0), socket.written.length]).toEqual([false, before + 1]);
  expect(socket.written.at(-1)?.[3]).toBe(FrameType.ping);
  session.cut();
});

/** Its method is all there is, and all that these tests need. */
const whole = frame(FrameType.headers, Flag.endHeaders | Flag.endStream, 1, Buffer.from([0x83]));
const typesOf = (bytes: readonly Buffer[]): number[] => {
  const all = Buffer.concat(bytes);
  const types: number[] = [];
  for (let at = 0; at < all.length; at += 9 + all.readUIntBE(at, 3)) types.push(all[at + 3] ?? -1);
  return types;
};
const { settings, windowUpdate, headers } = FrameType;

it('what a connection begins with leaves with the answer of its first call, in one write', async () => {
  let answer: (() => void) | undefined;
  const keep: OnEnd = (stream, sender) => {
    answer = () => {
      refuse(stream, sender);
    };
  };
  const { socket, session } = open({}, keep, whole);
  await turn();
  expect(socket.written).toEqual([]);
  answer?.();
  await turn();
  expect(socket.written).toHaveLength(1);
  expect(typesOf(socket.written)).toEqual([settings, windowUpdate, settings, headers]);
  session.cut();
});

it('what a connection begins with waits for no call that needs more of its client', async () => {
  const { socket, session } = open({}, () => undefined, whole);
  await turn();
  expect(socket.written).toEqual([]);
  socket.push(frame(FrameType.headers, Flag.endHeaders, 3, Buffer.from([0x83])));
  await turn();
  expect(typesOf(socket.written)).toEqual([settings, windowUpdate, settings]);
  session.cut();
});

it('the end of a call that was answered leaves with the next answer of the turn, or after it', async () => {
  const streams: Http2Stream[] = [];
  const { socket, session } = open({}, (stream) => streams.push(stream), questions(1, 3));
  const { sender } = session.connection;
  for (const stream of streams) sender.message(stream, Buffer.from('answer'));
  await turn();
  await letAllGo(socket);
  const before = socket.written.length;
  const [first, second, third] = streams;
  if (first === undefined || second === undefined || third === undefined) throw new Error('lost');
  const ok = { code: 0, message: '' };

  sender.finish(first, ok);
  await Promise.resolve();
  expect(socket.written).toHaveLength(before);
  sender.message(second, Buffer.from('more'));
  await Promise.resolve();
  expect(typesOf(socket.written.slice(before))).toEqual([headers, FrameType.data]);

  await letAllGo(socket);
  sender.finish(second, ok);
  await turn();
  await turn();
  expect(typesOf(socket.written.slice(before + 1))).toEqual([headers]);
  session.cut();
});

it('a socket whose peer has closed its side and has all that was written is closed at once', async () => {
  const { socket, closed } = open();
  await turn();
  await letAllGo(socket);
  socket.push(null);
  await turn();
  expect([socket.destroyed, socket.writableEnded, closed()]).toEqual([true, false, 1]);
});

it('what the peer broke is said once, and the socket is ended after the last words', async () => {
  const { socket, problems, closed } = open();
  await turn();
  await letAllGo(socket);
  socket.push(frame(FrameType.pushPromise, 0, 1, Buffer.alloc(4)));
  await turn();
  expect(problems).toEqual(['PUSH_PROMISE, which neither end allows']);
  expect(socket.writableEnded).toBe(true);
  expect(socket.written.at(-1)?.[3]).toBe(FrameType.goaway);
  await letAllGo(socket);
  socket.push(null);
  await turn();
  await turn();
  expect(closed()).toBe(1);
});

it('bytes that come after the end are thrown away', async () => {
  const { socket, session, problems } = open();
  session.connection.end(undefined);
  socket.push(Buffer.concat([CLIENT_PREFACE, Buffer.alloc(100_000)]));
  await turn();
  expect(problems).toEqual([]);
  expect(socket.readableLength).toBe(0);
  session.cut();
});

it('bytes that come after the end do not wait for a turn', () => {
  const pacer = new InputPacer(
    () => 0,
    () => undefined,
  );
  const waits = vi.spyOn(pacer, 'wait');
  pacer.spend(1000);
  const events = { onClose: () => undefined, onProblem: () => undefined };
  const options = {
    limits: defaultConnectionLimits,
    keepalive: { keepaliveIntervalMs: 0, keepaliveTimeoutMs: 0, keepaliveMinTimeMs: 0 },
    concurrentStreamsMax: 1000,
    nowMs: 0,
  };
  const session = new SocketSession(new SlowSocket(), requests(), options, events, pacer);
  session.connection.end(undefined);
  session.receive(Buffer.alloc(64 * 1024));
  expect(waits).not.toHaveBeenCalled();
});

it('gives the memory of a message for one use back once the socket has taken all of it, and not before', async () => {
  const { socket, session } = open();
  await letAllGo(socket);
  const [used, kept] = [singleUse(new Uint8Array(20_000)), new Uint8Array(20_000)];
  const stream = new Echo(session.connection, 1);
  for (const message of [used, kept]) session.connection.sender.message(stream, message);
  await turn();
  expect(used).toHaveLength(20_000);
  await letAllGo(socket);
  expect([used.length, kept.length]).toEqual([0, 20_000]);
});
