/** Legal requests, from the cheapest to the most expensive, on the data that the test has stored. */
import {
  AuthenticateRequest,
  DeleteRangeRequest,
  LeaseKeepAliveRequest,
  LockRequest,
  PutRequest,
  RangeRequest,
  TxnRequest,
  WatchRequest,
  codecOf,
} from '@kv/proto';
import type { MessageType } from '@kv/proto';

/** Everything that misbehaving clients may touch is below this prefix, so that one role can grant it. */
export const RUDE_PREFIX = 'rude/';
export const MANY_PREFIX = `${RUDE_PREFIX}many/`;
export const LARGE_PREFIX = `${RUDE_PREFIX}large/`;
export const RUDE_LEASE = 77n;

export function prefixRange(prefix: string): { key: Buffer; rangeEnd: Buffer } {
  return { key: Buffer.from(prefix), rangeEnd: Buffer.from(`${prefix.slice(0, -1)}0`) };
}

export function encode<T>(type: MessageType<T>, fields: object): Uint8Array {
  return codecOf(type).encode(
    (type as unknown as { fromPartial(of: object): T }).fromPartial(fields),
  );
}

const times = <T>(count: number, make: (n: number) => T): T[] =>
  Array.from({ length: count }, (_, n) => make(n));
const op = ($case: string, value: object): object => ({ request: { $case, value } });
const put = (name: string, bytes: number): object => ({
  key: Buffer.from(RUDE_PREFIX + name),
  value: Buffer.alloc(bytes, 'v'),
});
const many = prefixRange(MANY_PREFIX);
const large = prefixRange(LARGE_PREFIX);
const kv = (method: string): string => `/etcdserverpb.KV/${method}`;
const NOTHING = new Uint8Array(0);

export interface Request {
  readonly path: string;
  readonly message: Uint8Array;
}

function rangedCompares(count: number): Request {
  const compare = times(count, () => ({
    ...many,
    result: 1,
    targetUnion: { $case: 'version', value: 0n },
  }));
  const success = [op('requestPut', put('txn', 10))];
  return { path: kv('Txn'), message: encode(TxnRequest, { compare, success }) };
}

export const requests: Readonly<Record<string, () => Request>> = {
  'small puts': () => ({ path: kv('Put'), message: encode(PutRequest, put('small', 100)) }),
  'large puts': () => ({ path: kv('Put'), message: encode(PutRequest, put('big', 1_400_000)) }),
  'small reads': () => ({
    path: kv('Range'),
    message: encode(RangeRequest, { key: Buffer.from(`${MANY_PREFIX}1`) }),
  }),
  'reads of a large value': () => ({
    path: kv('Range'),
    message: encode(RangeRequest, { key: Buffer.from(`${LARGE_PREFIX}1`), serializable: true }),
  }),
  'lists of many keys': () => ({ path: kv('Range'), message: encode(RangeRequest, many) }),
  'lists of large values': () => ({ path: kv('Range'), message: encode(RangeRequest, large) }),
  'streamed lists': () => ({ path: kv('RangeStream'), message: encode(RangeRequest, large) }),
  'lists sorted by value': () => ({
    path: kv('Range'),
    message: encode(RangeRequest, { ...prefixRange(RUDE_PREFIX), sortOrder: 2, sortTarget: 4 }),
  }),
  'transactions of 128 lists': () => ({
    path: kv('Txn'),
    message: encode(TxnRequest, { success: times(128, () => op('requestRange', large)) }),
  }),
  'writes with 127 lists': () => ({
    path: kv('Txn'),
    message: encode(TxnRequest, {
      success: [op('requestPut', put('txn', 10)), ...times(127, () => op('requestRange', many))],
    }),
  }),
  // A write may compare at most 2,000,000 keys, so 20 compares over 100,000 keys are the most that are allowed.
  'writes with 20 ranged compares': () => rangedCompares(20),
  'writes with 127 ranged compares': () => rangedCompares(127),
  'transactions of 128 puts': () => ({
    path: kv('Txn'),
    message: encode(TxnRequest, {
      success: times(128, (n) => op('requestPut', { ...put(`batch/${n}`, 100), prevKv: true })),
    }),
  }),
  deletions: () => ({
    path: kv('DeleteRange'),
    message: encode(DeleteRangeRequest, { ...prefixRange(`${RUDE_PREFIX}batch/`), prevKv: true }),
  }),
  'logins with long names': () => ({
    path: '/etcdserverpb.Auth/Authenticate',
    message: encode(AuthenticateRequest, { name: 'n'.repeat(30_000), password: 'wrong' }),
  }),
  'logins with a wrong password': () => ({
    path: '/etcdserverpb.Auth/Authenticate',
    message: encode(AuthenticateRequest, { name: 'rude', password: 'wrong' }),
  }),
  locks: () => ({
    path: '/v3lockpb.Lock/Lock',
    message: encode(LockRequest, { name: Buffer.from(`${RUDE_PREFIX}lock`), lease: RUDE_LEASE }),
  }),
  'status requests': () => ({ path: '/etcdserverpb.Maintenance/Status', message: NOTHING }),
  hashes: () => ({ path: '/etcdserverpb.Maintenance/HashKV', message: NOTHING }),
  snapshots: () => ({ path: '/etcdserverpb.Maintenance/Snapshot', message: NOTHING }),
  'health checks': () => ({ path: '/grpc.health.v1.Health/Check', message: NOTHING }),
  'member lists': () => ({ path: '/etcdserverpb.Cluster/MemberList', message: NOTHING }),
};

const watch = ($case: string, value: object): Request => ({
  path: '/etcdserverpb.Watch/Watch',
  message: encode(WatchRequest, { requestUnion: { $case, value } }),
});

/** The messages that a client can send repeatedly on one gRPC stream. */
export const streamMessages: Readonly<Record<string, () => Request>> = {
  renewals: () => ({
    path: '/etcdserverpb.Lease/LeaseKeepAlive',
    message: encode(LeaseKeepAliveRequest, { ID: RUDE_LEASE }),
  }),
  'watchers of everything': () =>
    watch('createRequest', { ...prefixRange(RUDE_PREFIX), prevKv: true }),
  'watchers of the history': () =>
    watch('createRequest', { ...prefixRange(RUDE_PREFIX), startRevision: 1n }),
  'watchers of long keys': () =>
    watch('createRequest', { key: Buffer.from(RUDE_PREFIX + 'k'.repeat(100_000)) }),
  'progress requests': () => watch('progressRequest', {}),
};

const base64 = (text: string | Buffer): string => Buffer.from(text).toString('base64');
const jsonRange = ({ key, rangeEnd }: { key: Buffer; rangeEnd: Buffer }): object => ({
  key: base64(key),
  range_end: base64(rangeEnd),
});
export const jsonWatch = JSON.stringify({ create_request: jsonRange(prefixRange(RUDE_PREFIX)) });

/** A request with a body is a POST. */
export const httpRequests: Readonly<Record<string, () => { path: string; body?: string }>> = {
  metrics: () => ({ path: '/metrics' }),
  'health checks': () => ({ path: '/health' }),
  'a large value': () => ({ path: `/kv/${LARGE_PREFIX}1` }),
  'lists of keys': () => ({ path: `/kv/${MANY_PREFIX}?prefix` }),
  'event streams': () => ({ path: `/kv/${RUDE_PREFIX}?prefix&watch` }),
  'JSON lists': () => ({ path: '/v3/kv/range', body: JSON.stringify(jsonRange(large)) }),
  'JSON watches': () => ({ path: '/v3/watch', body: jsonWatch }),
  'large JSON puts': () => ({
    path: '/v3/kv/put',
    body: JSON.stringify({
      key: base64(`${RUDE_PREFIX}big`),
      value: base64('v'.repeat(1_400_000)),
    }),
  }),
  'JSON of many small values': () => ({
    path: '/v3/kv/txn',
    body: `{"success":[${times(1_000_000, () => '{}').join(',')}]}`,
  }),
};
