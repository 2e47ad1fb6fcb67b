/** The client library for etcd v3 and this store. */
export { Cache } from './cache/cache.js';
export { cacheOf } from './cache/open.js';
export { Client } from './client.js';
export { bytes, json, text } from './data/codec.js';
export { allKeys, fromKey, prefix, range } from './data/data.js';
export { KvError } from './calls/errors.js';
export { del, find, get, put, when } from './operations/operation.js';
export { Barrier, DoubleBarrier } from './recipes/barrier.js';
export { Election, Leadership } from './recipes/election.js';
export { Held } from './recipes/held.js';
export { acquireLock, Lock, tryAcquireLock } from './recipes/lock.js';
export { Job } from './recipes/queue/job.js';
export { Queue } from './recipes/queue/queue.js';
export { Permit, Semaphore } from './recipes/semaphore.js';
export { Registration, Service } from './recipes/service.js';
export { Topic } from './recipes/topic.js';
export { wireTransport } from '@kv/rpc/client';

export type { CacheChange, CacheOptions, CacheState } from './cache/cache.js';
export type { KeyChange } from './cache/contents.js';
export type {
  Access,
  AuthClient,
  AuthState,
  Permission,
  RoleClient,
  UserClient,
} from './cluster/auth.js';
export type { Clock, Timer } from './calls/clock.js';
export type { ClusterClient, Member } from './cluster/cluster.js';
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
export type { Counter, CounterAddOptions } from './kv/counter.js';
export type { GetManyOptions, GetManyResult } from './kv/get-many.js';
export type { FolderOptions } from './issued-folder.js';
export type { ListEntry, ListOptions } from './kv/list.js';
export type { KeySpace } from './kv/key-space.js';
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
export type { Alarm, KeysHash, MaintenanceClient, MemberStatus } from './cluster/maintenance.js';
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
export type { AuthOptions, ClientOptions, FailedAttempt } from './calls/options.js';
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
export type { CampaignOptions, Leader } from './recipes/election.js';
export type { GuardedWrites } from './recipes/held.js';
export type { LeaseOptions } from './recipes/lease-scope.js';
export type { LockSet } from './recipes/lock-set.js';
export type { LockOptions } from './recipes/lock.js';
export type {
  ActiveJob,
  DelayedJob,
  FailedJob,
  FailedJobsOptions,
  FoundJob,
  JobCounts,
  StoredJob,
  QueueInspector,
  StoredSchedule,
} from './recipes/queue/inspector.js';
export type { DoneOptions, RetryOptions } from './recipes/queue/job.js';
export type { AddOptions } from './recipes/queue/queue.js';
export type { Timing } from './recipes/queue/timing.js';
export type { TakeOptions } from './recipes/queue/take.js';
export type { Worker, WorkOptions } from './recipes/queue/worker.js';
export type { Namespace } from './recipes/namespace.js';
export type { ReadWriteLock } from './recipes/read-write-lock.js';
export type { ClientParts, HeldLease, RecipeClient } from './recipes/recipe-client.js';
export type { Schedule, ScheduleOptions } from './recipes/schedule/schedule.js';
export type { PermitOptions } from './recipes/semaphore.js';
export type { RegisterOptions, ServiceEndpoint } from './recipes/service.js';
export type { SubscribeOptions, TopicMessage, TopicSubscriber } from './recipes/topic.js';
export type { PublishOptions } from './recipes/topic-publisher.js';
export type { SavedSnapshot, SnapshotOptions, SnapshotProgress } from './cluster/snapshot.js';
export type { Isolation, Stm, StmOptions, StmResult } from './kv/stm.js';
export type { ClientTlsOptions } from './calls/tls-files.js';
export type { TlsOptions, Transport } from '@kv/rpc/client';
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
