/** The client for applications in Node: the common client, plus TLS, administration and the recipes. */
import { BaseClient } from './base-client.js';
import { warnOfOptions } from './calls/call-options.js';
import type { ClientOptions } from './calls/options.js';
import { checkRecord } from './calls/arguments.js';
import { KvError } from './calls/errors.js';
import { RawClient } from './calls/raw.js';
import { withTlsFiles } from './calls/tls-files.js';
import { tlsProblem } from '@kv/rpc/client';
import { AuthClient } from './cluster/auth.js';
import { ClusterClient } from './cluster/cluster.js';
import { MaintenanceClient } from './cluster/maintenance.js';
import { syncEndpoints, syncForEver } from './cluster/sync.js';
import { bytes, type Codec } from './data/codec.js';
import { Scope } from './data/scope.js';
import type { Counter } from './kv/counter.js';
import { Barrier, DoubleBarrier } from './recipes/barrier.js';
import { Election } from './recipes/election.js';
import { acquireLock, tryAcquireLock, type Lock, type LockOptions } from './recipes/lock.js';
import { Namespace } from './recipes/namespace.js';
import { Queue } from './recipes/queue.js';
import type { ReadWriteLock } from './recipes/read-write-lock.js';
import type { HeldLease } from './recipes/recipe-client.js';
import { Semaphore } from './recipes/semaphore.js';
import { Service } from './recipes/service.js';
import { Topic } from './recipes/topic.js';
import type { Bytes } from './data/data.js';

export class Client extends BaseClient {
  readonly kv: Namespace;
  readonly cluster: ClusterClient;
  readonly auth: AuthClient;
  readonly maintenance: MaintenanceClient;
  readonly #syncing: Promise<void>;

  /** Checks the options; the first call connects. Throws `KvError` of code `config`. */
  static async open(options: ClientOptions): Promise<Client> {
    checkRecord('options', options);
    const { tls } = options;
    if (tls !== undefined) checkRecord('tls', tls);
    const problem = tls === undefined ? undefined : await tlsProblem(withTlsFiles(tls));
    if (problem !== undefined) throw new KvError('config', problem, { outcome: 'definite' });
    return new Client(await RawClient.open(options));
  }

  private constructor(raw: RawClient) {
    super(raw);
    this.kv = new Namespace(raw, new Scope(new Uint8Array(0), bytes), this.lease);
    this.auth = new AuthClient(raw);
    this.cluster = new ClusterClient(raw);
    this.maintenance = new MaintenanceClient(raw);
    const { syncIntervalMs } = raw;
    this.#syncing =
      syncIntervalMs === Infinity ? Promise.resolve() : syncForEver(raw, syncIntervalMs);
  }

  /** Asks the cluster for its members and uses their client addresses as endpoints from now on; returns them. An endpoint that works is kept while its member cannot be reached at the address that it advertises. */
  sync(signal?: AbortSignal): Promise<readonly string[]> {
    return syncEndpoints(this.raw, signal);
  }

  /** The keys and recipes below `prefix`. See `Namespace`. */
  namespace(prefix: Bytes): Namespace {
    return this.kv.namespace(prefix);
  }

  /** See `KvClient.withCodec`. */
  withCodec<Value, Input = Value>(codec: Codec<Value, Input>): Namespace<Value, Input> {
    return this.kv.withCodec(codec);
  }

  /**
   * Waits for the lock of that name: `await using lock = await client.lock('jobs')`. First come, first served, together with etcd's Go
   * client and `etcdctl lock`. Rejects with `deadline`, the signal's reason, or `leaseLost`.
   */
  lock(name: string, options: LockOptions = {}): Promise<Lock> {
    return acquireLock(this, name, options);
  }

  /** The lock if nobody has it or waits for it, else undefined. */
  tryLock(name: string, options: LockOptions = {}): Promise<Lock | undefined> {
    return tryAcquireLock(this, name, options);
  }

  /** A lock for many readers or one writer: `await using lock = await client.readWriteLock('index').read()`. */
  readWriteLock(name: string): ReadWriteLock;
  readWriteLock(name: string, surplus?: unknown): ReadWriteLock {
    warnOfOptions('readWriteLock', surplus);
    return this.kv.readWriteLock(name);
  }

  /** An atomic counter: `const id = await client.counter('orders/next').add()`. */
  counter(key: Bytes): Counter;
  counter(key: Bytes, surplus?: unknown): Counter {
    warnOfOptions('counter', surplus);
    return this.kv.counter(key);
  }

  /** An election to stand in or to follow. Asks nothing of the store yet, as the recipes below. */
  election(name: string): Election;
  election(name: string, surplus?: unknown): Election {
    warnOfOptions('election', surplus);
    return new Election(this, name);
  }

  /** A counting semaphore; all who use it give the same number of permits. */
  semaphore(name: string, permits: number): Semaphore;
  semaphore(name: string, permits: number, surplus?: unknown): Semaphore {
    warnOfOptions('semaphore', surplus);
    return new Semaphore(this, name, permits);
  }

  /** A gate that is closed while the key exists. */
  barrier(key: Bytes): Barrier;
  barrier(key: Bytes, surplus?: unknown): Barrier {
    warnOfOptions('barrier', surplus);
    return new Barrier(this, key);
  }

  /** A meeting of `count` participants, of which this lease is one. */
  doubleBarrier(name: string, count: number, lease: HeldLease): DoubleBarrier;
  doubleBarrier(name: string, count: number, lease: HeldLease, surplus?: unknown): DoubleBarrier {
    warnOfOptions('doubleBarrier', surplus);
    return new DoubleBarrier(this, name, count, lease);
  }

  /** A queue of work. */
  queue(name: string): Queue;
  queue(name: string, surplus?: unknown): Queue {
    warnOfOptions('queue', surplus);
    return new Queue(this, name);
  }

  /** A service whose instances register and are found. */
  service(name: string): Service;
  service(name: string, surplus?: unknown): Service {
    warnOfOptions('service', surplus);
    return new Service(this, name);
  }

  /** A topic to publish messages to, and to subscribe to. */
  topic(name: string): Topic;
  topic(name: string, surplus?: unknown): Topic {
    warnOfOptions('topic', surplus);
    return new Topic(this, name);
  }

  /** Rejects calls in flight with `closed`; afterwards nothing of the client keeps the process alive. Idempotent. */
  override async close(): Promise<void> {
    await super.close();
    await this.#syncing;
  }
}
