/**
 * Goal: the table of docs/reference/limits.md is true. Method: for each row, a client goes past the limit of a real member with a 256 MiB heap, which
 * must respond as the row says and then still serve.
 * Promise: bounded
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect, type ClientHttp2Session, type ClientHttp2Stream } from 'node:http2';
import { connect as connectSocket } from 'node:net';
import { freePorts, Member, type DaemonProcess } from '@kv/harness';
import {
  AuthUserAddRequest,
  AuthUserGrantRoleRequest,
  AuthenticateRequest,
  AuthenticateResponse,
  CompactionRequest,
  DeleteRangeRequest,
  LeaseGrantRequest,
  LeaseTimeToLiveRequest,
  MemberAddRequest,
  PutRequest,
  PutResponse,
  RangeRequest,
  RangeResponse,
  TxnRequest,
  WatchRequest,
  WatchResponse,
} from '@kv/proto';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { Channel } from '../misbehaving/polite-client.js';
import { grpcMessage } from '../misbehaving/raw-connection.js';
import { encode, prefixRange } from '../misbehaving/requests.js';

const [RESOURCE_EXHAUSTED, INTERNAL, UNAVAILABLE] = [8, 13, 14];
const MEGABYTE = Buffer.alloc(1_000_000, 'v');
const NOTHING = new Uint8Array(0);
const WAIT = { timeout: 60_000 };

const times = <T>(count: number, make: (n: number) => T): T[] =>
  Array.from({ length: count }, (_, n) => make(n));
const op = ($case: string, value: object): object => ({ request: { $case, value } });

/** The limits are documented for this heap and for the default engine. */
const env = { NODE_OPTIONS: '--max-old-space-size=256', ETCD_STORAGE_ENGINE: undefined };

/** A member with the connections that a test has opened to it. */
class ConnectedMember {
  readonly process: DaemonProcess;
  readonly address: string;
  readonly #member: Member;
  readonly #channels: Channel[] = [];
  readonly #sessions: ClientHttp2Session[] = [];
  token: string | undefined;
  #channel: Channel | undefined;

  constructor(member: Member) {
    this.#member = member;
    this.process = member.process;
    this.address = member.endpoint;
  }

  call(path: string, request: Uint8Array): Promise<Buffer> {
    this.#channel ??= this.channel();
    return this.#channel.call(path, request);
  }

  channel(): Channel {
    const channel = new Channel(this.address, this.token);
    this.#channels.push(channel);
    return channel;
  }

  async put(key: string, value: Uint8Array = NOTHING, lease = 0n): Promise<bigint> {
    const response = await this.call(
      'KV/Put',
      encode(PutRequest, { key: Buffer.from(key), value, lease }),
    );
    return PutResponse.decode(response).header?.revision ?? 0n;
  }

  async fill(prefix: string, megabytes: number): Promise<void> {
    for (let n = 0; n < megabytes; n++) await this.put(`${prefix}${n}`, MEGABYTE);
  }

  /** A connection whose streams are read only when the test reads them. */
  session(): ClientHttp2Session {
    const session = connect(`http://${this.address}`, { maxSessionMemory: 500 }).on(
      'error',
      () => undefined,
    );
    this.#sessions.push(session);
    return session;
  }

  /** Sends the messages on a new watch stream, and collects the responses. */
  watch(requests: readonly object[]): {
    responses: WatchResponse[];
    stream: ReturnType<Channel['stream']>;
  } {
    const responses: WatchResponse[] = [];
    const stream = this.channel()
      .stream('Watch/Watch')
      .on('error', () => undefined);
    stream.on('data', (message: Buffer) => responses.push(WatchResponse.decode(message)));
    for (const value of requests)
      stream.write(encode(WatchRequest, { requestUnion: { $case: 'createRequest', value } }));
    onTestFinished(() => {
      stream.cancel();
    });
    return { responses, stream };
  }

  async status(path: string, init: RequestInit): Promise<number> {
    const response = await fetch(`http://${this.address}${path}`, init);
    await response.arrayBuffer();
    return response.status;
  }

  disconnect(): void {
    for (const session of this.#sessions.splice(0)) session.destroy();
    for (const channel of this.#channels.splice(0)) channel.close();
    this.#channel = undefined;
  }

  async expectServing(): Promise<void> {
    this.disconnect();
    const request = encode(RangeRequest, { key: Buffer.from('none') });
    await vi.waitFor(() => this.call('KV/Range', request), WAIT);
    if (process.platform !== 'linux') return;
    const peak = /VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${this.process.pid}/status`, 'utf8'));
    expect(Number(peak?.[1]) / 1024).toBeLessThan(512);
  }

  async end(): Promise<void> {
    this.disconnect();
    await this.#member.close();
  }
}

/** Starts a separate member, for a limit whose test needs special flags or changes the member's state. */
async function ownMember(
  args: readonly string[] = [],
  openFiles?: number,
): Promise<ConnectedMember> {
  const wrapper =
    openFiles === undefined ? [] : ['sh', '-c', `ulimit -n ${openFiles}; exec "$@"`, 'sh'];
  const own = new ConnectedMember(await Member.start({ args, env, wrapper }));
  onTestFinished(async () => {
    try {
      await own.expectServing();
    } finally {
      await own.end();
    }
  });
  return own;
}

/** Opens a stream, and does not read it. */
function open(session: ClientHttp2Session, path: string, request?: Uint8Array): ClientHttp2Stream {
  const headers = {
    ':method': 'POST',
    ':path': `/etcdserverpb.${path}`,
    'content-type': 'application/grpc',
  };
  const stream = session.request(headers).on('error', () => undefined);
  if (request !== undefined) stream.end(grpcMessage(request));
  return stream;
}

/**
 * Resolves with the gRPC status with which the stream ends. If the stream is reset, resolves with the negated HTTP/2
 * error code.
 */
function statusOf(stream: ClientHttp2Stream): Promise<number> {
  return new Promise((resolve) => {
    const read = (headers: Record<string, unknown>): void => {
      if ('grpc-status' in headers) resolve(Number(headers['grpc-status']));
    };
    stream.on('response', read).on('trailers', read);
    stream.on('close', () => {
      resolve(-stream.rstCode);
    });
  });
}

/** Node's client closes a connection on which more than 5,000 frames wait to be sent. */
const CALLS_PER_SESSION = 2000;

function callsAtOnce(count: number, path: string, request?: Uint8Array): Promise<number>[] {
  return times(count / CALLS_PER_SESSION, () => member.session()).flatMap((session) =>
    times(CALLS_PER_SESSION, () => statusOf(open(session, path, request).resume())),
  );
}

let member: ConnectedMember;
const large = prefixRange('large/');
const largeList = encode(RangeRequest, large);

beforeAll(async () => {
  member = new ConnectedMember(await Member.start({ env }));
  await member.fill('large/', 17);
  for (let batch = 0; batch < 200; batch++) {
    const success = times(100, (n) => op('requestPut', { key: Buffer.from(`many/${batch}/${n}`) }));
    await member.call('KV/Txn', encode(TxnRequest, { success }));
  }
}, 120_000);
afterAll(() => member.end());

const rows: Readonly<Record<string, () => Promise<void>>> = {
  'size of the store': async () => {
    const own = await ownMember(['--quota-backend-bytes=4000000']);
    await expect(own.fill('a/', 20)).rejects.toThrow('database space exceeded');
  },
  'a request that writes': async () => {
    await member.put('a', Buffer.alloc(1.5 * 2 ** 20 - 100));
    await expect(member.put('a', Buffer.alloc(1.5 * 2 ** 20))).rejects.toThrow(
      'request is too large',
    );
  },
  'operations of a transaction': async () => {
    const txn = (count: number): Promise<Buffer> =>
      member.call(
        'KV/Txn',
        encode(TxnRequest, {
          success: times(count, () => op('requestRange', { key: Buffer.of(1) })),
        }),
      );
    await txn(128);
    await expect(txn(129)).rejects.toThrow('too many operations in txn request');
  },
  'nesting of a transaction': async () => {
    let txn: object = {};
    for (let level = 0; level < 501; level++) txn = { success: [op('requestTxn', txn)] };
    await expect(member.call('KV/Txn', encode(TxnRequest, txn))).rejects.toMatchObject({
      code: INTERNAL,
    });
  },
  'keys that a write compares': async () => {
    const compare = {
      ...prefixRange('many/'),
      result: 1,
      targetUnion: { $case: 'version', value: 0n },
    };
    const success = [op('requestPut', { key: Buffer.from('a') })];
    const txn = (count: number): Promise<Buffer> =>
      member.call('KV/Txn', encode(TxnRequest, { compare: times(count, () => compare), success }));
    await txn(100);
    await expect(txn(101)).rejects.toThrow(/RESOURCE_EXHAUSTED.*cover 2020000 keys/);
  },
  'a JSON request': async () => {
    const body = `{"key":"YQ==","value":"${'A'.repeat(4 * 2 ** 20)}"}`;
    expect(await member.status('/v3/kv/put', { method: 'POST', body })).toBe(429);
  },
  'nesting of a JSON request': async () => {
    const body = `${'{"success":[{"request_txn":'.repeat(501)}{}${'}]}'.repeat(501)}`;
    const response = await fetch(`http://${member.address}/v3/kv/txn`, { method: 'POST', body });
    expect([response.status, await response.text()]).toEqual([
      400,
      expect.stringMatching(/nest|depth/),
    ]);
  },
  'the head of an HTTP/1.1 request': async () => {
    expect(await member.status('/version', { headers: { long: 'x'.repeat(1_000_000) } })).toBe(200);
    expect(await member.status('/version', { headers: { long: 'x'.repeat(2 ** 20) } })).toBe(431);
  },
  'ETags in one header': async () => {
    const ask = (count: number): Promise<number> =>
      member.status('/kv/tagged', {
        method: 'PUT',
        body: 'v',
        headers: { 'if-match': times(count, (n) => `"${1000 + n}"`).join(', ') },
      });
    expect([await ask(100), await ask(101)]).toEqual([412, 400]);
  },
  'a user or role name': async () => {
    const request = encode(AuthUserAddRequest, { name: 'n'.repeat(32_769), password: 'p' });
    await expect(member.call('Auth/UserAdd', request)).rejects.toThrow(
      'a user or role name of 32769 bytes exceeds the limit of 32768',
    );
  },
  'a response': async () => {
    const lists = times(127, () => op('requestRange', large));
    await expect(
      member.call('KV/Txn', encode(TxnRequest, { success: lists })),
    ).rejects.toMatchObject({ code: RESOURCE_EXHAUSTED });
    const key = Buffer.from('applied');
    const write = encode(TxnRequest, { success: [op('requestPut', { key }), ...lists] });
    await expect(member.call('KV/Txn', write)).rejects.toMatchObject({ code: UNAVAILABLE });
    expect(
      RangeResponse.decode(await member.call('KV/Range', encode(RangeRequest, { key }))).count,
    ).toBe(1n);
  },
  'the keys of a lease in one response': async () => {
    const own = await ownMember();
    await own.call('Lease/LeaseGrant', encode(LeaseGrantRequest, { ID: 1n, TTL: 1000n }));
    for (let n = 0; n < 68; n++) await own.put(`${n}${'k'.repeat(1_000_000)}`, NOTHING, 1n);
    const request = encode(LeaseTimeToLiveRequest, { ID: 1n, keys: true });
    await expect(own.call('Lease/LeaseTimeToLive', request)).rejects.toThrow(
      /RESOURCE_EXHAUSTED.*67108864/,
    );
  },
  'sorted ranges': async () => {
    const sorted = op('requestRange', { ...prefixRange('many/'), sortOrder: 2, sortTarget: 3 });
    const request = encode(TxnRequest, { success: times(128, () => sorted) });
    await expect(member.call('KV/Txn', request)).rejects.toThrow(/RESOURCE_EXHAUSTED.*sort/);
  },
  'unread responses of all clients': async () => {
    const request = encode(RangeRequest, { key: Buffer.from('large/0') });
    const streams = times(60, () => member.session()).flatMap((session) =>
      times(8, () => open(session, 'KV/Range', request)),
    );
    const statuses = streams.map(statusOf);
    await member.process.line('shed a client to stay within the memory budget');
    for (const stream of streams) stream.resume();
    expect(await Promise.all(statuses)).toContain(UNAVAILABLE);
  },
  'writes of a member in the log': async () => {
    const request = encode(PutRequest, { key: Buffer.from('a') });
    const statuses = await Promise.all(callsAtOnce(6000, 'KV/Put', request));
    expect(new Set(statuses)).toEqual(new Set([0]));
  },
  'requests at a time on a connection': async () => {
    const own = await ownMember(['--max-concurrent-streams=2']);
    const session = own.session();
    await once(session, 'remoteSettings');
    const [first] = times(2, () => open(session, 'Watch/Watch'));
    const third = statusOf(open(session, 'Maintenance/Status', NOTHING).resume());
    await own.put('meanwhile');
    expect(await Promise.race([third, Promise.resolve('waits')])).toBe('waits');
    first?.close(8);
    expect(await third).toBe(0);
  },
  'connections, on all listeners': async () => {
    const own = await ownMember([], 250);
    let closed = 0;
    const sockets = times(120, () =>
      connectSocket(Number(own.address.split(':')[1]), '127.0.0.1')
        .resume()
        .on('error', () => undefined)
        .on('close', () => (closed += 1)),
    );
    await vi.waitUntil(() => closed >= 20, WAIT);
    await own.process.line('closed a connection: too many are open');
    for (const socket of sockets) socket.destroy();
  },
  'streams of all clients': async () => {
    expect(await Promise.race(callsAtOnce(16_000, 'Watch/Watch'))).toBe(UNAVAILABLE);
  },
  'watchers of all clients': async () => {
    const { responses } = member.watch(times(60, (n) => ({ key: Buffer.alloc(1_000_000, n + 1) })));
    await vi.waitUntil(() => responses.length === 60, WAIT);
    expect(responses[0]?.canceled).toBe(false);
    expect(responses.at(-1)?.cancelReason).toContain('no memory for another watcher');
  },
  'events that wait in a watch stream': async () => {
    const { responses, stream } = member.watch([prefixRange('events/')]);
    await once(stream, 'data');
    stream.pause();
    await member.fill('events/', 80);
    stream.resume();
    const keys = (): string[] =>
      responses.flatMap(({ events }) =>
        events.map(({ kv }) => Buffer.from(kv?.key ?? []).toString()),
      );
    await vi.waitUntil(() => keys().length >= 80, WAIT);
    expect(keys()).toEqual(times(80, (n) => `events/${n}`));
  },
  'events of one revision': async () => {
    const own = await ownMember();
    await own.fill('a/', 80);
    const { responses, stream } = own.watch([
      { ...prefixRange('a/'), prevKv: true, fragment: true },
    ]);
    await once(stream, 'data');
    await own.call('KV/DeleteRange', encode(DeleteRangeRequest, prefixRange('a/')));
    await vi.waitUntil(() => responses.length > 1, WAIT);
    expect(responses[1]).toMatchObject({ canceled: true, compactRevision: 83n });
  },
  'logins that wait on a connection': async () => {
    const own = await ownMember(['--bcrypt-cost=8']);
    await own.call('Auth/UserAdd', encode(AuthUserAddRequest, { name: 'root', password: 'p' }));
    await own.call(
      'Auth/UserGrantRole',
      encode(AuthUserGrantRoleRequest, { user: 'root', role: 'root' }),
    );
    await own.call('Auth/AuthEnable', NOTHING);
    // The transport lets more requests of a connection run at a time once it has seen that their responses are small.
    const root = encode(AuthenticateRequest, { name: 'root', password: 'p' });
    for (let n = 0; n < 15; n++) {
      own.token = AuthenticateResponse.decode(await own.call('Auth/Authenticate', root)).token;
    }
    const logins = await Promise.allSettled(
      times(150, (n) =>
        own.call(
          'Auth/Authenticate',
          encode(AuthenticateRequest, { name: `user ${n}`, password: 'p' }),
        ),
      ),
    );
    const reasons = new Set(logins.map((one) => one.status === 'rejected' && String(one.reason)));
    expect([...reasons]).toContainEqual(expect.stringContaining('too many requests'));
  },
  'snapshots at a time': async () => {
    const own = await ownMember();
    await own.fill('a/', 10);
    const session = own.session();
    const [first, second, third] = times(3, () => open(session, 'Maintenance/Snapshot', NOTHING));
    if (first === undefined || second === undefined || third === undefined)
      throw new Error('no streams');
    await Promise.all([once(first, 'readable'), once(second, 'readable')]);
    await own.put('meanwhile');
    expect(third.readableLength).toBe(0);
    first.close(8);
    expect(await statusOf(third.resume())).toBe(0);
  },
  learners: async () => {
    const own = await ownMember();
    const add = (port: number): Promise<Buffer> =>
      own.call(
        'Cluster/MemberAdd',
        encode(MemberAddRequest, { peerURLs: [`http://127.0.0.1:${port}`], isLearner: true }),
      );
    const [first = 0, second = 0] = await freePorts(2);
    await add(first);
    await expect(add(second)).rejects.toThrow('too many learner members in cluster');
  },
};

const slowRows: Readonly<Record<string, () => Promise<void>>> = {
  'a large response that is not read': async () => {
    const stream = open(member.session(), 'KV/Range', largeList);
    const status = statusOf(stream);
    await once(stream, 'readable');
    const revision = await member.put('later');
    await member.call('KV/Compact', encode(CompactionRequest, { revision }));
    await member.process.line('abandoned a response');
    stream.resume();
    expect(await status).toBe(UNAVAILABLE);
  },
  'a read that holds back a compaction': async () => {
    const success = times(100, () => op('requestRange', large));
    const stream = open(member.session(), 'KV/Txn', encode(TxnRequest, { success }));
    const status = statusOf(stream);
    await once(stream, 'readable');
    const reading = setInterval(() => stream.read() as unknown, 100);
    onTestFinished(() => {
      clearInterval(reading);
    });
    await member.call(
      'KV/Compact',
      encode(CompactionRequest, { revision: await member.put('later') }),
    );
    expect(await status).toBe(UNAVAILABLE);
  },
};

/** Only a large store streams its snapshot, so `snapshot-stream.test.ts` of the member tests this row on a fake clock. */
const TESTED_ELSEWHERE = ['a snapshot that holds one back'];

it('has a test for each row of the table', () => {
  const page = readFileSync(new URL('../../docs/reference/limits.md', import.meta.url), 'utf8');
  const table = /## Table of limits\n\n(.*?)\n\n/s.exec(page)?.[1] ?? '';
  const names = table
    .split('\n')
    .slice(2)
    .map((line) => line.split('|')[1]?.trim());
  expect(names.toSorted()).toEqual(
    [...Object.keys({ ...rows, ...slowRows }), ...TESTED_ELSEWHERE].toSorted(),
  );
});

for (const [name, goPast] of Object.entries({ ...rows, ...slowRows })) {
  it(name, { timeout: 420_000 }, async () => {
    await goPast();
    await member.expectServing();
  });
}
