/** A part of the key space with everything that works on it: keys, caches, counters and recipes. */
import type { Cache, CacheOptions } from '../cache/cache.js';
import { cacheOf } from '../cache/open.js';
import { warnOfOptions } from '../calls/call-options.js';
import type { RawClient } from '../calls/raw.js';
import { bytes, checkCodec, type Codec } from '../data/codec.js';
import { bytesOf, type Bytes, type KeySelector } from '../data/data.js';
import type { Scope } from '../data/scope.js';
import { KeySpace } from '../kv/key-space.js';
import { KvClient } from '../kv/kv.js';
import type { LeaseClient } from '../lease/lease.js';
import { Barrier, DoubleBarrier } from './barrier.js';
import { Election } from './election.js';
import { acquireLocks, type LockSet } from './lock-set.js';
import { acquireLock, tryAcquireLock, type Lock, type LockOptions } from './lock.js';
import { Queue } from './queue/queue.js';
import { ReadWriteLock } from './read-write-lock.js';
import type { HeldLease, RecipeClient } from './recipe-client.js';
import { Semaphore } from './semaphore.js';
import { Service } from './service.js';
import { Topic } from './topic.js';

/**
 * The keys below a prefix, with values of one codec. `client.kv` is the namespace with the empty prefix.
 *
 * The prefix applies to recipes too: `client.namespace('app/').lock('jobs')` is the same lock as `client.lock('app/jobs')`. The codec applies to keys,
 * caches, queues and topics. Elections, and the guarded writes of a lock or a job, take bytes or text unless you call their own `withCodec`.
 */
export class Namespace<Value = Uint8Array, Input = Bytes> extends KeySpace<Value, Input> {
  readonly #raw: RawClient;
  readonly #scope: Scope<Value, Input>;
  readonly #lease: LeaseClient;

  /** @internal */
  constructor(raw: RawClient, scope: Scope<Value, Input>, lease: LeaseClient) {
    super(raw, scope);
    this.#raw = raw;
    this.#scope = scope;
    this.#lease = lease;
  }

  /**
   * Returns a view of the keys and recipes below `prefix`. The prefix is added to the keys and names that you pass, and
   * removed from the keys that you get.
   */
  override namespace(prefix: Bytes): Namespace<Value, Input> {
    return new Namespace(this.#raw, this.#scope.below(bytesOf('prefix', prefix)), this.#lease);
  }

  /**
   * Returns a view of the same keys whose values pass through `codec`, as in `withCodec(text)` or
   * `withCodec(json<Config>())`.
   */
  override withCodec<NewValue, NewInput = NewValue>(
    codec: Codec<NewValue, NewInput>,
  ): Namespace<NewValue, NewInput> {
    return new Namespace(this.#raw, this.#scope.with(checkCodec(codec)), this.#lease);
  }

  /** Creates an in-memory copy of the selected keys of this namespace. See `Client.cache`. */
  cache(keys: KeySelector, options: CacheOptions = {}): Cache<Value> {
    return cacheOf<Value, Input>({ kv: this }, keys, options);
  }

  /** Waits for a lock in this namespace. See `Client.lock`. */
  lock(name: string, options: LockOptions = {}): Promise<Lock> {
    return acquireLock(this.#forRecipes(), name, options);
  }

  /** Waits for several locks in this namespace, and takes all or none. See `Client.lockAll`. */
  lockAll(names: readonly string[], options: LockOptions = {}): Promise<LockSet> {
    return acquireLocks(this.#forRecipes(), names, options);
  }

  /** Acquires a lock in this namespace if it is free. See `Client.tryLock`. */
  tryLock(name: string, options: LockOptions = {}): Promise<Lock | undefined> {
    return tryAcquireLock(this.#forRecipes(), name, options);
  }

  /** Returns a read-write lock in this namespace. See `Client.readWriteLock`. */
  readWriteLock(name: string): ReadWriteLock;
  readWriteLock(name: string, surplus?: unknown): ReadWriteLock {
    warnOfOptions('readWriteLock', surplus);
    return new ReadWriteLock(this.#forRecipes(), name);
  }

  /** Returns an election in this namespace. See `Client.election`. */
  election(name: string): Election;
  election(name: string, surplus?: unknown): Election {
    warnOfOptions('election', surplus);
    return new Election(this.#forRecipes(), name);
  }

  /** Returns a counting semaphore in this namespace. See `Client.semaphore`. */
  semaphore(name: string, permits: number): Semaphore;
  semaphore(name: string, permits: number, surplus?: unknown): Semaphore {
    warnOfOptions('semaphore', surplus);
    return new Semaphore(this.#forRecipes(), name, permits);
  }

  /** Returns a barrier in this namespace. See `Client.barrier`. */
  barrier(key: Bytes): Barrier;
  barrier(key: Bytes, surplus?: unknown): Barrier {
    warnOfOptions('barrier', surplus);
    return new Barrier(this.#forRecipes(), key);
  }

  /** Returns one participant of a double barrier in this namespace. See `Client.doubleBarrier`. */
  doubleBarrier(name: string, count: number, lease: HeldLease): DoubleBarrier;
  doubleBarrier(name: string, count: number, lease: HeldLease, surplus?: unknown): DoubleBarrier {
    warnOfOptions('doubleBarrier', surplus);
    return new DoubleBarrier(this.#forRecipes(), name, count, lease);
  }

  /** A work queue whose items go through the codec of this namespace. */
  queue(name: string): Queue<Value, Input>;
  queue(name: string, surplus?: unknown): Queue<Value, Input> {
    warnOfOptions('queue', surplus);
    return new Queue(this.#forRecipes(), name, this.#scope.codec);
  }

  /** Returns a service in this namespace. See `Client.service`. */
  service(name: string): Service;
  service(name: string, surplus?: unknown): Service {
    warnOfOptions('service', surplus);
    return new Service(this.#forRecipes(), name);
  }

  /** A topic whose messages go through the codec of this namespace. */
  topic(name: string): Topic<Value, Input>;
  topic(name: string, surplus?: unknown): Topic<Value, Input> {
    warnOfOptions('topic', surplus);
    return new Topic(this.#forRecipes(), name, this.#scope.codec);
  }

  /** The codec must not touch a recipe's own keys, whose format other programs rely on. */
  #forRecipes(): RecipeClient {
    const raw = this.#raw;
    return { kv: new KvClient(raw, this.#scope.with(bytes)), lease: this.#lease, raw };
  }
}
