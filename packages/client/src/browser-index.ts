/** The client library for browsers. It offers keys, transactions, watches, leases and caches over the JSON gateway. */
export { Client } from './browser-client.js';
export { Cache } from './cache/cache.js';
export { cacheOf } from './cache/open.js';
export { bytes, json, text } from './data/codec.js';
export { allKeys, fromKey, prefix, range } from './data/data.js';
export { KvError } from './calls/errors.js';
export { del, find, get, put, when } from './operations/operation.js';

export type { ClientOptions } from './browser-client.js';
export type { CacheChange, CacheOptions, CacheState } from './cache/cache.js';
export type { CacheableKeys } from './cache/cacheable-keys.js';
export type { KeyChange } from './cache/contents.js';
export type { Clock, Timer } from './calls/clock.js';
export type { Codec, Json, JsonCodec } from './data/codec.js';
export type { JsonOptions } from './data/json-numbers.js';
export type { StandardSchema } from './data/schema.js';
export type { SwapResult, UpdateOptions } from './kv/compare-and-swap.js';
export type { Bytes, KeySelector, LeaseReference } from './data/data.js';
export type {
  ClientErrorCode,
  ConnectionErrorCode,
  Denied,
  ErrorReason,
  KvErrorCode,
  KvErrorOptions,
  NeededPermission,
  Outcome,
} from './calls/errors.js';
export type { KeyValue } from './data/key-value.js';
export type { DeleteOptions, GetOptions, KvClient, PutOptions } from './kv/kv.js';
export type {
  ClientHooks,
  ConnectionInfo,
  JobInfo,
  RequestInfo,
  ResponseInfo,
  RetryInfo,
} from './calls/hooks.js';
export type { Freshness } from './calls/freshness.js';
export type { Lease, LeaseClient, LeaseState } from './lease/lease.js';
export type { LeaseSession, LeaseSessionOptions } from './lease/session.js';
export type {
  Condition,
  DeleteOperation,
  DeleteResult,
  FindOperation,
  GetOperation,
  GetResult,
  NestedOperation,
  Operation,
  Operations,
  Outcomes,
  PutOperation,
  PutResult,
  ReadOptions,
  Relation,
  RemoveOptions,
  ResultOf,
  ResultsOf,
  Transaction,
  TransactionResult,
  WriteOptions,
} from './operations/operation.js';
export type { AuthOptions, FailedAttempt } from './calls/options.js';
export type { Range, RangeOptions, RangePage } from './operations/range.js';
export type {
  CallMetadata,
  CallSettings,
  ClientStream,
  MessageStream,
  RawCallSettings,
  RawClient,
  StreamSettings,
} from './calls/raw.js';
export type { Isolation, Stm, StmOptions, StmResult } from './kv/stm.js';
export type { Txn } from './kv/txn.js';
export type {
  ListBatch,
  ListThenWatchOptions,
  Watch,
  WatchBatch,
  WatchEvent,
  WatchOptions,
} from './watch/watch.js';
export type { CacheClient } from './cache/open.js';
export type { Ambient, WaitLimits } from './calls/wait.js';
