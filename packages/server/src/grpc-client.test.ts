/** Tests the client for other clusters, and discovery on top of it, against a server whose responses each test scripts. */
import { createServer, type AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import type { Clock } from '@kv/base';
import { AuthenticateResponse, RangeRequest, kvService } from '@kv/proto';
import { Http2Transport, RpcCode, RpcError, type Method, type UnaryCall } from '@kv/rpc';
import { DiscoveryClient } from './discovery/discovery-client.js';
import { GrpcClient, TimeoutError, type GrpcClientOptions } from './grpc-client.js';

const EMPTY = new Uint8Array(0);
const RANGE = RangeRequest.create({});
/** Its timers never fire, so no test depends on the speed of the machine. */
const stoppedClock = { after: () => ({ cancel: () => undefined }) };
const TIMES = {
  dialTimeoutMs: 600_000,
  requestTimeoutMs: 600_000,
  keepaliveTimeMs: 0,
  keepaliveTimeoutMs: 0,
};

/** Each request takes the next response: a token, an error, or a function that handles it. `seen` lists the requests with their tokens. */
async function serve(
  ...responses: (string | RpcError | ((call: UnaryCall) => void))[]
): Promise<{ port: number; seen: string[] }> {
  const seen: string[] = [];
  const method = (name: string): Method => ({
    type: 'unary',
    handler: (call) => {
      seen.push(`${name} ${call.metadata.get('token') ?? '-'}`);
      const next = responses.shift() ?? '';
      if (typeof next === 'function') next(call);
      else if (next instanceof RpcError) call.fail(next);
      else if (next === '') call.reply(EMPTY);
      else call.reply(AuthenticateResponse.encode({ header: undefined, token: next }).finish());
    },
  });
  const transport = new Http2Transport({
    services: [
      { name: 'etcdserverpb.Auth', methods: { Authenticate: method('login') } },
      { name: 'etcdserverpb.KV', methods: { Range: method('range') } },
    ],
    limits: {
      receiveMessageBytesMax: 1024,
      concurrentStreamsMax: 10,
      bufferedBytesPerCallMax: 1024,
      keepaliveIntervalMs: 0,
      keepaliveTimeoutMs: 0,
      keepaliveMinTimeMs: 0,
    },
    onHandlerError: () => undefined,
  });
  const server = createServer((socket) => {
    transport.accept(socket);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onTestFinished(async () => {
    await transport.stop(0);
    server.close();
  });
  return { port: (server.address() as AddressInfo).port, seen };
}

function clientOf(port: number, options: Partial<GrpcClientOptions> = {}): GrpcClient {
  const host = '127.0.0.1';
  const client = new GrpcClient({
    ...TIMES,
    endpoint: {
      text: 'there',
      secure: false,
      address: { kind: 'tcp', host, port },
      authority: host,
    },
    tls: {},
    login: { name: 'root', password: 'secret' },
    metadata: [],
    loginTimeoutMs: 600_000,
    clock: stoppedClock,
    ...options,
  });
  onTestFinished(() => {
    client.close();
  });
  return client;
}

function discoveryOf(...servers: { port: number }[]): DiscoveryClient {
  const client = new DiscoveryClient(
    {
      ...TIMES,
      ...{ certFile: '', keyFile: '', caFile: '', serverName: '' },
      ...{ token: 't', user: 'root', password: 'secret', authToken: '' },
      endpoints: servers.map(({ port }) => `127.0.0.1:${port}`),
      insecureTransport: true,
      insecureSkipTlsVerify: false,
    },
    stoppedClock,
  );
  onTestFinished(() => {
    client.close();
  });
  return client;
}

it.each([
  ['the token', 'a', 'range a'],
  [
    'no token while authentication is disabled',
    new RpcError(RpcCode.failedPrecondition, 'etcdserver: authentication is not enabled'),
    'range -',
  ],
])('logs in once, and then sends %s', async (_, login, request) => {
  const { port, seen } = await serve(login);
  const client = clientOf(port);
  await client.call(kvService.range, RANGE);
  await client.call(kvService.range, RANGE);
  expect(seen).toEqual(['login -', request, request]);
});

it('gives up on a request when its timer fires', async () => {
  const timers: (() => void)[] = [];
  const after: Clock['after'] = (_, callback) => {
    timers.push(callback);
    return stoppedClock.after();
  };
  const { port, seen } = await serve(() => timers[0]?.());
  const response = clientOf(port, { login: 'given', clock: { after } }).call(
    kvService.range,
    RANGE,
  );
  await expect(response).rejects.toBeInstanceOf(TimeoutError);
  await expect(response).rejects.toThrow('no response from there within 600000 ms');
  expect(seen).toEqual(['range given']);
});

it('does not connect again once it is closed', async () => {
  const { port, seen } = await serve('a');
  const client = clientOf(port);
  await client.logIn();
  client.close();
  await expect(client.call(kvService.range, RANGE)).rejects.toThrow('the client is closed');
  expect(seen).toEqual(['login -']);
});

it('lets discovery log in again after its token has expired', async () => {
  const expired = new RpcError(RpcCode.unauthenticated, 'etcdserver: invalid auth token');
  const server = await serve('a', expired, 'b');
  await discoveryOf(server).get('k');
  expect(server.seen).toEqual(['login -', 'range a', 'login -', 'range b']);
});

it('lets discovery log in at the next endpoint if the first is a learner', async () => {
  const learner = await serve(
    new RpcError(RpcCode.failedPrecondition, 'etcdserver: rpc not supported for learner'),
  );
  const voter = await serve('a');
  await discoveryOf(learner, voter).get('k');
  expect([learner.seen, voter.seen]).toEqual([['login -'], ['login -', 'range a']]);
});

it('logs in with the first line of a password whose final newline is rejected', async () => {
  const login = { name: 'root', password: 'secret\n' };
  const wrong = 'etcdserver: authentication failed, invalid user ID or password';
  const { port } = await serve(new RpcError(RpcCode.invalidArgument, wrong), 'token');
  expect(await clientOf(port, { login }).logIn()).toBe('token');
});
