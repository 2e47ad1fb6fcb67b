/**
 * Tests that keys behave as ordinary HTTP resources that work with curl. The requests are made in memory to the
 * services of a complete member.
 */
import { MemoryBudget } from '@kv/load';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  CompactionRequest,
  KeyValue,
  PutRequest,
  authService,
  kvService,
  leaseService,
} from '@kv/proto';
import { MemoryMember, put } from '@kv/member/testing';
import { InProcessCalls, RpcCode, RpcError } from '@kv/rpc';
import { callInMemory } from '../http/testing/memory-call.js';
import type { MemoryReply, MemoryRequest } from '../http/testing/memory-call.js';
import { entryMembers } from './entries.js';
import { keysHandler } from './handler.js';

let m: MemoryMember;
let calls: InProcessCalls;
const open: MemoryReply[] = [];

beforeEach(() => start());

async function start(idempotencyRetentionMs = 0): Promise<void> {
  m = await MemoryMember.open({ config: { maxRequestBytes: 4096, idempotencyRetentionMs } });
  calls = new InProcessCalls({
    services: m.member.services,
    limits: { receiveMessageBytesMax: 8192, bufferedBytesPerCallMax: 8192 },
    onHandlerError: (path, error) => {
      throw new Error(path, { cause: error });
    },
  });
}

afterEach(async () => {
  for (const reply of open.splice(0)) reply.leave();
  await m.stop();
});

function begin(target: string, options: MemoryRequest = {}): MemoryReply {
  const reply = callInMemory(keysHandler({ calls, valueBytesMax: 5000 }), target, options);
  open.push(reply);
  return reply;
}

/** Advances the member's fake clock until the promise settles. */
async function until<T>(promise: Promise<T>): Promise<T> {
  const pending = { is: true };
  const settled = promise.finally(() => {
    pending.is = false;
  });
  settled.catch(() => undefined);
  while (pending.is) await m.clock.settle();
  return settled;
}

/** Sends a request and returns the status, body and headers of the response. */
async function ask(
  method: string,
  target: string,
  headers: Readonly<Record<string, string>> = {},
  body: string | Uint8Array = '',
): Promise<{
  readonly status: number;
  readonly body: string;
  readonly of: Record<string, string>;
}> {
  const reply = begin(target, { method, headers, body });
  const text = await until(reply.text());
  const { status, headers: of } = await reply.head;
  return { status, body: text, of: { ...of } };
}

describe('a PUT with ttl and an idempotency key', () => {
  const headers = { 'idempotency-key': 'once' };
  const putOnce = (value = 'v'): ReturnType<typeof ask> =>
    ask('PUT', '/kv/k?ttl=10', headers, value);
  const statusAfter = async (ms: number): Promise<number> => {
    await m.clock.advance(ms);
    return (await ask('GET', '/kv/k')).status;
  };

  beforeEach(async () => {
    await m.stop();
    await start(600_000);
    await m.clock.advance(1000);
  });

  it.each([7000, 15_000])('gets the whole TTL %i ms after an attempt that failed', async (ms) => {
    expect((await putOnce('x'.repeat(4500))).status).toBe(413);
    await m.clock.advance(ms);
    expect((await putOnce()).status).toBe(204);
    expect([await statusAfter(8000), await statusAfter(4000)]).toEqual([200, 404]);
  });

  it('neither renews nor grants its lease when it is replayed', async () => {
    const first = await putOnce();
    await m.clock.advance(7000);
    expect(await putOnce()).toEqual(first);
    expect(await statusAfter(5000)).toBe(404);
    expect(await putOnce()).toEqual(first);
    expect((await m.call(leaseService.leaseLeases, {})).leases).toEqual([]);
  });

  it('names the limit on the length of the key', async () => {
    const send = (length: number): ReturnType<typeof ask> =>
      ask('PUT', '/kv/k?ttl=10', { 'idempotency-key': 'x'.repeat(length) });
    expect((await send(152)).status).toBe(204);
    expect((await send(153)).body).toContain('at most 152 characters');
  });
});

describe('a PUT with ttl that fails', () => {
  it.each([
    [RpcCode.unavailable, 'etcdserver: request timed out', 503],
    [RpcCode.resourceExhausted, 'etcdserver: mvcc: database space exceeded', 507],
  ])('keeps a value that was written before the error %i %s', async (code, message, status) => {
    await ask('PUT', '/kv/k', {}, 'old');
    const unary = calls.unary.bind(calls);
    calls.unary = async (path, request, options) => {
      const response = await unary(path, request, options);
      if (path === kvService.put.path) throw new RpcError(code, message);
      return response;
    };
    expect((await ask('PUT', '/kv/k?ttl=60', {}, 'new')).status).toBe(status);
    await m.clock.advance(1000);
    expect((await ask('GET', '/kv/k')).body).toBe('new');
  });

  it('revokes its lease if the put was refused, or its condition failed', async () => {
    expect((await ask('PUT', '/kv/k?ttl=60', {}, 'x'.repeat(4500))).status).toBe(413);
    expect((await ask('PUT', '/kv/k?ttl=60', { 'if-match': '"9"' })).status).toBe(412);
    await m.clock.advance(1000);
    expect((await m.call(leaseService.leaseLeases, {})).leases).toEqual([]);
  });
});

describe('one key', () => {
  it('is written, read and deleted; its ETag is its revision', async () => {
    const written = await ask('PUT', '/kv/greeting', {}, 'hello');
    expect([written.status, written.of['etag']]).toEqual([204, '"2"']);
    const read = await ask('GET', '/kv/greeting');
    expect([read.status, read.body, read.of['etag'], read.of['content-type']]).toEqual([
      200,
      'hello',
      '"2"',
      'text/plain; charset=utf-8',
    ]);
    expect((await ask('GET', '/kv/greeting', { 'if-none-match': '"2"' })).status).toBe(304);
    expect((await ask('DELETE', '/kv/greeting')).status).toBe(204);
    expect((await ask('DELETE', '/kv/greeting')).status).toBe(404);
    expect((await ask('GET', '/kv/greeting')).status).toBe(404);
    expect((await ask('GET', '/kv/greeting?revision=2')).body).toBe('hello');
  });

  it.each([
    ['/kv//app/x', '/app/x'],
    ['/kv/%2Fapp%2Fx', '/app/x'],
    ['/kv/a/../b', 'a/../b'],
    ['/kv/a+b%20c', 'a+b c'],
    ['/kv/revision', 'revision'],
    ['/kv/gr%C3%BC%C3%9Fe', 'grüße'],
  ])('%s is the key %s', async (path, key) => {
    const request = PutRequest.create({ key: Buffer.from(key), value: Buffer.from('found') });
    await m.call(kvService.put, request);
    expect((await ask('GET', path)).body).toBe('found');
  });

  it('changes only as If-Match and If-None-Match allow', async () => {
    const put = (headers: Record<string, string>): Promise<number> =>
      ask('PUT', '/kv/a', headers, 'x').then(({ status }) => status);
    expect(await put({ 'if-match': '*' })).toBe(412);
    expect(await put({ 'if-none-match': '*' })).toBe(201);
    expect(await put({ 'if-none-match': '*' })).toBe(412);
    expect(await put({ 'if-match': '"1"' })).toBe(412);
    expect(await put({ 'if-match': '"2"' })).toBe(204);
    expect(await put({ 'if-match': 'W/"3"' })).toBe(204);
    expect(await put({ 'if-match': '"a", "b"' })).toBe(412);
    expect(await put({ 'if-match': 'a b' })).toBe(400);
    expect(await put({ 'if-match': '"4",'.repeat(101) })).toBe(400);
    expect((await ask('DELETE', '/kv/a', { 'if-match': '"3"' })).status).toBe(412);
    expect((await ask('DELETE', '/kv/a', { 'if-match': '"4"' })).status).toBe(204);
  });

  it.each([
    [{ 'if-match': '"1", "2"' }, 200, 204],
    [{ 'if-match': '"x,y",, "2" ,"9"' }, 200, 204],
    [{ 'if-match': '"1", "3"' }, 412, 412],
    [{ 'if-match': '"02"' }, 412, 412],
    [{ 'if-match': '*' }, 200, 204],
    [{ 'if-none-match': '"1", W/"2"' }, 304, 412],
    [{ 'if-none-match': '"1", "other"' }, 200, 204],
    [{ 'if-none-match': '"other"' }, 200, 204],
    [{ 'if-match': '"2"', 'if-none-match': '"1"' }, 200, 204],
    [{ 'if-match': '"2"', 'if-none-match': '"2"' }, 304, 412],
    [{ 'if-match': '"1"', 'if-none-match': '"2"' }, 412, 412],
  ])('at revision 2, %j gives a read %d and a write %d', async (headers, read, written) => {
    await ask('PUT', '/kv/a', {}, 'old');
    expect((await ask('GET', '/kv/a', headers)).status).toBe(read);
    expect((await ask('PUT', '/kv/a', headers, 'new')).status).toBe(written);
    expect((await ask('GET', '/kv/a')).body).toBe(written === 204 ? 'new' : 'old');
  });

  it('lets one of several writers with the same list of tags win', async () => {
    await ask('PUT', '/kv/a', {}, 'old');
    const writers = ['x', 'y', 'z'].map((value) =>
      ask('PUT', '/kv/a', { 'if-match': '"1", "2"' }, value),
    );
    expect((await Promise.all(writers)).map(({ status }) => status).sort()).toEqual([
      204, 412, 412,
    ]);
    // The key is at revision 3. The first writer creates revision 4, which `If-Match` also lists.
    const next = ['x', 'y', 'z'].map((value) =>
      ask('PUT', '/kv/a', { 'if-match': '"3", "4"' }, value),
    );
    expect((await Promise.all(next)).map(({ status }) => status).sort()).toEqual([204, 204, 412]);
  });

  it('is not found whatever the conditions say, if it does not exist', async () => {
    for (const headers of [{ 'if-match': '"2"' }, { 'if-none-match': '*' }]) {
      expect((await ask('GET', '/kv/a', headers)).status).toBe(404);
      expect((await ask('DELETE', '/kv/a', headers)).status).toBe(404);
    }
  });

  it('is not replaced by a fragment', async () => {
    await ask('PUT', '/kv/a', {}, 'whole');
    expect((await ask('PUT', '/kv/a', { 'content-range': 'bytes 0-1/5' }, 'WH')).status).toBe(400);
    expect((await ask('GET', '/kv/a')).body).toBe('whole');
  });

  it('is all that prefix=false means', async () => {
    for (const key of ['x', 'xy']) await ask('PUT', `/kv/${key}`, {}, key);
    expect((await ask('GET', '/kv/x?prefix=0&watch=false')).body).toBe('x');
    expect((await ask('DELETE', '/kv/x?prefix=false')).status).toBe(204);
    expect((await ask('GET', '/kv/xy')).status).toBe(200);
    expect((await ask('DELETE', '/kv/x?prefix=true')).body).toBe('{"deleted":"1"}\n');
  });

  it('gets a lease by ttl, or one that there is', async () => {
    const lease = (await ask('PUT', '/kv/a?ttl=60', {}, '1')).of['x-etcd-lease'] ?? '';
    expect(lease).toMatch(/^[0-9a-f]+$/);
    expect((await ask('PUT', `/kv/b?lease=${lease}`, {}, '2')).status).toBe(204);
    expect((await ask('GET', '/kv/b')).of['x-etcd-lease']).toBe(lease);
    expect((await ask('PUT', '/kv/b?lease=123', {}, '2')).status).toBe(404);
  });

  it.each([
    ['GET', '/kv/', 400, 'the key is missing'],
    ['GET', '/kv/a?prefx', 400, 'unknown parameter "prefx"'],
    ['GET', '/kv/100%', 400, '%25'],
    ['GET', '/kv/a?revision=99', 400, 'future revision'],
    ['PUT', '/kv/a?prefix', 400, 'prefix cannot be used with PUT'],
    ['PUT', '/kv/a?ttl=-1', 400, 'not a number above 0'],
    ['DELETE', '/kv/?prefix', 400, 'would delete every key'],
    ['DELETE', '/kv/a?prefix=never', 400, 'neither true nor false'],
    ['DELETE', '/kv/a?prefix&prefix=false', 400, 'given twice'],
    ['DELETE', '/kv/a?prefix&limit=1', 400, 'are for GET'],
    ['POST', '/kv/a', 405, 'PUT writes the body'],
  ])('%s %s: %d, and says why', async (method, target, status, part) => {
    expect(await ask(method, target)).toMatchObject({
      status,
      body: expect.stringContaining(part) as unknown,
    });
  });

  it('refuses a value that is too long, before and after it was read', async () => {
    expect((await ask('PUT', '/kv/a', {}, 'x'.repeat(4900))).status).toBe(413);
    expect((await ask('PUT', '/kv/a', {}, 'x'.repeat(5001))).status).toBe(413);
  });
});

describe('many keys', () => {
  const lines = (body: string): unknown[] =>
    body
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line) as unknown);

  it('are lines of JSON that hold any bytes', async () => {
    await m.call(kvService.put, put('a/1', 'one\n"'));
    await m.call(
      kvService.put,
      PutRequest.create({ key: Uint8Array.of(97, 47, 255), value: Uint8Array.of(0, 254) }),
    );
    await m.call(kvService.put, put('b', 'other'));
    const { body, of } = await ask('GET', '/kv/a/?prefix');
    expect(lines(body)).toEqual([
      { key: 'a/1', value: 'one\n"', revision: '2' },
      { key_base64: 'YS//', value_base64: 'AP4=', revision: '3' },
    ]);
    expect([of['x-etcd-revision'], of['content-type']]).toEqual(['4', 'application/x-ndjson']);
    expect(lines((await ask('GET', '/kv/?prefix')).body)).toHaveLength(3);
    expect(lines((await ask('GET', '/kv/?prefix&limit=1')).body)).toHaveLength(1);
    expect((await ask('DELETE', '/kv/a?prefix')).body).toBe('{"deleted":"2"}\n');
  });

  it('say that their type depends on Accept, and have no tag to match', async () => {
    expect((await ask('GET', '/kv/?prefix')).of['vary']).toBe('Accept');
    expect((await ask('GET', '/kv/?prefix', { 'if-match': '"1"' })).status).toBe(412);
  });

  it('hold a large value, which is written in pieces, as JSON.stringify writes it', () => {
    const value = `a${'é😀"\u0001'.repeat(20_000)}`;
    const key = Buffer.alloc(100_000, 0xff);
    const pieces = [
      ...entryMembers(KeyValue.fromPartial({ key, value: Buffer.from(value), lease: 255n })),
    ];
    const entry = { key_base64: key.toString('base64'), value, revision: '0', lease: 'ff' };
    expect(`{${pieces.join('')}}` === JSON.stringify(entry)).toBe(true);
    expect(Math.max(...pieces.map(({ length }) => length))).toBeLessThan(50_000);
  });

  it('wait for a client that does not read', async () => {
    for (let index = 0; index < 100; index += 1) {
      await m.call(kvService.put, put(`a${String(index)}`, 'x'.repeat(3000)));
    }
    const reply = begin('/kv/a?prefix', { unreadBytesMax: 10_000 });
    await until(reply.head);
    await m.clock.settle();
    expect(reply.unreadBytes).toBeLessThan(100_000);
    expect(lines(await until(reply.text()))).toHaveLength(100);
  });
});

describe('a watch', () => {
  it('sends what changes, and goes on after the last event that was seen', async () => {
    const reply = begin('/kv/a?prefix&watch');
    expect(await until(reply.read())).toBe('id: 1\n\n');
    expect((await reply.head).headers['content-type']).toBe('text/event-stream');
    await m.call(kvService.put, put('a1', 'x'));
    const event = 'id: 2\ndata: {"type":"put","key":"a1","value":"x","revision":"2"}\n\n';
    expect(await until(reply.read())).toBe(event);
    reply.leave();
    await ask('DELETE', '/kv/a1');
    const again = begin('/kv/a?prefix&watch', { headers: { 'last-event-id': '2' } });
    let text = '';
    while (!text.includes('data')) text += (await until(again.read())) ?? '';
    expect(text).toBe(':\n\nid: 3\ndata: {"type":"delete","key":"a1","revision":"3"}\n\n');
  });

  it('gives its id to the last event of a revision', async () => {
    for (const key of ['a1', 'a2']) await m.call(kvService.put, put(key, 'x'));
    const reply = begin('/kv/a?prefix&watch');
    await until(reply.read());
    await ask('DELETE', '/kv/a?prefix');
    const data = (key: string): string =>
      `data: {"type":"delete","key":"${key}","revision":"4"}\n\n`;
    expect(await until(reply.read())).toBe(`${data('a1')}id: 4\n${data('a2')}`);
  });

  it('says why the member has ended it', async () => {
    const reply = begin('/kv/a?watch');
    await until(reply.read());
    await m.stop();
    expect(await until(reply.text())).toMatch(/event: ended\ndata: .*"reason":".+"}\n\n$/);
  });

  it('answers HEAD with its headers, and ends', async () => {
    const { status, body, of } = await ask('HEAD', '/kv/a?watch');
    expect([status, body, of['content-type']]).toEqual([200, '', 'text/event-stream']);
  });

  it('is counted in the memory budget, and refused when that has no room for streams', async () => {
    const budget = new MemoryBudget({ limitBytes: 40_000 });
    const watch = (): MemoryReply =>
      callInMemory(keysHandler({ calls, valueBytesMax: 1, budget }), '/kv/a?watch');
    const first = watch();
    expect((await until(first.head)).status).toBe(200);
    expect((await until(watch().head)).status).toBe(429);
    first.leave();
    await expect.poll(() => budget.usedBytes).toBe(0);
  });

  it('says that history is gone, and goes on where it begins', async () => {
    for (const value of ['1', '2', '3']) await m.call(kvService.put, put('a', value));
    await m.call(kvService.compact, CompactionRequest.create({ revision: 4n }));
    const reply = begin('/kv/a?watch', { headers: { 'last-event-id': '2' } });
    let text = '';
    while (!text.includes('"put"')) text += (await until(reply.read())) ?? '';
    expect(text).toContain(
      'event: compacted\nid: 3\ndata: {"type":"compacted","revision":"4"}\n\n',
    );
    expect(text).toContain('id: 4\ndata: {"type":"put","key":"a","value":"3","revision":"4"}');
  });
});

it('asks for a user when there are users, by password or token', async () => {
  await m.call(kvService.put, put('a', '1'));
  const user = { name: 'root', password: 'secret', options: undefined, hashedPassword: '' };
  await m.call(authService.userAdd, user);
  await m.call(authService.roleAdd, { name: 'root' });
  await m.call(authService.userGrantRole, { user: 'root', role: 'root' });
  await m.call(authService.authEnable, {});
  const refused = await ask('GET', '/kv/a');
  expect([refused.status, refused.of['www-authenticate']]).toEqual([
    401,
    expect.stringContaining('Basic'),
  ]);
  expect((await ask('GET', '/kv/a?watch')).status).toBe(401);
  const basic = (text: string): Record<string, string> => ({
    authorization: `Basic ${Buffer.from(text).toString('base64')}`,
  });
  expect((await ask('GET', '/kv/a', basic('root:wrong'))).status).toBe(401);
  expect((await ask('GET', '/kv/a', basic('root:secret'))).body).toBe('1');
  const { token } = await m.call(authService.authenticate, { name: 'root', password: 'secret' });
  expect((await ask('GET', '/kv/a', { authorization: `Bearer ${token}` })).body).toBe('1');
});

it.each([
  '{"id":1541815603606036481, "share":0.1000000000000000055,"price":2.0,"id":-0}',
  '\ufeff{"text":"\\u00e9\\ud800"}\r\n',
])(
  'returns JSON exactly as it was put, so that a read and a write change nothing: %j',
  async (value) => {
    await ask('PUT', '/kv/doc/a', {}, value);
    expect((await ask('GET', '/kv/doc/a')).body).toBe(value);
    expect((await ask('GET', '/kv/doc/?prefix')).body).toContain(
      `"value":${JSON.stringify(value)}`,
    );
  },
);
