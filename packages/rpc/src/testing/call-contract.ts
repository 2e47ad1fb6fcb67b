/**
 * The contract of calls between a client transport and a server transport, as a vitest suite for any pair of them. It
 * uses only the two interfaces, so the same guarantees hold whichever implementation is at the other end.
 */
import { expect } from 'vitest';
import type { CallOptions, Transport as ClientTransport, StreamCall } from '../client/port.js';
import { StatusError } from '../client/status-error.js';
import { RpcCode, RpcError } from '../errors.js';
import { BIDI_PATH, SERVER_STREAM_PATH, TEST_SERVICE, UNARY_PATH } from './bench.js';
import type { OpenTransport } from './bench.js';
import { CallBench } from './call-bench.js';
import { checkAll } from './checks.js';
import type { Check, ExpectedExceptions } from './checks.js';
import { bytes, deferred, text } from './deferred.js';
import { echo, echoStream, endAtHalfClose, recorder } from './handlers.js';
import type { SelfSigned } from './self-signed.js';

type CallCheck = Check<CallBench>;

const options = (some: Partial<CallOptions> = {}): CallOptions => ({
  metadata: [],
  signal: new AbortController().signal,
  ...some,
});

const filled = (size: number): Uint8Array => new Uint8Array(size).fill(size % 251);

/** All messages of a stream, and the error with which it ended. */
async function readAll(
  stream: StreamCall,
): Promise<{ readonly messages: readonly string[]; readonly error: unknown }> {
  const messages: string[] = [];
  try {
    for await (const message of stream) messages.push(text(message));
    return { messages, error: undefined };
  } catch (error) {
    return { messages, error };
  }
}

const messages: readonly CallCheck[] = [
  {
    name: 'requests and answers of every size up to megabytes arrive whole, many at once',
    async run(bench) {
      await bench.serve({ unary: echo });
      const channel = await bench.channel();
      const sizes = [0, 1, 5, 4095, 4096, 16_379, 16_384, 65_535, 65_536, 1_500_000];
      const answers = await Promise.all(
        sizes.map((size) => channel.unary(UNARY_PATH, filled(size), options())),
      );
      for (const [i, size] of sizes.entries()) {
        expect(Buffer.compare(answers[i] ?? bytes('none'), filled(size))).toBe(0);
      }
    },
  },
  {
    name: 'a stream carries messages both ways, in order, until both sides have ended',
    async run(bench) {
      await bench.serve({ bidi: echoStream });
      const stream = (await bench.channel()).stream(BIDI_PATH, options());
      const sent = Array.from({ length: 1000 }, (_, index) => `message ${index}`);
      for (const message of sent) stream.send(bytes(message));
      stream.finish();
      expect(await readAll(stream)).toEqual({ messages: sent, error: undefined });
    },
  },
  {
    name: 'each side may wait for the other in the middle of a stream',
    async run(bench) {
      await bench.serve({ bidi: echoStream });
      const stream = (await bench.channel()).stream(BIDI_PATH, options());
      const seen: string[] = [];
      stream.send(bytes('a'));
      for await (const message of stream) {
        seen.push(text(message));
        if (seen.length < 5) stream.send(bytes(`${text(message)}a`));
        else stream.finish();
      }
      expect(seen).toEqual(['a', 'aa', 'aaa', 'aaaa', 'aaaaa']);
    },
  },
  {
    name: 'one request may have many answers',
    async run(bench) {
      await bench.serve({
        serverStream: (call) => {
          call.onMessage((message) => {
            for (const part of text(message).split(' ')) call.write(bytes(part));
          });
          endAtHalfClose(call);
        },
      });
      const stream = (await bench.channel()).stream(SERVER_STREAM_PATH, options());
      stream.send(bytes('a b c'));
      stream.finish();
      expect(await readAll(stream)).toEqual({ messages: ['a', 'b', 'c'], error: undefined });
    },
  },
  {
    name: 'a client that does not read holds the server up, and loses nothing',
    async run(bench) {
      const total = 400;
      let written = 0;
      await bench.serve({
        unary: echo,
        bidi: (call) => {
          const write = (): void => {
            while (written < total) {
              written += 1;
              if (!call.write(filled(50_000))) return;
            }
            call.end();
          };
          call.onDrain(write);
          write();
        },
      });
      const channel = await bench.channel();
      const stream = channel.stream(BIDI_PATH, options());
      let count = 0;
      for await (const message of stream) {
        expect(message).toHaveLength(50_000);
        count += 1;
        if (count > 1) continue;
        // Round trips on the same connection: meanwhile the stream fills its window, and others go on.
        for (let i = 0; i < 50; i += 1) await channel.unary(UNARY_PATH, bytes(''), options());
        expect(written).toBeLessThan(total);
      }
      expect(count).toBe(total);
    },
  },
  {
    name: 'a message above the limit of the other side is RESOURCE_EXHAUSTED, and the connection lives',
    async run(bench) {
      await bench.serve({ unary: echo, limits: { receiveMessageBytesMax: 100_000 } });
      const channel = await bench.channel({ receiveBytesMax: 1000 });
      for (const size of [100_001, 1001]) {
        const call = channel.unary(UNARY_PATH, filled(size), options());
        await expect(call).rejects.toMatchObject({ grpcCode: RpcCode.resourceExhausted });
      }
      expect(await channel.unary(UNARY_PATH, filled(1000), options())).toHaveLength(1000);
    },
  },
];

const statuses: readonly CallCheck[] = [
  {
    name: 'every code arrives with its text, whatever characters it has',
    async run(bench) {
      const words = ['etcdserver: key not found', 'né 50% of\n"two"\t', '%41 ~', '日本', ''];
      await bench.serve({
        unary: (call) => {
          const [code, word] = text(call.request).split(' ');
          const found = Object.values(RpcCode).find((each) => each === Number(code));
          call.fail(new RpcError(found ?? RpcCode.ok, words[Number(word)] ?? 'no such word'));
        },
      });
      const channel = await bench.channel();
      for (const code of Object.values(RpcCode)) {
        if (code === RpcCode.ok) continue;
        for (const [i, message] of words.entries()) {
          const error: unknown = await channel
            .unary(UNARY_PATH, bytes(`${code} ${i}`), options())
            .catch((reason: unknown) => reason);
          expect(error).toBeInstanceOf(StatusError);
          expect(error).toMatchObject({ grpcCode: code, message });
        }
      }
    },
  },
  {
    name: 'a stream may fail after messages, which arrive all the same',
    async run(bench) {
      await bench.serve({
        bidi: (call) => {
          call.write(bytes('one'));
          call.write(bytes('two'));
          call.fail(new RpcError(RpcCode.outOfRange, 'compacted'));
        },
      });
      const { messages: got, error } = await readAll(
        (await bench.channel()).stream(BIDI_PATH, options()),
      );
      expect(got).toEqual(['one', 'two']);
      expect(error).toMatchObject({ grpcCode: RpcCode.outOfRange, message: 'compacted' });
    },
  },
  {
    name: 'a method that the server has not is UNIMPLEMENTED',
    async run(bench) {
      await bench.serve({ unary: echo });
      const channel = await bench.channel();
      const call = channel.unary(`/${TEST_SERVICE}/Missing`, bytes(''), options());
      await expect(call).rejects.toMatchObject({ grpcCode: RpcCode.unimplemented });
    },
  },
  {
    name: 'metadata of a call reach the server, and no other call',
    async run(bench) {
      await bench.serve({
        unary: (call) => {
          call.reply(bytes(call.metadata.get('token') ?? 'none'));
        },
      });
      const channel = await bench.channel();
      const tokens = ['a.b-c', 'with spaces = and ;', 'x'.repeat(20_000)];
      for (const token of tokens) {
        const metadata = [['token', token]] as const;
        const answer = await channel.unary(UNARY_PATH, bytes(''), options({ metadata }));
        expect(text(answer)).toBe(token);
      }
      expect(text(await channel.unary(UNARY_PATH, bytes(''), options()))).toBe('none');
    },
  },
];

const ends: readonly CallCheck[] = [
  {
    name: 'the server knows the time limit of a call, and ends it',
    async run(bench) {
      const remaining: (number | undefined)[] = [];
      const { handler, cancelled } = recorder();
      await bench.serve({
        unary: (call) => {
          const { deadlineMs } = call;
          remaining.push(deadlineMs === undefined ? undefined : deadlineMs - performance.now());
          if (text(call.request) === 'answer') call.reply(bytes(''));
          else handler(call);
        },
      });
      const channel = await bench.channel();
      await channel.unary(UNARY_PATH, bytes('answer'), options());
      await channel.unary(UNARY_PATH, bytes('answer'), options({ timeoutMs: 7_200_000 }));
      expect(remaining[0]).toBeUndefined();
      expect(remaining[1]).toBeGreaterThan(3_600_000);
      expect(remaining[1]).toBeLessThan(7_300_000);
      const call = channel.unary(UNARY_PATH, bytes('wait'), options({ timeoutMs: 50 }));
      await expect(call).rejects.toMatchObject({ grpcCode: RpcCode.deadlineExceeded });
      await cancelled;
    },
  },
  {
    name: 'a client that gives a call up gets its own reason, and the server is notified',
    async run(bench) {
      const { handler, started, cancelled } = recorder();
      await bench.serve({ unary: handler });
      const channel = await bench.channel();
      const controller = new AbortController();
      const reason = new Error('enough');
      const { signal } = controller;
      const outcome = expect(
        channel.unary(UNARY_PATH, bytes(''), options({ signal })),
      ).rejects.toBe(reason);
      await started;
      controller.abort(reason);
      await outcome;
      await cancelled;
    },
  },
  {
    name: 'leaving the loop over a stream cancels it at the server',
    async run(bench) {
      const { handler, cancelled } = recorder();
      await bench.serve({
        bidi: (call) => {
          handler(call);
          call.write(bytes('first'));
        },
      });
      const stream = (await bench.channel()).stream(BIDI_PATH, options());
      for await (const message of stream) {
        expect(text(message)).toBe('first');
        break;
      }
      await cancelled;
    },
  },
  {
    name: 'a server may end a stream whose client still sends',
    async run(bench) {
      await bench.serve({
        unary: echo,
        bidi: (call) => {
          call.onMessage(() => {
            call.fail(new RpcError(RpcCode.permissionDenied, 'no more'));
          });
        },
      });
      const channel = await bench.channel();
      const stream = channel.stream(BIDI_PATH, options());
      for (let i = 0; i < 100; i += 1) stream.send(filled(1000));
      const { error } = await readAll(stream);
      expect(error).toMatchObject({ grpcCode: RpcCode.permissionDenied, message: 'no more' });
      stream.send(bytes('too late'));
      expect(await channel.unary(UNARY_PATH, bytes('ok'), options())).toHaveLength(2);
    },
  },
];

const connections: readonly CallCheck[] = [
  {
    name: 'calls beyond the streams that the server takes wait, and all are answered',
    async run(bench) {
      // A client may open more connections: the limit is that of each.
      const open = new Map<string, number>();
      let most = 0;
      await bench.serve({
        limits: { concurrentStreamsMax: 3 },
        unary: (call) => {
          const { address } = call.peer;
          const here = (open.get(address) ?? 0) + 1;
          open.set(address, here);
          most = Math.max(most, here);
          const answer = call.request.slice();
          setImmediate(() => {
            open.set(address, (open.get(address) ?? 0) - 1);
            call.reply(answer);
          });
        },
      });
      const channel = await bench.channel();
      const calls = Array.from({ length: 50 }, (_, i) =>
        channel.unary(UNARY_PATH, bytes(`${i}`), options()),
      );
      expect((await Promise.all(calls)).map(text)).toEqual(calls.map((_, i) => `${i}`));
      expect(most).toBeLessThanOrEqual(3);
    },
  },
  {
    name: 'a server that goes away finishes the calls that it has, and gets no new ones',
    async run(bench) {
      const held = deferred<() => void>();
      await bench.serve({
        unary: (call) => {
          const answer = call.request.slice();
          held.resolve(() => {
            call.reply(answer);
          });
        },
      });
      const channel = await bench.channel();
      const call = channel.unary(UNARY_PATH, bytes('last'), options());
      const finish = await held.promise;
      const stopped = bench.transport.stop(600_000);
      await expect.poll(() => channel.isReady, { timeout: 20_000 }).toBe(false);
      finish();
      expect(text(await call)).toBe('last');
      await stopped;
    },
  },
  {
    name: 'calls of a server that stops at once end with an error',
    async run(bench) {
      const { handler, started } = recorder();
      await bench.serve({ unary: handler });
      const channel = await bench.channel();
      const call = channel.unary(UNARY_PATH, bytes(''), options()).catch((error: unknown) => error);
      await started;
      await bench.transport.stop(0);
      const error = await call;
      expect(error).toBeInstanceOf(StatusError);
      // A server may have time to reset the call before it cuts the connection.
      const codes: readonly number[] = [RpcCode.unavailable, RpcCode.cancelled];
      expect(codes).toContain((error as StatusError).grpcCode);
    },
  },
];

const groups = { messages, statuses, 'ends of calls': ends, connections };

/** Runs the checks for one pair, over TLS if a certificate is given. Call it at the top of a test file. */
export function callContract(
  name: string,
  client: ClientTransport,
  server: OpenTransport,
  exceptions: ExpectedExceptions = {},
  tls?: SelfSigned,
): void {
  checkAll(
    `calls from end to end: ${name}`,
    groups,
    exceptions,
    () => new CallBench(client, server, tls),
  );
}
