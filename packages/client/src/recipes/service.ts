/**
 * Service discovery: instances register under a lease, clients resolve and follow them.
 *
 * Keys and values are those of etcd's Go client (client/v3/naming/endpoints): `<service>/<id>` holds `{"Op":0,"Addr":...,"Metadata":...}`, so that
 * gRPC programs in Go resolve what is registered here, and the other way round.
 *
 * An id may contain slashes, so the key `pay/eu/a` does not tell whether it belongs to `pay` or to `pay/eu`. A service with a slash in its name therefore
 * adds that name to the value as `Service`, which other clients ignore.
 */
import { checkName, wrongArgument } from '../calls/arguments.js';
import { checked } from '../calls/call-options.js';
import { cacheOf } from '../cache/open.js';
import type { KeyValue } from '../data/key-value.js';
import type { Json } from '../data/codec.js';
import { parseJson } from '../data/json-numbers.js';
import { strictJson } from '../data/strict-json.js';
import { KvError, withOutcome } from '../calls/errors.js';
import type { CallSettings } from '../calls/raw.js';
import { isMistakenSetting, isPassing } from '../calls/troubles.js';
import { isEndOf, untilClosed } from '../calls/until-closed.js';
import { backoff, patiently, unlessAborted, WaitScope } from '../calls/wait.js';
import { KvClient } from '../kv/kv.js';
import type { PutResult } from '../operations/operation.js';
import { openLease, TTL_SECONDS_DEFAULT } from './lease-scope.js';
import { untilChanged } from './queue-position.js';
import type { HeldLease, RecipeClient } from './recipe-client.js';
import { checkDnsName, dnsLabelOf, dnsRecordOf } from './service-dns.js';

/** One instance of a service. */
export interface ServiceEndpoint {
  /** Unique among the instances of the service. */
  readonly id: string;
  /** The address at which the instance listens, such as `host:port`. */
  readonly address: string;
  /** An integer that a number would round is given as a string of its digits. */
  readonly metadata: Json;
}

/** Options of `Service.register`. */
export interface RegisterOptions {
  readonly address: string;
  /** The ID of the instance, by default its address. Registering the same ID again replaces the earlier entry. */
  readonly id?: string;
  /** Any JSON value to publish with the address. Default null. */
  readonly metadata?: Json;
  /**
   * Also stores the address in the form that CoreDNS's plugin `etcd` reads. The service's name must then be a path such as
   * `/skydns/internal/payments`, the address must be `host:port`, and
   * the ID a DNS label, which by default is the address with hyphens for its dots and colons.
   */
  readonly dns?: boolean;
  /** The number of seconds after which the instance disappears if this process dies. Default 10. */
  readonly ttlSeconds?: number;
  /** Another name for `ttlSeconds`. */
  readonly ttl?: number;
  /** Withdraws the registration when it aborts. */
  readonly signal?: AbortSignal;
}

/**
 * A service whose instances register themselves, and that clients discover. Create it with `client.service`.
 *
 * @example
 * ```ts
 * const service = client.service('payments');
 * await using registration = await service.register({ address: '10.0.0.5:8080' });
 * const instances = await service.resolve();
 * ```
 */
export class Service {
  readonly #client: RecipeClient;
  readonly name: string;

  constructor(client: RecipeClient, name: string) {
    this.#client = client;
    this.name = checkName('the name of a service', name);
  }

  /**
   * Registers an instance, and resolves once it can be discovered. Until it is closed, the registration renews its
   * lease, and registers again if the lease is lost or its key is deleted.
   */
  async register(options: RegisterOptions): Promise<Registration> {
    const registration = new Registration(this.#client, this.name, options);
    try {
      await registration.registered;
      return registration;
    } catch (error) {
      await registration.close();
      throw error;
    }
  }

  /** Returns the instances that are currently registered, in order of their IDs. */
  async resolve(settings: CallSettings = {}): Promise<readonly ServiceEndpoint[]> {
    const { kvs } = await this.#client.kv.get(
      { prefix: `${this.name}/` },
      checked(settings, 'read'),
    );
    return endpointsOf(this.name, kvs);
  }

  /**
   * Yields all instances, and all of them again after each change. A slow reader gets only the newest set. While the connection is lost, the
   * last known set stays valid. It runs until the signal aborts, the loop is left or the client is closed.
   */
  watch(
    options: { readonly signal?: AbortSignal } = {},
  ): AsyncGenerator<readonly ServiceEndpoint[], void, undefined> {
    checked(options, 'stream');
    return untilClosed(this.#client.raw, options.signal, (signal) => this.#watch(signal));
  }

  async *#watch(signal: AbortSignal): AsyncGenerator<readonly ServiceEndpoint[], void, undefined> {
    await using cache = cacheOf(this.#client, { prefix: `${this.name}/` });
    // Unlike `cache.ready`, this has no limit for the first connection: the loop could not continue after an error.
    await cache.movedBeyond(0, { signal });
    for (let told = ''; ;) {
      const endpoints = endpointsOf(this.name, cache);
      const text = JSON.stringify(endpoints);
      if (text === told) await cache.movedBeyond(cache.revision, { signal });
      else yield endpoints;
      signal.throwIfAborted();
      told = text;
    }
  }
}

/** An instance that is registered. `close` it, or declare it with `await using`. */
export class Registration implements AsyncDisposable {
  readonly #client: RecipeClient;
  readonly #service: string;
  readonly #ttlSeconds: number | undefined;
  readonly #isInDns: boolean;
  readonly #lifetime = new AbortController();
  readonly #running: Promise<void>;
  /** Resolves when the instance has been registered for the first time. */
  readonly registered: Promise<void>;
  /**
   * Resolves with the reason if the store later refuses the registration, which ends it. Otherwise it stays pending.
   */
  readonly refused: Promise<unknown>;
  readonly key: string;
  #value: string;
  #lease: HeldLease | undefined;
  #wasRegistered = false;

  constructor(client: RecipeClient, service: string, options: RegisterOptions) {
    const { address, id, metadata = null, signal, dns } = checked(options, 'register');
    this.#client = client;
    this.#ttlSeconds = options.ttlSeconds ?? options.ttl;
    this.#service = checkName('the name of a service', service);
    this.#isInDns = dns === true;
    if (this.#isInDns) checkDnsName(KvClient.prefixOf(client.kv), this.#service);
    this.#value = this.#valueOf(address, metadata);
    const ownId = this.#isInDns ? dnsLabelOf(id, address) : id === undefined ? address : id;
    this.key = `${this.#service}/${checkName('id', ownId)}`;
    let tell: { resolve: () => void; reject: (error: unknown) => void } | undefined;
    this.registered = new Promise((resolve, reject) => {
      tell = { resolve, reject };
    });
    this.registered.catch(() => undefined);
    let tellRefused: (reason: unknown) => void = () => undefined;
    this.refused = new Promise((resolve) => {
      tellRefused = resolve;
    });
    const stop = (): void => {
      this.#lifetime.abort(signal?.reason);
    };
    signal?.addEventListener('abort', stop, { once: true });
    if (signal?.aborted === true) stop();
    this.#running = this.#run(() => tell?.resolve())
      .catch((error: unknown) => {
        tell?.reject(error);
        const isOver = this.#lifetime.signal.aborted || isEndOf(client.raw, error);
        if (this.#wasRegistered && !isOver) tellRefused(error);
      })
      .finally(() => {
        signal?.removeEventListener('abort', stop);
      });
  }

  /**
   * Replaces the address of the instance, and its metadata if that is given. The registration keeps them even if this rejects, and writes them when it next
   * writes its key, so the outcome of an error is always `unknown`.
   */
  async update(address: string, metadata?: Json, settings: CallSettings = {}): Promise<void> {
    checked(settings, 'write');
    this.#value = this.#valueOf(
      address,
      metadata === undefined ? metadataOf(this.#value) : metadata,
    );
    const lease = this.#lease;
    if (lease === undefined) return;
    try {
      await this.#client.kv.put(this.key, this.#value, { ...settings, lease: lease.id });
    } catch (error) {
      throw withOutcome(error, 'unknown');
    }
  }

  /** Removes the instance and stops renewing its lease. It is safe to call this again. */
  async close(): Promise<void> {
    this.#lifetime.abort();
    await this.#running;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /**
   * Opens a lease and holds the key under it, and starts again when the lease is lost, until the registration is closed
   * or refused.
   */
  async #run(onRegistered: () => void): Promise<void> {
    const { signal } = this.#lifetime;
    for (let failures = 0; ; failures++) {
      await backoff(failures, signal, this.#client.raw);
      try {
        const lease = await openLease(this.#client, { ...this.#ttl() }, signal);
        this.#lease = lease;
        try {
          await this.#hold(lease, signal, () => {
            failures = 0;
            this.#wasRegistered = true;
            onRegistered();
          });
        } finally {
          this.#lease = undefined;
          await lease.close();
        }
      } catch (error) {
        if (signal.aborted || !this.#mayRetry(error)) throw error;
      }
    }
  }

  #valueOf(address: string, metadata: Json): string {
    if (typeof address !== 'string' || address === '')
      throw wrongArgument('address', 'a non-empty string', address);
    const nested = this.#service.includes('/') ? { Service: this.#service } : {};
    const record = this.#isInDns
      ? dnsRecordOf(address, this.#ttlSeconds ?? TTL_SECONDS_DEFAULT)
      : {};
    return strictJson({ Op: 0, Addr: address, Metadata: metadata, ...nested, ...record });
  }

  #ttl(): { readonly ttlSeconds?: number } {
    return this.#ttlSeconds === undefined ? {} : { ttlSeconds: this.#ttlSeconds };
  }

  /** Puts the key, and puts it again whenever it is deleted, until the lease is lost or the registration closed. */
  async #hold(lease: HeldLease, lifetime: AbortSignal, onRegistered: () => void): Promise<void> {
    const what = (): string => 'the registration ended';
    using scope = new WaitScope(this.#client.raw.clock, Infinity, what, lifetime, lease.signal);
    const { signal } = scope;
    for (;;) {
      const revision = await this.#put(lease, signal);
      onRegistered();
      try {
        await this.#untilPutIsDue(lease, revision, signal);
      } catch (error) {
        // A user who may write the key but not read it stays registered as long as the lease lives.
        if (!isDenied(error)) throw error;
        await unlessAborted(new Promise<never>(() => undefined), signal);
      }
    }
  }

  /** Resolves with the revision of the put. It is the same pair under the same lease, so repeating it does no harm. */
  async #put(lease: HeldLease, signal: AbortSignal): Promise<number> {
    const { kv, raw } = this.#client;
    for (;;) {
      const value = this.#value;
      const attempt = (): Promise<PutResult> =>
        kv.put(this.key, value, { lease: lease.id, signal });
      const { revision } = await patiently(attempt, signal, raw);
      if (value === this.#value) return revision;
    }
  }

  /**
   * Waits until the key is missing or has an older value, which a restore can bring back, and so can a failed put that is applied late.
   * Another registration that has replaced it is left alone.
   */
  async #untilPutIsDue(lease: HeldLease, putRevision: number, signal: AbortSignal): Promise<void> {
    const { kv, raw } = this.#client;
    for (let afterRevision = putRevision; ;) {
      const watch = { afterRevision, signal };
      await patiently(() => untilChanged(this.#client, this.key, watch), signal, raw);
      const { kvs, revision } = await patiently(() => kv.get(this.key, { signal }), signal, raw);
      const [stored] = kvs;
      if (stored === undefined || stored.modRevision < putRevision) return;
      if (stored.lease === lease.id && stored.text() !== this.#value) return;
      afterRevision = revision;
    }
  }

  #mayRetry(error: unknown): boolean {
    if (!(error instanceof KvError)) return false;
    // If a voter has accepted the registration, a later connection will lead to one again.
    if (isMistakenSetting(error) || error.code === 'notSupportedForLearner')
      return this.#wasRegistered;
    return error.code === 'leaseLost' || error.code === 'leaseNotFound' || isPassing(error);
  }
}

function isDenied(error: unknown): boolean {
  return error instanceof KvError && (error.reason ?? error.code) === 'permissionDenied';
}

function metadataOf(value: string): Json {
  return (JSON.parse(value) as { readonly Metadata?: Json }).Metadata ?? null;
}

/** Whether a value is one that this client or etcd's registers. An election may store an `Addr` too, but has no reason for an `Op`. */
export function isRegistration(kv: KeyValue): boolean {
  try {
    const { Op, Addr } = JSON.parse(kv.text()) as Readonly<Record<string, unknown>>;
    return Op === 0 && typeof Addr === 'string';
  } catch {
    return false;
  }
}

/** Skips values that are not endpoints, as etcd's client does. */
function endpointsOf(service: string, kvs: Iterable<KeyValue>): readonly ServiceEndpoint[] {
  const endpoints: ServiceEndpoint[] = [];
  for (const kv of kvs) {
    const parsed = parse(service, kv);
    if (parsed === undefined) continue;
    endpoints.push({ id: kv.keyText().slice(service.length + 1), ...parsed });
  }
  return endpoints;
}

function parse(
  service: string,
  kv: KeyValue,
): { readonly address: string; readonly metadata: Json } | undefined {
  let value: unknown;
  try {
    // An instance must not vanish because a Go program has put a 64-bit id into its metadata.
    value = parseJson(kv.text(), {}, (digits) => digits);
  } catch {
    return undefined;
  }
  if (typeof value !== 'object' || value === null || !('Addr' in value)) return undefined;
  const owner = 'Service' in value ? value.Service : undefined;
  if (typeof owner === 'string' && owner.startsWith(`${service}/`)) return undefined;
  const { Addr: address } = value;
  if (typeof address !== 'string') return undefined;
  const metadata = 'Metadata' in value ? (value.Metadata as Json) : null;
  return { address, metadata };
}
