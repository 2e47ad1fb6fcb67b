/**
 * The keys that keep a topic's messages for its durable subscribers, so that a compaction cannot remove them:
 *
 *     <topic>/subscribers/<name>    the first revision that the subscriber has not handled; `0` means "after this key was written"
 *     <topic>/counts/<name>         that revision, a space, and the version of the topic's key just before it
 *     <topic>/backlog/<id>.<bytes>  a copy of a message, whose mod revision is that of the message
 *
 * The version of the topic's key counts all messages, including those that another client has published without a copy. A subscriber
 * compares it with its count to tell whether the copies are complete.
 */
import { KvError } from '../calls/errors.js';
import type { CallSettings } from '../calls/raw.js';
import { prefix, type KeySelector } from '../data/data.js';
import type { KeyValue } from '../data/key-value.js';
import type { KvClient } from '../kv/kv.js';
import { del, put, when, type PutOperation } from '../operations/operation.js';

/** The stored position of a durable subscriber. */
export interface Position {
  readonly name: string;
  /** The first revision that it has not handled. */
  readonly next: number;
  readonly modRevision: number;
}

export interface Copy {
  readonly key: string;
  readonly revision: number;
  readonly bytes: number;
  /** A large copy is stored before its message is published. Until then it is pending, and no subscriber may get it. */
  readonly isPending: boolean;
}

/** This leaves room below the default of `--max-txn-ops`, which is 128. */
export const KEYS_PER_TRANSACTION = 64;

/** A key of another form belongs to a topic whose name begins with `<topic>/backlog`. */
const COPY_NAME = /^[\da-f-]+\.(\d+)(\.large)?$/;

/** A role may allow only the topic's key and a position. Its user then does without the backlog. */
export function isDenied(error: unknown): boolean {
  return (
    error instanceof KvError && error.code === 'permissionDenied' && error.outcome === 'definite'
  );
}

/**
 * Pads a number with zeros, so that storing a later one takes no more room. Otherwise a backlog that has filled the quota of a prefix
 * could stop its subscribers, which are the only ones that can empty it.
 */
export function fixedWidth(number: number): string {
  return String(number).padStart(String(Number.MAX_SAFE_INTEGER).length, '0');
}

export function nextOf(position: KeyValue): number {
  const next = Number(position.text());
  return Number.isSafeInteger(next) && next > 0 ? next : position.modRevision + 1;
}

/** The version that a count holds for this position. It is undefined if a client that keeps no count has moved the position since. */
export function versionIn(count: KeyValue | undefined, next: number): number | undefined {
  const [revision, version] = count?.text().split(' ').map(Number) ?? [];
  return revision === next ? version : undefined;
}

/** The first revision that some subscriber still needs, given the positions at `revision`. */
export function oldestOf(positions: readonly Position[], revision: number): number {
  return positions.reduce((oldest, { next }) => Math.min(oldest, next), revision + 1);
}

export class TopicBacklog {
  readonly #kv: KvClient;
  readonly topic: string;
  readonly positions: KeySelector;
  readonly counts: KeySelector;

  constructor(kv: KvClient, topic: string) {
    this.#kv = kv;
    this.topic = topic;
    this.positions = prefix(this.positionKey(''));
    this.counts = prefix(this.countKey(''));
  }

  positionKey(subscriber: string): string {
    return `${this.topic}/subscribers/${subscriber}`;
  }

  countKey(subscriber: string): string {
    return `${this.topic}/counts/${subscriber}`;
  }

  copyKey(id: string, bytes: number, isLarge: boolean): string {
    return `${this.topic}/backlog/${id}.${bytes}${isLarge ? '.large' : ''}`;
  }

  putCount(subscriber: string, next: number, version: number): PutOperation {
    return put(this.countKey(subscriber), `${fixedWidth(next)} ${fixedWidth(version)}`);
  }

  positionsIn(kvs: readonly KeyValue[]): readonly Position[] {
    const start = this.positionKey('').length;
    return kvs.map((kv) => ({
      name: kv.keyText().slice(start),
      next: nextOf(kv),
      modRevision: kv.modRevision,
    }));
  }

  /** Lists the copies from revision `first` to `last`, oldest first. `total` is the number of keys in the backlog, whatever their revision. */
  async list(
    first: number,
    last: number,
    settings: CallSettings,
  ): Promise<{ readonly copies: readonly Copy[]; readonly total: number }> {
    const start = `${this.topic}/backlog/`;
    const { kvs, count } = await this.#kv.get(prefix(start), {
      ...settings,
      keysOnly: true,
      minModRevision: first,
      // A bound of 0 would mean none. No key has the revision 1.
      maxModRevision: Math.max(last, 1),
    });
    const copies = kvs.flatMap((kv): Copy[] => {
      const key = kv.keyText();
      const [, bytes, large] = COPY_NAME.exec(key.slice(start.length)) ?? [];
      if (bytes === undefined) return [];
      const isPending = large !== undefined && kv.createRevision === kv.modRevision;
      return [{ key, revision: kv.modRevision, bytes: Number(bytes), isPending }];
    });
    return { copies: copies.sort((a, b) => a.revision - b.revision), total: count };
  }

  async remove(copies: readonly Copy[], settings: CallSettings): Promise<void> {
    for (let at = 0; at < copies.length; at += KEYS_PER_TRANSACTION) {
      const batch = copies.slice(at, at + KEYS_PER_TRANSACTION);
      // The message of a pending copy may have been published since the copy was listed.
      const unchanged = batch
        .filter(({ isPending }) => isPending)
        .map(({ key, revision }) => when.modRevision(key, '<', revision + 1));
      await this.#kv.transact({ if: unchanged, then: batch.map(({ key }) => del(key)) }, settings);
    }
  }

  /**
   * Deletes the copies that every subscriber has handled, and resolves with the first revision that is still needed. If that
   * is `unlessOldest`, the result of an earlier call, it does not look for any.
   */
  async trim(settings: CallSettings, unlessOldest?: number): Promise<number> {
    const { kvs, revision } = await this.#kv.get(this.positions, settings);
    const oldest = oldestOf(this.positionsIn(kvs), revision);
    if (oldest !== unlessOldest)
      await this.remove((await this.list(0, oldest - 1, settings)).copies, settings);
    return oldest;
  }
}
