/** Goal: a write through the proxy is as safe to repeat as one that goes to a member. Method: the proxy runs in front of a scripted member. */
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { RawClient } from '@kv/client/raw';
import { freePort } from '@kv/harness';
import { KeyValue, kvService, PutRequest, PutResponse } from '@kv/proto';
import {
  appliedError,
  idempotencyErrors,
  idempotencyService,
  IdempotencySinceResponse,
} from '@kv/proto/idempotency';
import { Http2Transport, RpcCode, RpcError, type Service, type UnaryCall } from '@kv/rpc';
import { describe, expect, it, onTestFinished } from 'vitest';
import { runProxy } from '../index.js';

const REQUEST = PutRequest.create({ key: Buffer.from('k') });

/** Starts a member whose puts `handler` answers and a proxy in front of it, and returns a client of the proxy. */
async function clientOf(
  handler: (call: UnaryCall) => void,
  flags: readonly string[] = [],
  more: readonly Service[] = [],
): Promise<RawClient> {
  const transport = new Http2Transport({
    services: [{ name: 'etcdserverpb.KV', methods: { Put: { type: 'unary', handler } } }, ...more],
    limits: {
      receiveMessageBytesMax: 4096,
      bufferedBytesPerCallMax: 4096,
      concurrentStreamsMax: 10,
      keepaliveIntervalMs: 0,
      keepaliveTimeoutMs: 0,
      keepaliveMinTimeMs: 0,
    },
    onHandlerError: () => undefined,
  });
  const server = createServer((socket) => {
    transport.accept(socket);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const port = await freePort();
  const address = `127.0.0.1:${port}`;
  const member = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  const args = [
    `--listen-addr=${address}`,
    `--endpoints=${member}`,
    '--advertise-client-url=',
    ...flags,
  ];
  const proxy = await runProxy(['grpc-proxy', 'start', ...args], {
    stdout: () => undefined,
    stderr: () => undefined,
    logger: () => ({ enabled: () => false, log: () => undefined }),
    args: [],
  });
  if (typeof proxy === 'number') throw new Error('the proxy did not start');
  const client = await RawClient.open({ endpoints: [address], timeoutMs: Infinity });
  onTestFinished(async () => {
    await client.close();
    await proxy.close();
    await transport.stop(0);
    server.close();
  });
  return client;
}

it('takes a list of endpoints with a comment and surplus commas', async () => {
  const reply = (call: UnaryCall): void => {
    call.reply(new Uint8Array(0));
  };
  const client = await clientOf(reply, ['--endpoints=# no more members\r\n, ,']);
  await expect(client.call(kvService.put, REQUEST)).resolves.toBeDefined();
});

it("passes the caller's idempotency metadata on", async () => {
  const metadata = [
    ['idempotency-key', 'order-1'],
    ['idempotency-since', '7'],
    ['idempotency-retry', 'true'],
  ] as const;
  let received: unknown;
  const client = await clientOf((call) => {
    received = metadata.map(([name]) => [name, call.metadata.get(name)]);
    call.reply(new Uint8Array(0));
  });
  await client.call(kvService.put, REQUEST, { metadata });
  expect(received).toEqual(metadata);
});

it('does not report a write as refused whose response is too large for the proxy', async () => {
  const prevKv = KeyValue.create({ value: Buffer.alloc(2000) });
  const response = kvService.put.response.encode(PutResponse.create({ prevKv }));
  const reply = (call: UnaryCall): void => {
    call.reply(response);
  };
  const client = await clientOf(reply, ['--max-recv-bytes=1000']);
  await expect(client.call(kvService.put, REQUEST)).rejects.toMatchObject({
    outcome: 'unknown',
    details: expect.stringContaining('may have been applied') as unknown,
  });
});

describe('in front of a member that takes keys', () => {
  const LOST = { code: RpcCode.unavailable, message: 'etcdserver: request timed out' };
  const DENIED = { code: RpcCode.permissionDenied, message: 'etcdserver: permission denied' };
  const KEY = ['idempotency-key', 'mine'] as const;
  const FULL = [KEY, ['idempotency-since', '7']] as const;

  /** Sends one put, whose first attempts fail with `statuses`. Returns how it ended, and then the metadata of each attempt. */
  async function put(
    metadata: readonly (readonly [string, string])[],
    statuses: readonly Pick<RpcError, 'code' | 'message'>[],
    confirmations = Infinity,
  ): Promise<string[]> {
    const attempts: string[] = [];
    const { since } = idempotencyService;
    const confirm = (call: UnaryCall): void => {
      const receivedKey = confirmations-- > 0 ? (call.metadata.get(KEY[0]) ?? '') : '';
      call.reply(
        since.response.encode(IdempotencySinceResponse.create({ receivedKey, since: '9' })),
      );
    };
    const respond = (call: UnaryCall): void => {
      const status = statuses[attempts.length];
      attempts.push(
        ['key', 'since', 'retry'].map((name) => call.metadata.get(`idempotency-${name}`)).join(),
      );
      if (status === undefined) call.reply(new Uint8Array(0));
      else call.fail(new RpcError(status.code, status.message));
    };
    const service: Service = {
      name: since.service,
      methods: { Since: { type: 'unary', handler: confirm } },
    };
    const { endpoints } = await clientOf(respond, [], [service]);
    await using client = await RawClient.open({
      endpoints,
      exactlyOnce: false,
      timeoutMs: Infinity,
    });
    expect(await client.call(since, {}, { metadata: [KEY] })).toMatchObject({
      receivedKey: 'mine',
    });
    const outcome = await client.call(kvService.put, REQUEST, { metadata }).then(
      () => 'applied',
      (error: unknown) => (error as { outcome: string }).outcome,
    );
    return [outcome, ...attempts];
  }

  it.each([
    [
      'retries under the key and since of the caller',
      FULL,
      [LOST],
      ['applied', 'mine,7,', 'mine,7,true'],
    ],
    ['invents no key', [], [LOST], ['unknown', ',,']],
    ['does not retry with a key alone', [KEY], [LOST], ['unknown', 'mine,,']],
    [
      'reports a refused retry as unknown',
      FULL,
      [LOST, DENIED],
      ['unknown', 'mine,7,', 'mine,7,true'],
    ],
    [
      'leaves a new since to the caller',
      FULL,
      [idempotencyErrors.expired],
      ['definite', 'mine,7,'],
    ],
    [
      'leaves a new key to the caller',
      FULL,
      [LOST, appliedError(0, false)],
      ['definite', 'mine,7,', 'mine,7,true'],
    ],
  ] as const)('%s', async (_, metadata, statuses, expected) => {
    expect(await put(metadata, statuses)).toEqual(expected);
  });

  it('sends no write over a connection that has not confirmed keys', async () => {
    expect(await put(FULL, [], 1)).toEqual(['unknown']);
  });
});
