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
import { openFolder, type FolderOptions } from './issued-folder.js';
import type { Counter } from './kv/counter.js';
import { Barrier, DoubleBarrier } from './recipes/barrier.js';
import { Election } from './recipes/election.js';
import { acquireLocks, type LockSet } from './recipes/lock-set.js';
import { acquireLock, tryAcquireLock, type Lock, type LockOptions } from './recipes/lock.js';
import { Namespace } from './recipes/namespace.js';
import { Queue } from './recipes/queue/queue.js';
import type { ReadWriteLock } from './recipes/read-write-lock.js';
import type { HeldLease } from './recipes/recipe-client.js';
import { Semaphore } from './recipes/semaphore.js';
import { Service } from './recipes/service.js';
import { Topic } from './recipes/topic.js';
import type { Bytes } from './data/data.js';

/**
 * A client for this store or for etcd. Create one with `Client.open`, share it within the process, and close it when
 * you are done.
 *
 * @example
 * ```ts
 * import { Client } from '@kv/client';
 *
 * await using client = await Client.open({ endpoints: ['127.0.0.1:2379'] });
 * await client.kv.put('greeting', 'hello');
 * const pair = await client.kv.find('greeting');
 * console.log(pair?.text());
 * ```
 */
export class Client extends BaseClient {
  /** Reads and writes keys. Values are bytes; use `withCodec` for other types. */
  readonly kv: Namespace;
  /** Lists, adds and removes members. */
  readonly cluster: ClusterClient;
  /** Manages users, roles and permissions. */
  readonly auth: AuthClient;
  /** Reads the status of members, handles alarms and takes snapshots. */
  readonly maintenance: MaintenanceClient;
  readonly #syncing: Promise<void>;

  /**
   * Checks the options and creates a client. The client does not connect until its first request, so this also succeeds
   * while the cluster is down.
   *
   * @throws `KvError` with the code `config` for an invalid option, or `TypeError` for a value of the wrong type.
   */
  static async open(options: ClientOptions): Promise<Client> {
    checkRecord('options', options);
    const { tls } = options;
    if (tls !== undefined) checkRecord('tls', tls);
    const problem = tls === undefined ? undefined : await tlsProblem(withTlsFiles(tls));
    if (problem !== undefined) throw new KvError('config', problem, { outcome: 'definite' });
    return new Client(await RawClient.open(options));
  }

  /**
   * Creates a client with the endpoints and certificates in a folder from `kvutl cluster issue`. You can copy a renewed
   * folder over it while the program runs: each new connection uses the newest complete certificates, and the endpoints
   * are read again when a connection fails.
   *
   * @throws `KvError` with the code `config` if the folder is incomplete, and otherwise as `Client.open` does.
   * @example
   * ```ts
   * await using client = await Client.openFolder('/etc/app/kv');
   * ```
   */
  static openFolder(folder: string, options: FolderOptions = {}): Promise<Client> {
    return openFolder(folder, options, (all) => Client.open(all));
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

  /**
   * Replaces the endpoints with the client URLs of the cluster's voters, and resolves with the new list. An endpoint
   * that works is kept if its member cannot be reached at the URL that it advertises.
   */
  sync(signal?: AbortSignal): Promise<readonly string[]> {
    return syncEndpoints(this.raw, signal);
  }

  /** Returns a view of the keys and recipes below `prefix`. See `Namespace`. */
  namespace(prefix: Bytes): Namespace {
    return this.kv.namespace(prefix);
  }

  /** Returns a view of the same keys whose values pass through `codec`, as in `client.withCodec(json<Config>())`. */
  withCodec<Value, Input = Value>(codec: Codec<Value, Input>): Namespace<Value, Input> {
    return this.kv.withCodec(codec);
  }

  /**
   * Waits for the lock with this name, by default without a time limit. Callers get the lock in order of arrival, and
   * share it with etcd's Go client and `etcdctl lock`.
   *
   * @throws `KvError` with the code `deadline` after `timeoutMs`, or the signal's reason. With the option `lease`, it
   * also rejects if that lease is lost.
   * @example
   * ```ts
   * await using lock = await client.lock('jobs', { timeoutMs: 10_000 });
   * await lock.put('report', 'done'); // Applied only while the lock is held.
   * ```
   */
  lock(name: string, options: LockOptions = {}): Promise<Lock> {
    return acquireLock(this, name, options);
  }

  /**
   * Waits for several locks, and takes all or none. Callers cannot deadlock each other, in whatever order they give the names. A name that is given twice
   * counts once. `timeoutMs` limits the whole wait.
   *
   * @throws As `lock` does, after it has given up the locks that it had already.
   * @example
   * ```ts
   * await using locks = await client.lockAll([`locks/${from}`, `locks/${to}`], { timeoutMs: 10_000 });
   * await locks.put('transfers/7', 'done'); // Applied only while both locks are held.
   * ```
   */
  lockAll(names: readonly string[], options: LockOptions = {}): Promise<LockSet> {
    return acquireLocks(this, names, options);
  }

  /**
   * Acquires the lock without waiting for it. Resolves with undefined if another caller holds it or is waiting for it.
   */
  tryLock(name: string, options: LockOptions = {}): Promise<Lock | undefined> {
    return tryAcquireLock(this, name, options);
  }

  /** Returns a lock for many readers or one writer: `await using lock = await client.readWriteLock('index').read()`. */
  readWriteLock(name: string): ReadWriteLock;
  readWriteLock(name: string, surplus?: unknown): ReadWriteLock {
    warnOfOptions('readWriteLock', surplus);
    return this.kv.readWriteLock(name);
  }

  /** Returns an atomic counter: `const id = await client.counter('orders/next').add()`. */
  counter(key: Bytes): Counter;
  counter(key: Bytes, surplus?: unknown): Counter {
    warnOfOptions('counter', surplus);
    return this.kv.counter(key);
  }

  /** Returns the election with this name, in which you can campaign or observe the leader. It sends no request yet. */
  election(name: string): Election;
  election(name: string, surplus?: unknown): Election {
    warnOfOptions('election', surplus);
    return new Election(this, name);
  }

  /** Returns a counting semaphore. All callers must give the same number of permits. It sends no request yet. */
  semaphore(name: string, permits: number): Semaphore;
  semaphore(name: string, permits: number, surplus?: unknown): Semaphore {
    warnOfOptions('semaphore', surplus);
    return new Semaphore(this, name, permits);
  }

  /** Returns a barrier, which blocks its waiting callers while `key` exists. It sends no request yet. */
  barrier(key: Bytes): Barrier;
  barrier(key: Bytes, surplus?: unknown): Barrier {
    warnOfOptions('barrier', surplus);
    return new Barrier(this, key);
  }

  /**
   * Returns one participant of a barrier at which `count` participants wait for each other. The participant leaves when
   * `lease` ends. It sends no request yet.
   */
  doubleBarrier(name: string, count: number, lease: HeldLease): DoubleBarrier;
  doubleBarrier(name: string, count: number, lease: HeldLease, surplus?: unknown): DoubleBarrier {
    warnOfOptions('doubleBarrier', surplus);
    return new DoubleBarrier(this, name, count, lease);
  }

  /** Returns the work queue with this name. It sends no request yet. */
  queue(name: string): Queue;
  queue(name: string, surplus?: unknown): Queue {
    warnOfOptions('queue', surplus);
    return new Queue(this, name);
  }

  /** Returns the service with this name, whose instances you can register and discover. It sends no request yet. */
  service(name: string): Service;
  service(name: string, surplus?: unknown): Service {
    warnOfOptions('service', surplus);
    return new Service(this, name);
  }

  /** Returns the topic with this name, to which you can publish and subscribe. It sends no request yet. */
  topic(name: string): Topic;
  topic(name: string, surplus?: unknown): Topic {
    warnOfOptions('topic', surplus);
    return new Topic(this, name);
  }

  /**
   * Closes the client. Requests in flight reject with `closed`, and the leases of its sessions and locks are revoked,
   * which takes at most a second. Afterwards the client no longer keeps the process alive. It is safe to call this
   * again.
   */
  override async close(): Promise<void> {
    await super.close();
    await this.#syncing;
  }
}
