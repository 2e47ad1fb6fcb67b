/** A store for one process, with history, leases and watches. It supplies the clock and the order that the three packages leave to their caller. */
import { randomBytes } from 'node:crypto';
import {
  decodeLeaseRecord,
  encodeLeaseRecord,
  leaseId,
  leaseRecordKey,
  Lessor,
  NO_LEASE,
  Primary,
} from '@kv/lease';
import { keyFromText, keyToText, MvccStore, SqliteBackend, valueOf } from '@kv/mvcc';
import type { Changes, LeaseId, Revision, StoreEvent } from '@kv/mvcc';
import { AUTO_WATCH_ID, WatchHub } from '@kv/watch';
import { historyOf } from './history.ts';

const EXPIRY_CHECK_MS = 100;

export interface Change {
  readonly revision: number;
  readonly key: string;
  /** The new value, or undefined if the key was deleted. */
  readonly value: string | undefined;
}

const textOf = (bytes: Uint8Array): string => new TextDecoder().decode(bytes);
const changeOf = ({ type, kv }: StoreEvent): Change => ({
  revision: kv.modRevision,
  key: keyToText(kv.key),
  value: type === 'put' ? textOf(valueOf(kv)) : undefined,
});

export class LocalStore {
  readonly #store: MvccStore;
  readonly #lessor = new Lessor({ minTtlSeconds: 1 });
  readonly #countdowns = new Primary(this.#lessor);
  readonly #hub: WatchHub;
  readonly #timer: NodeJS.Timeout;
  #catchingUp: NodeJS.Immediate | undefined;

  private constructor(store: MvccStore) {
    this.#store = store;
    this.#lessor.restore(
      [...store.bucket('lease').entries()].map(([, row]) => decodeLeaseRecord(row)),
    );
    for (const [key, id] of store.takeRecoveredLeases()) this.#lessor.attach(id, key);
    // As in etcd, every lease gets its full time again after a restart.
    this.#countdowns.promote(performance.now(), 0);
    this.#timer = setInterval(() => {
      for (const id of this.#countdowns.due(performance.now())) this.#revoke(id);
    }, EXPIRY_CHECK_MS);
    this.#hub = new WatchHub({
      history: historyOf(store),
      revision: store.revision,
      envelopeBytes: () => 0,
      onCatchUpNeeded: () => {
        this.#catchUpSoon();
      },
    });
  }

  static async open(path: string): Promise<LocalStore> {
    return new LocalStore(await MvccStore.open(await SqliteBackend.open(path)));
  }

  /** Returns the value now, or at an earlier revision. */
  get(key: string, revision?: number): string | undefined {
    const view = this.#store.read(revision as Revision | undefined);
    if (view.type !== 'view') throw new Error(`The revision cannot be read: ${view.type}.`);
    const pair = view.get(keyFromText(key));
    return pair && textOf(valueOf(pair));
  }

  /** Resolves with the new revision once the write is durable. Readers and watchers see it before that. */
  async put(key: string, value: string, lease: LeaseId = NO_LEASE): Promise<number> {
    const stored = keyFromText(key);
    const revision = this.#write((changes) => {
      changes.put(stored, Buffer.from(value), lease);
      // `attach` throws if the lease has ended, which aborts the write.
      if (lease === NO_LEASE) this.#lessor.detach(stored);
      else this.#lessor.attach(lease, stored);
    });
    await this.#store.checkpoint();
    return revision;
  }

  /** Grants a lease for whole seconds. It becomes durable with the next `put`. Its keys are deleted when it expires. */
  grant(ttlSeconds: number): LeaseId {
    const lease = this.#lessor.grant(leaseId(randomBytes(8).readBigInt64BE()), ttlSeconds);
    this.#write((changes) => {
      changes.bucket('lease').put(leaseRecordKey(lease.id), encodeLeaseRecord(lease));
    });
    this.#countdowns.settle(performance.now());
    return lease.id;
  }

  /** Yields every change from a revision on. A slow caller costs bounded memory, because the hub then reads from the history. */
  async *watch(fromRevision: number): AsyncGenerator<Change> {
    let wake = (): void => undefined;
    const stream = this.#hub.openStream({
      onReady: () => {
        wake();
      },
    });
    try {
      stream.create({
        range: { type: 'all' },
        startRevision: fromRevision as Revision,
        watchId: AUTO_WATCH_ID,
      });
      for (;;) {
        const response = stream.take();
        if (response === undefined) await new Promise<void>((resolve) => (wake = resolve));
        else if (response.type === 'events') yield* response.batch.events.map(changeOf);
        else if (response.type !== 'created')
          throw new Error(`The watch has ended: ${response.type}.`);
      }
    } finally {
      stream.close();
    }
  }

  async close(): Promise<void> {
    clearInterval(this.#timer);
    clearImmediate(this.#catchingUp);
    await this.#store.checkpoint().finally(() => this.#store.close());
  }

  #revoke(id: LeaseId): void {
    this.#write((changes) => {
      for (const key of this.#lessor.revoke(id)) changes.deleteRange({ type: 'single', key });
      changes.bucket('lease').delete(leaseRecordKey(id));
    });
  }

  /** Makes the changes atomically, in one revision. The hub is notified after the write, when the history has the events too. */
  #write(callback: (changes: Changes) => void): Revision {
    const { revision, events } = this.#store.write(callback);
    if (events.length > 0) this.#hub.notify(revision, events);
    return revision;
  }

  #catchUpSoon(): void {
    this.#catchingUp = setImmediate(() => {
      if (this.#hub.runCatchUp()) this.#catchUpSoon();
    });
  }
}
