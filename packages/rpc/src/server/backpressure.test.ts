/**
 * Goal: a transport with a memory budget slows down clients that read, sheds those that do not, and leaves the others alone. Method: real
 * sockets, with the handlers in the same thread and behind a link, and a small budget that must be empty afterwards.
 */
import { MessageChannel } from 'node:worker_threads';
import { MemoryBudget, ThreadBudget, mirrorBudget } from '@kv/load';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { RpcCode, RpcError } from '../errors.js';
import { TransportBench, BIDI_PATH, UNARY_PATH } from '../testing/bench.js';
import type { OpenTransport } from '../testing/bench.js';
import { deferred } from '../testing/deferred.js';
import {
  Flag,
  FrameType,
  callFields,
  frame,
  grpcMessage,
  headerBlock,
  setting,
  uint32,
} from '../testing/frame-socket.js';
import type { FrameSocket } from '../testing/frame-socket.js';
import { unary } from '../testing/unary-checks.js';
import { CallForwarder } from './forwarding/call-forwarder.js';
import { CallReceiver } from './forwarding/call-receiver.js';
import { describeServices } from './forwarding/service-description.js';
import type { StreamCall, UnaryCall } from './handler.js';
import { Http2Transport } from './http2-transport.js';
import { replyInParts } from './partial-reply.js';

const KIB = 1024;
const LIMIT = 8 * KIB * KIB;
const INITIAL_WINDOW_SIZE = 4;

let budget: MemoryBudget;
let shed: string[];
let bench: TransportBench;

const eventually = (check: () => void): Promise<void> =>
  vi.waitFor(check, { timeout: 60_000, interval: 10 });

const direct: OpenTransport = (options) =>
  new Http2Transport({ ...options, budget, waitingMethods: [] });

const forwarded: OpenTransport = (options) => {
  const [calls, reports] = [new MessageChannel(), new MessageChannel()];
  mirrorBudget(budget, reports.port1);
  const own = new ThreadBudget(reports.port2, LIMIT);
  const { bufferedBytesPerCallMax } = options.limits;
  const receiver = new CallReceiver({
    ...options,
    budget,
    port: calls.port1,
    bufferedBytesPerCallMax,
  });
  const services = describeServices(options.services);
  const forwarder = new CallForwarder({ port: calls.port2, services, isTimed: false, budget: own });
  const transport = new Http2Transport({
    ...options,
    services: forwarder.services,
    observe: forwarder.observe,
    budget: own,
    backlog: forwarder.backlog,
    waitingMethods: [],
  });
  return {
    accept(socket) {
      transport.accept(socket);
    },
    async stop(graceMs) {
      await transport.stop(graceMs);
      forwarder.close();
      await receiver.ended;
      await eventually(() => {
        expect(budget.usedBytes).toBe(0);
      });
      reports.port1.close();
    },
  };
};

function openStream(socket: FrameSocket, id: number, path: string): void {
  socket.send(FrameType.headers, Flag.endHeaders, id, headerBlock(callFields(path)));
}

async function connect(...settings: readonly Buffer[]): Promise<FrameSocket> {
  const socket = await bench.frames();
  socket.greet(...settings);
  return socket;
}

function echo(call: StreamCall): void {
  call.onMessage((message) => call.write(Uint8Array.from(message)));
}

async function expectEcho(socket: FrameSocket, id: number): Promise<void> {
  socket.send(FrameType.data, 0, id, grpcMessage(Buffer.from('hi')));
  expect((await socket.nextOf(FrameType.data, id)).payload.subarray(5).toString()).toBe('hi');
}

/** Writes `count` parts, each filled with its number, as fast as the transport allows. */
function writeParts(call: UnaryCall, count: number, partBytes: number): { written: number } {
  const reply = replyInParts(call, count * partBytes);
  const state = { written: 0 };
  const write = (): void => {
    while (state.written < count && reply.write(Buffer.alloc(partBytes, state.written++)));
  };
  reply.onDrain(write);
  write();
  return state;
}

describe.each([
  ['in the same thread', direct],
  ['in another thread', forwarded],
])('with the handlers %s', (_where, open) => {
  beforeEach(() => {
    shed = [];
    budget = new MemoryBudget({ limitBytes: LIMIT, onShed: ({ what }) => shed.push(what) });
    bench = new TransportBench(open);
  });

  afterEach(async () => {
    await bench.close();
    expect(bench.handlerErrors).toEqual([]);
    expect(budget.usedBytes).toBe(0);
  });

  it('a response in parts arrives whole, although it is larger than the budget', async () => {
    await bench.serve({ unary: (call) => writeParts(call, 200, 50_000) });
    const response = await unary(bench.grpcClient(), new Uint8Array(1));
    const parts = Array.from({ length: 200 }, (_, n) => Buffer.alloc(50_000, n));
    expect(Buffer.concat(parts).equals(response)).toBe(true);
    expect(shed).toEqual([]);
  });

  it('a response in parts is written no faster than the client reads', async () => {
    let state = { written: 0 };
    await bench.serve({ unary: (call) => (state = writeParts(call, 200, 10_000)), bidi: echo });
    const [stalled, other] = [await connect(setting(INITIAL_WINDOW_SIZE, 0)), await connect()];
    stalled.call(1, UNARY_PATH, new Uint8Array(1));
    await stalled.nextOf(FrameType.headers, 1);
    openStream(other, 1, BIDI_PATH);
    for (let round = 0; round < 30; round++) await expectEcho(other, 1);
    expect(state.written).toBeLessThan(20);
    stalled.send(FrameType.windowUpdate, 0, 0, uint32(LIMIT));
    stalled.send(FrameType.windowUpdate, 0, 1, uint32(LIMIT));
    await stalled.streamEnd(1);
    expect(state.written).toBe(200);
  });

  it('a response that is abandoned halfway is an unknown outcome, whatever the reason', async () => {
    await bench.serve({
      unary: (call) => {
        replyInParts(call, 2000).write(new Uint8Array(1000));
        call.fail(new RpcError(RpcCode.outOfRange, 'compacted'));
      },
    });
    await expect(unary(bench.grpcClient(), new Uint8Array(1))).rejects.toMatchObject({
      code: RpcCode.unavailable,
      details: 'compacted',
    });
  });

  it('a client that asks for three times the budget at once, and reads, gets every response', async () => {
    await bench.serve({
      // Later and all together, as linearizable reads respond.
      unary: (call) =>
        setImmediate(() => {
          call.reply(new Uint8Array(100 * KIB));
        }),
    });
    const client = bench.grpcClient();
    const calls = Array.from({ length: 240 }, () => unary(client, new Uint8Array(1)));
    for (const response of await Promise.all(calls)) expect(response.length).toBe(100 * KIB);
    expect(shed).toEqual([]);
  });

  it('large requests take turns once a connection holds too much, and streams keep their window', async () => {
    await bench.serve({
      unary: (call) => {
        call.reply(new Uint8Array(1));
      },
      bidi: echo,
    });
    const socket = await connect();
    openStream(socket, 1, BIDI_PATH);
    const ids = Array.from({ length: 40 }, (_, n) => 3 + 2 * n);
    const piece = Buffer.alloc(16_000);
    for (const id of ids) {
      openStream(socket, id, UNARY_PATH);
      socket.send(FrameType.data, 0, id, grpcMessage(piece, 0, 10 * piece.length));
    }
    const narrow = setting(INITIAL_WINDOW_SIZE, 4096);
    await socket.next(({ type, payload }) => type === FrameType.settings && payload.equals(narrow));
    socket.send(FrameType.ping, 0, 0, Buffer.alloc(8));
    const widened: number[] = [];
    const until = async (type: number, id: number): Promise<void> => {
      await socket.next((next) => {
        if (next.type === FrameType.windowUpdate) widened.push(next.streamId);
        return next.type === type && next.streamId === id;
      });
    };
    await until(FrameType.ping, 0);
    expect(widened).toEqual([1, 3, 5, 7]);
    for (const id of ids) {
      expect(widened).toContain(id);
      for (let n = 1; n < 10; n++)
        socket.send(FrameType.data, n === 9 ? Flag.endStream : 0, id, piece);
      await until(FrameType.data, id);
    }
    expect(shed).toEqual([]);
  });

  it('unread responses on many connections are shed, and the idle streams beside them stay', async () => {
    await bench.serve({
      unary: (call) => {
        call.reply(new Uint8Array(600 * KIB));
      },
      bidi: echo,
    });
    const first = await connect(setting(INITIAL_WINDOW_SIZE, 100));
    openStream(first, 1, BIDI_PATH);
    await expectEcho(first, 1);
    first.call(3, UNARY_PATH, new Uint8Array(1));
    await first.nextOf(FrameType.data, 3);
    for (let n = 0; n < 20; n++) {
      const socket = await connect(setting(INITIAL_WINDOW_SIZE, 0));
      socket.call(1, UNARY_PATH, new Uint8Array(1));
      await socket.nextOf(FrameType.headers, 1);
    }
    expect((await first.nextOf(FrameType.headers, 3)).payload.toString()).toContain('free memory');
    await expectEcho(first, 1);
    expect(budget.usedBytes).toBeLessThanOrEqual(LIMIT);
  });

  it('a flood of empty streams displaces itself, and neither an idle stream nor a newcomer', async () => {
    let openCount = 0;
    await bench.serve({
      bidi: (call) => {
        openCount += 1;
        call.onCancel(() => (openCount -= 1));
        echo(call);
      },
    });
    const [idle, rude] = [await connect(), await connect()];
    openStream(idle, 1, BIDI_PATH);
    for (let id = 1; id < 4000; id += 2) openStream(rude, id, BIDI_PATH);
    await expectEcho(rude, 3999);
    const newcomer = await connect();
    openStream(newcomer, 1, BIDI_PATH);
    await expectEcho(newcomer, 1);
    await expectEcho(idle, 1);
    expect(openCount).toBeLessThan(1200);
  });

  it('empty messages to a handler that has paused are held back like any others', async () => {
    const started = deferred<StreamCall>();
    let received = 0;
    await bench.serve({
      bidi: (call) => {
        call.pause();
        call.onMessage(() => (received += 1));
        started.resolve(call);
      },
    });
    const socket = await connect();
    openStream(socket, 1, BIDI_PATH);
    const call = await started.promise;
    // More than half of the window, which would be given back if the messages were taken.
    for (let n = 0; n < 10; n++) socket.send(FrameType.data, 0, 1, Buffer.alloc(15_000));
    socket.send(FrameType.ping, 0, 0, Buffer.alloc(8));
    const next = await socket.next(
      ({ type, streamId }) => type === FrameType.ping || streamId === 1,
    );
    expect(next.type).toBe(FrameType.ping);
    call.resume();
    await eventually(() => {
      expect(received).toBe(30_000);
    });
  });
});

it('stops reading a connection that opens many streams while the handlers are behind, and reads others', async () => {
  const paused = deferred<() => void>();
  const backlog = {
    isLong: true,
    isVeryLong: false,
    whenShort: (goOn: () => void) => {
      paused.resolve(goOn);
    },
  };
  let started = 0;
  const behind = new TransportBench((options) => new Http2Transport({ ...options, backlog }));
  await behind.serve({
    bidi: (call) => {
      started += 1;
      echo(call);
    },
  });
  const [busy, other] = [await behind.frames(), await behind.frames()];
  const block = headerBlock(callFields(BIDI_PATH));
  const head = (n: number): Buffer => frame(FrameType.headers, Flag.endHeaders, 2 * n + 1, block);
  busy.greet();
  busy.write(Buffer.concat(Array.from({ length: 100 }, (_, n) => head(n))));
  const goOn = await paused.promise;
  busy.write(head(100));
  other.greet();
  openStream(other, 1, BIDI_PATH);
  for (let round = 0; round < 5; round++) await expectEcho(other, 1);
  expect(started).toBeLessThanOrEqual(101);
  backlog.isLong = false;
  goOn();
  await expectEcho(busy, 201);
  await behind.close();
});

it('stops reading an upload while the handlers are far behind, and reads small messages', async () => {
  const paused = deferred<() => void>();
  const backlog = {
    isLong: true,
    isVeryLong: true,
    whenShort: (goOn: () => void) => {
      paused.resolve(goOn);
    },
  };
  const sizes: number[] = [];
  const behind = new TransportBench((options) => new Http2Transport({ ...options, backlog }));
  await behind.serve({
    bidi: (call) => {
      call.onMessage((message) => {
        sizes.push(message.length);
        if (message.length === 2) call.write(Uint8Array.from(message));
      });
    },
  });
  const [busy, other] = [await behind.frames(), await behind.frames()];
  for (const socket of [busy, other]) {
    socket.greet();
    openStream(socket, 1, BIDI_PATH);
  }
  busy.send(FrameType.data, 0, 1, grpcMessage(Buffer.alloc(10_000)));
  const goOn = await paused.promise;
  busy.send(FrameType.data, 0, 1, grpcMessage(Buffer.alloc(3)));
  for (let round = 0; round < 5; round++) await expectEcho(other, 1);
  expect(sizes).not.toContain(3);
  backlog.isLong = backlog.isVeryLong = false;
  goOn();
  await expectEcho(busy, 1);
  expect(sizes).toContain(3);
  await behind.close();
});
