/** Three apiservers that write, watch, list and compact together, and the checks of what they receive. */
import { setTimeout as delay } from 'node:timers/promises';
import { Apiserver } from './apiserver.js';
import type { ListForm } from './apiserver.js';
import { Ledger } from './ledger.js';
import type { Listing } from './listing.js';
import type { Resource } from './resources.js';
import type { WatchLog } from './watch-log.js';
import { IN_FLIGHT_MAX, WriteMix } from './write-mix.js';
import type { Values } from './write-mix.js';

const APISERVERS = 3;
const PROGRESS_MS = 100;
const POLL_MS = 2;
/** A server that takes longer than this for anything has failed. */
const PATIENCE_MS = 180_000;

export interface ControlPlaneOptions {
  /** The client URLs of the members. The apiservers take them in turn, and the first one lists and compacts. */
  readonly urls: readonly string[];
  /** The revision of the store, which has no keys yet. */
  readonly revision: number;
  readonly pods: number;
  readonly values: Values;
  readonly seed: number;
}

/** When a write was due, and when it was acknowledged. */
export interface Timing {
  readonly dueMs: number;
  readonly doneMs: number;
}

/** Says when writes are due. `dueMs` returns undefined for the first write that is not to be made. */
interface Schedule {
  dueMs(number: number): number | undefined;
  onDone?(timing: Timing): void;
}

export class ControlPlane {
  readonly ledger: Ledger;
  /** The acknowledged writes, and the bytes of their keys and values. */
  readonly written: { writes: number; bytes: number; events: number } = {
    writes: 0,
    bytes: 0,
    events: 0,
  };
  readonly #mix: WriteMix;
  #apiservers: readonly Apiserver[] = [];
  readonly #timer: NodeJS.Timeout;
  readonly #failure = new AbortController();
  readonly #failed: Promise<never>;
  #listings: Listing[] = [];
  #compactions = 0;
  /** The events that had expired when the current watchers started. */
  #expiredBefore = 0;

  constructor({ urls, revision, pods, values, seed }: ControlPlaneOptions) {
    this.ledger = new Ledger(revision);
    this.#mix = new WriteMix(pods, seed, values);
    const { signal } = this.#failure;
    this.#failed = new Promise((_, reject) => {
      signal.addEventListener('abort', () => {
        reject(signal.reason as Error);
      });
    });
    // A failure between two operations is reported by the next one.
    this.#failed.catch(() => undefined);
    this.#connect(urls);
    this.#timer = setInterval(() => {
      this.#tick();
    }, PROGRESS_MS);
  }

  /** Creates the cluster's objects, compacts as a cluster has done that has run for a while, and then starts the watchers. */
  async populate(): Promise<void> {
    await this.saturate(this.#mix.initialWrites);
    await this.compact(await this.check());
    await this.#watch(await this.check());
  }

  /**
   * Disconnects, lets `restart` restart the members, and connects to the URLs that it returns. The watchers resume where they were. No
   * write may be in flight.
   */
  async reconnect(restart: () => Promise<readonly string[]>): Promise<void> {
    // A restart prolongs leases, and no watcher would see them expire meanwhile.
    await this.awaitExpiry();
    const revision = await this.check();
    this.#expiredBefore = this.written.events;
    this.#disconnect();
    this.#connect(await restart());
    await this.#watch(revision);
  }

  /** Moves the apiservers of one member to another, while they write. */
  async move(fromUrl: string, toUrl: string): Promise<{ undo(): Promise<void> }> {
    const moving = this.#apiservers.filter(({ url }) => url === fromUrl);
    const moveTo = async (url: string): Promise<void> => {
      const moves = moving.map((apiserver) => apiserver.moveTo(url, this.#failure.signal));
      await this.#unlessFailed(Promise.all(moves));
    };
    await moveTo(toUrl);
    return { undo: () => moveTo(fromUrl) };
  }

  /** Makes a number of writes as fast as the store takes them. Resolves when every watcher has received their events. */
  async saturate(writes: number): Promise<void> {
    await this.#write({ dueMs: (number) => (number < writes ? 0 : undefined) });
    const { latestOf } = this.ledger;
    await this.#untilAll('did not catch up', (log) => log.reached >= latestOf[log.resource]);
  }

  /**
   * Writes at a fixed rate until `work` is done. A write's latency counts from the time at which it was due, so a stall of the server
   * also counts for the writes that it held up.
   */
  async writeSteadily(perSecond: number, work: () => Promise<void>): Promise<Timing[]> {
    const timings: Timing[] = [];
    const startedMs = performance.now();
    let endMs = Infinity;
    const writing = this.#write({
      dueMs: (number) => {
        const dueMs = startedMs + (number * 1000) / perSecond;
        return dueMs <= endMs ? dueMs : undefined;
      },
      onDone: (timing) => timings.push(timing),
    });
    await Promise.all([writing, work().finally(() => (endMs = performance.now()))]);
    return timings;
  }

  /** Returns the number of objects. The next `check` verifies the content of the list. */
  async list(resource: Resource, form: ListForm): Promise<number> {
    const listing = await this.#unlessFailed(this.#first.list(resource, form));
    this.#listings.push(listing);
    return listing.records.length;
  }

  compact(revision: number): Promise<void> {
    return this.#unlessFailed(this.#first.compact(revision, this.#compactions++));
  }

  /** Resolves when every watcher has seen every Kubernetes event deleted by the expiry of its lease. */
  awaitExpiry(): Promise<void> {
    return this.#untilAll(
      'did not see all leases expire',
      (log) =>
        log.resource !== 'events' || log.deletions >= this.written.events - this.#expiredBefore,
    );
  }

  /** Checks all events and lists so far, and returns the revision up to which it did. No write may be in flight. */
  async check(): Promise<number> {
    const revision = await this.#unlessFailed(this.#first.revision());
    await this.#untilAll(`did not reach revision ${revision}`, (log) => log.reached >= revision);
    this.ledger.check(revision, this.#logs(), this.#listings);
    this.#listings = [];
    return revision;
  }

  [Symbol.dispose](): void {
    clearInterval(this.#timer);
    this.#failure.abort(new Error('the apiservers were stopped'));
    this.#disconnect();
  }

  get #first(): Apiserver {
    const [first] = this.#apiservers;
    if (first === undefined) throw new Error('the apiservers are not connected');
    return first;
  }

  #connect(urls: readonly string[]): void {
    this.#apiservers = Array.from({ length: APISERVERS }, (_, i) => {
      const apiserver: Apiserver = new Apiserver({
        name: `apiserver ${i + 1}`,
        url: urls[i % urls.length] ?? '',
        ledger: this.ledger,
        onFailure: (error) => {
          if (this.#apiservers.includes(apiserver)) this.#failure.abort(error);
        },
      });
      return apiserver;
    });
  }

  #disconnect(): void {
    const connected = this.#apiservers;
    this.#apiservers = [];
    for (const { connection } of connected) connection.close();
  }

  async #watch(revision: number): Promise<void> {
    for (const apiserver of this.#apiservers) apiserver.watch(revision);
    await this.#untilAll('was not created', (log) => log.isCreated);
  }

  #tick(): void {
    for (const apiserver of this.#apiservers) {
      apiserver.requestProgress();
      const path = apiserver.connection.callOlderThan(performance.now() - PATIENCE_MS);
      if (path !== undefined) {
        this.#failure.abort(new Error(`${path} got no response within ${PATIENCE_MS / 1000} s`));
      }
    }
  }

  async #write(schedule: Schedule): Promise<void> {
    // Each entry permits one more write of that apiserver. A queue spreads the writes evenly.
    const free = Array.from({ length: IN_FLIGHT_MAX / APISERVERS }, () => this.#apiservers).flat();
    let begun = 0;
    let pace: NodeJS.Timeout | undefined;
    const written = new Promise<void>((resolve) => {
      const begin = (apiserver: Apiserver, dueMs: number): void => {
        const write = this.#mix.next();
        apiserver.write(write, (revision) => {
          const { resource, key, valueBytes } = write.object;
          this.#mix.finish(write, revision);
          this.written.writes += 1;
          this.written.bytes += key.length + (write.isDelete ? 0 : valueBytes);
          if (resource === 'events') this.written.events += 1;
          schedule.onDone?.({ dueMs, doneMs: performance.now() });
          free.push(apiserver);
          fill();
        });
      };
      const fill = (): void => {
        const nowMs = performance.now();
        let dueMs = schedule.dueMs(begun);
        for (; dueMs !== undefined && dueMs <= nowMs; dueMs = schedule.dueMs(++begun)) {
          const apiserver = free.shift();
          if (apiserver === undefined) return;
          begin(apiserver, dueMs);
        }
        if (dueMs === undefined) {
          if (free.length === IN_FLIGHT_MAX) resolve();
          return;
        }
        pace ??= setTimeout(() => {
          pace = undefined;
          fill();
        }, dueMs - nowMs);
      };
      fill();
    });
    try {
      await this.#unlessFailed(written);
    } finally {
      clearTimeout(pace);
    }
  }

  #logs(): WatchLog[] {
    return this.#apiservers.flatMap(({ logs }) => logs);
  }

  async #untilAll(problem: string, holds: (log: WatchLog) => boolean): Promise<void> {
    const deadlineMs = performance.now() + PATIENCE_MS;
    for (const log of this.#logs()) {
      while (!holds(log)) {
        this.#failure.signal.throwIfAborted();
        if (performance.now() > deadlineMs) {
          throw new Error(`${log.name} ${problem} within ${PATIENCE_MS / 1000} s`);
        }
        await delay(POLL_MS);
      }
    }
    this.#failure.signal.throwIfAborted();
  }

  #unlessFailed<T>(promise: Promise<T>): Promise<T> {
    return Promise.race([this.#failed, promise]);
  }
}
