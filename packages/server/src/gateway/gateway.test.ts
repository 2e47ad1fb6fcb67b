/**
 * Goal: the gateway respects the size limits and the ordering of HTTP and of gRPC calls. Method: in-memory requests to
 * a gateway in front of test services. Its responses are compared with etcd's in
 * `tests/conformance/gateway.release.test.ts`.
 */
import { describe, expect, it } from 'vitest';
import { PutRequest, PutResponse, RangeResponse, WatchResponse } from '@kv/proto';
import { encodeMessage } from '@kv/proto/codec';
import { InProcessCalls, RpcCode, RpcError } from '@kv/rpc';
import type { StreamHandler, UnaryCall, UnaryHandler } from '@kv/rpc';
import { answerInMemory, callInMemory } from '../http/testing/memory-call.js';
import type { MemoryRequest } from '../http/testing/memory-call.js';
import { gatewayHandler } from './gateway.js';

interface Handlers {
  readonly range?: UnaryHandler;
  readonly put?: UnaryHandler;
  readonly watch?: StreamHandler;
}

const none = (): void => undefined;

function deferred(): { readonly promise: Promise<void>; readonly resolve: () => void } {
  let resolve = none;
  const promise = new Promise<void>((done) => {
    resolve = done;
  });
  return { promise, resolve };
}

function gateway({ range = none, put = none, watch = none }: Handlers) {
  const calls = new InProcessCalls({
    services: [
      {
        name: 'etcdserverpb.KV',
        methods: { Range: { type: 'unary', handler: range }, Put: { type: 'unary', handler: put } },
      },
      {
        name: 'etcdserverpb.Watch',
        methods: { Watch: { type: 'stream', requestStream: true, handler: watch } },
      },
    ],
    limits: { receiveMessageBytesMax: 1000, bufferedBytesPerCallMax: 1000 },
    onHandlerError: (_path, error) => {
      throw error;
    },
  });
  const handler = gatewayHandler({ calls });
  const post = (request: MemoryRequest): MemoryRequest => ({ method: 'POST', ...request });
  return {
    answer: (path: string, request: MemoryRequest) => answerInMemory(handler, path, post(request)),
    open: (path: string, request: MemoryRequest) => callInMemory(handler, path, post(request)),
  };
}

const response = (watchId: bigint): Uint8Array =>
  encodeMessage(WatchResponse, WatchResponse.create({ watchId }));

describe('a unary request', () => {
  it('brings bytes and fields to the service, and its reply back', async () => {
    const seen: unknown[] = [];
    const { answer } = gateway({
      put: (call: UnaryCall) => {
        const { key, value } = PutRequest.decode(call.request.slice());
        seen.push(Buffer.from(key).toString(), Buffer.from(value).toString());
        const { metadata, peer } = call;
        seen.push(metadata.get('authorization'), metadata.get('hasleader'));
        seen.push(metadata.get('grpcgateway-accept'), metadata.get('x-forwarded-for'));
        seen.push(peer.commonName);
        call.reply(encodeMessage(PutResponse, PutResponse.create({})));
      },
    });
    const reply = await answer('/v3/kv/put', {
      body: '{"key":"aGk=","value":"eW91"}',
      headers: { authorization: 'T', 'grpc-metadata-hasleader': 'true', accept: '*/*' },
      secure: true,
      commonName: 'root',
    });
    expect(reply).toMatchObject({ status: 200, body: '{}' });
    // A client certificate does not authenticate a gateway request.
    expect(seen).toEqual(['hi', 'you', 'T', 'true', '*/*', '127.0.0.1', undefined]);
  });

  it('of more than a message may have is refused, before all of it is there', async () => {
    const { answer } = gateway({});
    const large = { body: `{"key":"${'A'.repeat(1600)}"}` };
    expect(await answer('/v3/kv/put', large)).toMatchObject({
      status: 429,
      body: '{"code":8,"message":"grpc: received message larger than max (1203 vs. 1000)"}',
    });
    async function* endless(): AsyncGenerator<Uint8Array> {
      for (;;) yield await Promise.resolve(Buffer.alloc(500, ' '));
    }
    expect(await answer('/v3/kv/put', { body: endless() })).toMatchObject({
      status: 429,
      body: '{"code":8,"message":"a JSON request may have 2000 bytes"}',
    });
  });

  it('ends its call when the client leaves', async () => {
    const cancelled = deferred();
    const started = deferred();
    const { open } = gateway({
      range: (call) => {
        call.onCancel(() => {
          cancelled.resolve();
        });
        started.resolve();
      },
    });
    const reply = open('/v3/kv/range', { body: '{"key":"YQ=="}' });
    await started.promise;
    reply.leave();
    await cancelled.promise;
  });

  it('has a large answer sent in pieces, as fast as the client reads', async () => {
    const kvs = Array.from({ length: 20_000 }, (_, n) => ({
      key: Buffer.from(`key ${String(n)}`),
      value: Buffer.alloc(50),
      lease: 0n,
      createRevision: 2n,
      modRevision: 2n,
      version: 1n,
    }));
    const message = encodeMessage(RangeResponse, RangeResponse.create({ kvs, count: 20_000n }));
    const { open } = gateway({
      range: (call) => {
        call.reply(message);
      },
    });
    const reply = open('/v3/kv/range', { body: '{"key":"YQ=="}' });
    await reply.head;
    expect(reply.unreadBytes).toBeLessThan(message.length / 2);
    const { kvs: read } = JSON.parse(await reply.text()) as { readonly kvs: readonly unknown[] };
    expect(read).toHaveLength(20_000);
  });
});

describe('a stream', () => {
  it('answers each message as it comes, a line at a time', async () => {
    const { open } = gateway({
      watch: (call) => {
        let count = 0n;
        call.onMessage(() => {
          call.write(response((count += 1n)));
        });
        call.onHalfClose(() => {
          call.fail(new RpcError(RpcCode.unavailable, 'a <b> & c'));
        });
      },
    });
    const [next, end] = [deferred(), deferred()];
    async function* body(): AsyncGenerator<Uint8Array> {
      // The body holds two JSON values, and the second is split across chunks.
      yield Buffer.from('{"create_request":{}}{"create_');
      await next.promise;
      yield Buffer.from('request":{}}');
      await end.promise;
    }
    const reply = open('/v3/watch', { body: body() });
    expect(await reply.read()).toBe('{"result":{"watch_id":"1"}}\n');
    next.resolve();
    expect(await reply.read()).toBe('{"result":{"watch_id":"2"}}\n');
    end.resolve();
    const error = '{"error":{"code":14,"message":"a \\u003cb\\u003e \\u0026 c"}}\n';
    expect(await reply.read()).toBe(error);
    expect(await reply.read()).toBeUndefined();
  });

  it('writes a large message in pieces, except to etcd3gw, which parses each chunk by itself', async () => {
    const events = [{ kv: { value: Buffer.alloc(200_000) } }];
    const { open } = gateway({
      watch: (call) => {
        call.write(encodeMessage(WatchResponse, WatchResponse.create({ events })));
        call.end();
      },
    });
    const [plain, whole] = [{}, { 'user-agent': 'python-requests/2.32.3' }].map((headers) =>
      open('/v3/watch', { body: '{}', headers }),
    );
    const first = (await plain?.read()) ?? '';
    expect(first).not.toContain('\n');
    expect(await whole?.read()).toBe(first + ((await plain?.text()) ?? ''));
  });

  it('holds the service up while the client does not read, and ends with the client', async () => {
    let written = 0;
    const cancelled = deferred();
    const { open } = gateway({
      watch: (call) => {
        const write = (): void => {
          do written += 1;
          while (call.write(response(BigInt(written))));
        };
        call.onDrain(write);
        call.onCancel(() => {
          cancelled.resolve();
        });
        write();
      },
    });
    const reply = open('/v3/watch', { body: '{}', unreadBytesMax: 1000 });
    await reply.head;
    for (let turn = 0; turn < 100; turn += 1) await new Promise((done) => setImmediate(done));
    expect(written).toBeLessThan(2000);
    expect(await reply.read()).toBe('{"result":{"watch_id":"1"}}\n');
    reply.leave();
    await cancelled.promise;
  });

  it('says in its last line that the time of the client is over', async () => {
    const { answer } = gateway({
      watch: (call) => {
        call.write(response(1n));
      },
    });
    const limited = { body: '{}', headers: { 'grpc-timeout': '500m' } };
    expect(await answer('/v3/watch', limited)).toMatchObject({
      status: 200,
      body: '{"result":{"watch_id":"1"}}\n{"error":{"code":4,"message":"context deadline exceeded"}}\n',
    });
  });
});
