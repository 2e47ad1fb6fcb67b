/**
 * Goal: the proxy holds little for a client, however large the responses are and however little the client reads. Method: the proxy runs
 * between a scripted member and a client that can stop reading. A round trip through the proxy shows that it has had its turn.
 */
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { RawClient } from '@kv/client/raw';
import { freePort } from '@kv/harness';
import {
  KeyValue,
  electionService,
  kvService,
  leaseService,
  RangeRequest,
  RangeResponse,
} from '@kv/proto';
import { WatchCreateRequest, WatchResponse, watchService } from '@kv/proto';
import { Http2Transport, replyInParts, RpcCode, RpcError } from '@kv/rpc';
import type { Method, StreamCall, UnaryCall } from '@kv/rpc';
import { afterEach, expect, it, vi } from 'vitest';
import { runProxy } from '../index.js';
import { rawMethod } from '../upstream.js';

const MIB = 1024 * 1024;
const WAIT_MS = 120_000;
/** A response that consists of this message many times has that many pairs. */
const PIECE = kvService.range.response.encode(
  RangeResponse.create({
    kvs: [KeyValue.create({ key: Buffer.from('ns/key'), value: Buffer.alloc(64 * 1024) })],
  }),
);

const closers: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of closers.splice(0).reverse()) await close();
});

/** Its response to a range has as many pairs as the limit says. It answers every message on a stream. */
class ScriptedMember {
  sentBytes = 0;
  messages = 0;
  cancelled = 0;
  readonly ranges: UnaryCall[] = [];

  async listen(): Promise<string> {
    const range: Method = { type: 'unary', handler: this.#range };
    const created = (): Uint8Array =>
      watchService.watch.response.encode(
        WatchResponse.create({ created: true, watchId: BigInt(this.messages) }),
      );
    const transport = new Http2Transport({
      services: [
        { name: 'etcdserverpb.KV', methods: { Range: range } },
        {
          name: 'etcdserverpb.Lease',
          methods: { LeaseKeepAlive: this.#answering(() => Buffer.alloc(1000)) },
        },
        {
          name: 'v3electionpb.Election',
          methods: { Observe: this.#answering(() => Buffer.alloc(MIB)) },
        },
        { name: 'etcdserverpb.Watch', methods: { Watch: this.#answering(created) } },
      ],
      limits: {
        receiveMessageBytesMax: 4 * MIB,
        bufferedBytesPerCallMax: 64 * 1024,
        concurrentStreamsMax: 1000,
        keepaliveIntervalMs: 0,
        keepaliveTimeoutMs: 0,
        keepaliveMinTimeMs: 0,
      },
      onHandlerError: () => undefined,
    });
    const server = createServer((socket) => {
      transport.accept(socket);
    }).listen(0, '127.0.0.1');
    closers.push(
      () => server.close(),
      () => transport.stop(0),
    );
    await once(server, 'listening');
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  }

  readonly #range = (call: UnaryCall): void => {
    let left = Number(RangeRequest.decode(call.request).limit);
    if (left === 0) {
      call.reply(new Uint8Array(0));
      return;
    }
    this.ranges.push(call);
    call.onCancel(() => (this.cancelled += 1));
    const reply = replyInParts(call, left * PIECE.length);
    const write = (): void => {
      for (let hasRoom = true; hasRoom && left > 0; left--) {
        this.sentBytes += PIECE.length;
        hasRoom = reply.write(PIECE);
      }
    };
    reply.onDrain(write);
    write();
  };

  #answering(response: () => Uint8Array): Method {
    const handler = (call: StreamCall): void => {
      call.onMessage(() => {
        this.messages += 1;
        call.write(response());
      });
    };
    return { type: 'stream', requestStream: true, handler };
  }
}

async function bench(flags: readonly string[] = [], budgetBytes: number = 64 * MIB) {
  const member = new ScriptedMember();
  const port = await freePort();
  const address = `127.0.0.1:${port}`;
  const words = [
    `--listen-addr=${address}`,
    `--endpoints=${await member.listen()}`,
    '--advertise-client-url=',
  ];
  const proxy = await runProxy(['grpc-proxy', 'start', ...words, ...flags], {
    stdout: () => undefined,
    stderr: () => undefined,
    logger: () => ({ enabled: () => false, log: () => undefined }),
    args: [],
    budgetBytes,
  });
  if (typeof proxy === 'number') throw new Error('the proxy did not start');
  closers.push(() => proxy.close());
  const open = async (): Promise<RawClient> => {
    const opened = await RawClient.open({ endpoints: [address], timeoutMs: Infinity });
    closers.push(() => opened.close());
    return opened;
  };
  const [client, polite] = [await open(), await open()];
  /** Returns when `progress` has not changed for some round trips of another client. */
  const stalls = async (progress: () => number): Promise<void> => {
    for (let quiet = 0, last = 0; quiet < 10; last = progress()) {
      await polite.call(kvService.range, rangeOf(0));
      quiet = last > 0 && progress() === last ? quiet + 1 : 0;
    }
  };
  const metric = async (name: string): Promise<number> => {
    const page = await (await fetch(`http://${address}/proxy/metrics`)).text();
    return Number(new RegExp(`^${name} (.*)$`, 'm').exec(page)?.[1]);
  };
  return { member, client, open, stalls, metric };
}

const rangeOf = (pairs: number): RangeRequest =>
  RangeRequest.create({ key: Buffer.from('key'), limit: BigInt(pairs), serializable: true });

/** Reads nothing of the response until `readOn` is called. */
function stalledRange(client: RawClient, pairs: number, signal = new AbortController().signal) {
  const state = { bytes: 0, isReading: false, resume: (): void => undefined };
  const ended = client
    .call(kvService.range, rangeOf(pairs), {
      signal,
      onLargeResponse: (_byteLength, resume) => {
        state.resume = resume;
        return (part) => {
          state.bytes += part.length;
          return state.isReading;
        };
      },
    })
    .then(
      () => state.bytes,
      (error: unknown) => error,
    );
  const readOn = (): void => {
    state.isReading = true;
    state.resume();
  };
  return { ended, readOn };
}

it.each([[[]], [['--namespace=ns/']]])(
  "a large response moves at the client's pace, with the flags %j",
  async (flags) => {
    const { member, client, stalls, metric } = await bench(flags);
    const { ended, readOn } = stalledRange(client, 500);
    await stalls(() => member.sentBytes);
    expect(member.sentBytes).toBeLessThan(4 * MIB);
    readOn();
    expect(await ended).toBe(500 * PIECE.length);
    expect(await metric('kv_client_memory_used_bytes')).toBeLessThan(MIB / 4);
  },
);

it('a large response loses its namespace, and is not cached', async () => {
  const { member, client } = await bench(['--namespace=ns/']);
  for (const asked of [1, 2]) {
    const { kvs } = await client.call(kvService.range, rangeOf(10));
    expect(kvs.map(({ key }) => Buffer.from(key).toString())).toEqual(Array(10).fill('key'));
    expect(member.ranges).toHaveLength(asked);
  }
});

it('a response of almost 2 GiB begins, and a client that leaves cancels it at the member', async () => {
  const { member, client, stalls } = await bench();
  const leaving = new AbortController();
  stalledRange(client, Math.floor((2 ** 31 - 1) / PIECE.length), leaving.signal);
  await stalls(() => member.sentBytes);
  expect([member.cancelled, member.sentBytes < 4 * MIB]).toEqual([0, true]);
  leaving.abort();
  await vi.waitUntil(() => member.cancelled === 1, WAIT_MS);
});

it('a response that the member abandons fails, and is not continued by a second attempt', async () => {
  const { member, client, stalls } = await bench();
  const { ended, readOn } = stalledRange(client, 500);
  await stalls(() => member.sentBytes);
  member.ranges[0]?.fail(new RpcError(RpcCode.unavailable, 'too slow'));
  readOn();
  expect(await ended).toMatchObject({ grpcCode: RpcCode.unavailable, details: 'too slow' });
  expect(member.ranges).toHaveLength(1);
});

it('stalled readers on many connections share one budget', async () => {
  const { member, open, stalls, metric } = await bench([], 4 * MIB);
  for (let n = 0; n < 20; n++) stalledRange(await open(), 500);
  await stalls(() => member.sentBytes);
  await vi.waitUntil(() => member.cancelled >= 10, WAIT_MS);
  expect(await metric('kv_client_memory_used_bytes')).toBeLessThanOrEqual(4 * MIB);
});

it('a client that does not read its renewals is not read, and loses none', async () => {
  const { member, client, stalls } = await bench();
  const raw = {
    ...leaseService.leaseKeepAlive.response,
    decode: (bytes: Uint8Array) => bytes.length,
  };
  const stream = await client.stream({
    ...leaseService.leaseKeepAlive,
    response: { ...raw, encode: () => PIECE },
  });
  const count = 5000;
  for (let n = 0; n < count; n++) stream.send({ ID: 1n });
  await stalls(() => member.messages);
  expect(member.messages).toBeLessThan(count / 2);
  let received = 0;
  for await (const bytes of stream) if ((received += bytes) === count * 1000) break;
  expect(member.messages).toBe(count);
});

it('the last response of a stream that waits is counted', async () => {
  const { client, metric } = await bench();
  const stream = await client.stream(rawMethod(electionService.observe));
  stream.send(new Uint8Array(0));
  stream.finish();
  await stream[Symbol.asyncIterator]().next();
  expect(await metric('kv_client_memory_used_bytes')).toBeGreaterThan(MIB);
  stream.cancel();
  await vi.waitUntil(async () => (await metric('kv_client_memory_used_bytes')) < MIB / 4, WAIT_MS);
});

const creation = (key: Buffer, watchId = 0n) => ({
  requestUnion: {
    $case: 'createRequest',
    value: WatchCreateRequest.create({ key, watchId }),
  } as const,
});

it('a client that does not read its watch stream is not read', async () => {
  const { member, client, stalls, metric } = await bench();
  const stream = await client.stream(watchService.watch);
  // The proxy refuses the duplicates itself, in about 70 bytes each. The last request would reach the member.
  for (let n = 0; n < 25_000; n++) stream.send(creation(Buffer.from('k'), 1n));
  stream.send(creation(Buffer.from('last'), 2n));
  await stalls(() => member.messages);
  expect(member.messages).toBe(1);
  expect(await metric('kv_client_memory_used_bytes')).toBeLessThan(2 * MIB);
  for await (const { watchId } of stream) if (watchId === 2n) break;
});

it('the keys of watchers are counted, and watchers beyond the budget are refused', async () => {
  const { client, metric } = await bench([], 8 * MIB);
  const stream = await client.stream(watchService.watch);
  for (let n = 0; n < 30; n++) stream.send(creation(Buffer.alloc(64 * 1024, n)));
  const reasons: string[] = [];
  for await (const { cancelReason } of stream) if (reasons.push(cancelReason) === 30) break;
  expect(reasons.filter((reason) => reason === '')).toHaveLength(15);
  expect(reasons.join()).toContain('the proxy has no memory for another watcher');
  await vi.waitUntil(async () => (await metric('kv_client_memory_used_bytes')) < MIB / 4, WAIT_MS);
});
