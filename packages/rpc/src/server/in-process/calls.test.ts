/** Goal: a call inside the process keeps the rules of `handler.ts` and is counted like any other. Method: handlers of our own, called directly. */
import { describe, expect, it, vi } from 'vitest';
import { RpcCode, RpcError } from '../../errors.js';
import { bytes, deferred, text } from '../../testing/deferred.js';
import type { StreamHandler, UnaryHandler } from '../handler.js';
import type { InProcessOptions } from './call.js';
import { InProcessCalls } from './calls.js';

const caller: InProcessOptions = {
  metadata: { get: (key) => (key === 'token' ? 'secret' : undefined), getBinary: () => undefined },
  peer: { address: 'here' },
};

interface Handlers {
  readonly unary?: UnaryHandler;
  readonly many?: StreamHandler;
  readonly one?: StreamHandler;
}

function bench({ unary, many, one }: Handlers) {
  const counted: string[] = [];
  const thrown: unknown[] = [];
  const none = (): void => undefined;
  const calls = new InProcessCalls({
    services: [
      {
        name: 'test.Service',
        methods: {
          Unary: { type: 'unary', handler: unary ?? none },
          Many: { type: 'stream', requestStream: true, handler: many ?? none },
          One: { type: 'stream', requestStream: false, handler: one ?? none },
        },
      },
    ],
    limits: { receiveMessageBytesMax: 1000, bufferedBytesPerCallMax: 1000 },
    observe: (_service, method, type) => ({
      started: () => counted.push(`${method} ${type}`),
      received: (size) => counted.push(`received ${String(size)}`),
      sent: (size) => counted.push(`sent ${String(size)}`),
      handled: (code) => counted.push(`code ${String(code)}`),
    }),
    onHandlerError: (_path, error) => thrown.push(error),
  });
  return {
    calls,
    counted,
    thrown,
    unary: (request: string, options: Partial<InProcessOptions> = {}) =>
      calls.unary('/test.Service/Unary', bytes(request), { ...caller, ...options }),
  };
}

async function readAll(stream: AsyncIterable<Uint8Array>): Promise<readonly string[]> {
  const messages: string[] = [];
  for await (const message of stream) messages.push(text(message));
  return messages;
}

describe('a unary call', () => {
  it('starts its handler at once and resolves with the reply', async () => {
    let started = false;
    const { unary, counted } = bench({
      unary: (call) => {
        started = true;
        call.reply(bytes(`${text(call.request)} ${call.metadata.get('token') ?? ''}`));
      },
    });
    const answer = unary('hello');
    expect(started).toBe(true);
    expect(text(await answer)).toBe('hello secret');
    expect(counted).toEqual(['Unary unary', 'received 5', 'sent 12', 'code 0']);
  });

  it('rejects with what the handler failed with, or threw', async () => {
    const failure = new RpcError(RpcCode.notFound, 'no such key');
    const failing = bench({
      unary: (call) => {
        call.fail(failure);
      },
    });
    await expect(failing.unary('')).rejects.toBe(failure);
    const bug = new Error('a bug');
    const throwing = bench({
      unary: () => {
        throw bug;
      },
    });
    await expect(throwing.unary('')).rejects.toMatchObject({ code: RpcCode.internal });
    expect(throwing.thrown).toEqual([bug]);
  });

  it('is refused when it is too large, late already, or of a method that there is not', async () => {
    const { unary, calls, counted } = bench({});
    await expect(unary('x'.repeat(1001))).rejects.toMatchObject({
      code: RpcCode.resourceExhausted,
      message: 'grpc: received message larger than max (1001 vs. 1000)',
    });
    expect(counted).toEqual(['Unary unary', 'code 8']);
    await expect(unary('', { deadlineMs: 0 })).rejects.toMatchObject({ code: 4 });
    await expect(unary('', { signal: AbortSignal.abort() })).rejects.toMatchObject({ code: 1 });
    const missing = calls.unary('/test.Service/Missing', bytes(''), caller);
    await expect(missing).rejects.toMatchObject({ code: RpcCode.unimplemented });
    expect(calls.has('/test.Service/Missing')).toBe(false);
  });

  it('ends for both sides when its signal aborts or its deadline passes', async () => {
    let cancelled = 0;
    const { unary } = bench({
      unary: (call) => {
        call.onCancel(() => {
          cancelled += 1;
          call.reply(bytes('too late'));
        });
      },
    });
    const controller = new AbortController();
    const given = unary('', { signal: controller.signal });
    controller.abort();
    await expect(given).rejects.toMatchObject({ code: 1, message: 'context canceled' });
    // A call whose deadline has already passed reaches no handler, so the clock stands still while this one begins.
    const nowMs = performance.now();
    const now = vi.spyOn(performance, 'now').mockReturnValue(nowMs);
    const late = unary('', { deadlineMs: nowMs + 5 });
    now.mockRestore();
    await expect(late).rejects.toMatchObject({ code: 4, message: 'context deadline exceeded' });
    expect(cancelled).toBe(2);
  });
});

describe('a stream', () => {
  it('carries messages both ways until both sides have ended', async () => {
    const { calls } = bench({
      many: (call) => {
        call.onMessage((message) => {
          call.write(bytes(`got ${text(message)}`));
        });
        call.onHalfClose(() => {
          call.end();
        });
      },
    });
    const stream = calls.stream('/test.Service/Many', caller);
    await stream.send(bytes('a'));
    await stream.send(bytes('b'));
    stream.finish();
    expect(await readAll(stream)).toEqual(['got a', 'got b']);
  });

  it('holds a sender up while the handler pauses', async () => {
    const resume = deferred<() => void>();
    const taken: string[] = [];
    const { calls } = bench({
      many: (call) => {
        call.onMessage((message) => {
          taken.push(text(message));
          call.pause();
          resume.resolve(() => {
            call.resume();
          });
        });
      },
    });
    const stream = calls.stream('/test.Service/Many', caller);
    await stream.send(bytes('a'));
    const second = stream.send(bytes('b'));
    expect(taken).toEqual(['a']);
    (await resume.promise)();
    await second;
    expect(taken).toEqual(['a', 'b']);
    stream.cancel();
  });

  it('holds a handler up while the caller does not read, and loses nothing', async () => {
    let written = 0;
    const { calls } = bench({
      one: (call) => {
        const write = (): void => {
          while (written < 100) {
            written += 1;
            if (!call.write(new Uint8Array(300))) return;
          }
          call.end();
        };
        call.onDrain(write);
        call.onMessage(write);
      },
    });
    const stream = calls.stream('/test.Service/One', caller);
    const sent = stream.send(bytes(''));
    stream.finish();
    await sent;
    expect(written).toBe(4);
    expect(await readAll(stream)).toHaveLength(100);
  });

  it('gives the messages before an error, and is cancelled by a reader that leaves', async () => {
    const cancelled = deferred();
    const { calls, counted } = bench({
      many: (call) => {
        call.write(bytes('first'));
        call.onCancel(() => {
          cancelled.resolve();
        });
        call.onMessage(() => {
          call.fail(new RpcError(RpcCode.outOfRange, 'compacted'));
        });
      },
    });
    const failing = calls.stream('/test.Service/Many', caller);
    await failing.send(bytes('x'));
    const seen: string[] = [];
    const reading = (async () => {
      for await (const message of failing) seen.push(text(message));
    })();
    await expect(reading).rejects.toMatchObject({ code: RpcCode.outOfRange });
    expect(seen).toEqual(['first']);
    for await (const message of calls.stream('/test.Service/Many', caller)) {
      expect(text(message)).toBe('first');
      break;
    }
    await cancelled.promise;
    expect(counted.at(-1)).toBe('code 1');
  });
});
