/** Shows who holds and who waits for a lock, a semaphore or an election, without joining its wait queue. */
import type { CallSettings } from '../calls/raw.js';
import type { KeyValue } from '../data/key-value.js';
import { waiterTest } from './queue-position.js';
import type { RecipeClient } from './recipe-client.js';
import { isRegistration } from './service.js';

/** A caller that holds a lock or waits for it. */
export interface LockCaller {
  /** Its key, with the lease and the value that it has stored. */
  readonly kv: KeyValue;
  /** Whether it holds the lock by the rule of its client. If its key does not show which client that is, the rule of this library applies. */
  readonly holds: boolean;
  /** The oldest key that it waits for although that key belongs to no caller of this lock. */
  readonly blockedBy?: KeyValue | undefined;
  /**
   * Set if the key does not show the caller's client: the key that it waits for if it is one of etcd's, whatever `holds` says. Those wait for every
   * older key below the name, and this library only for those that lie directly below it and have a lease.
   */
  readonly etcdBlockedBy?: KeyValue | undefined;
  /** Set in a read-write lock. */
  readonly mode: 'read' | 'write' | undefined;
}

/** A wait queue, as `inspectLock` finds it. */
export interface InspectedLock {
  readonly name: string;
  /**
   * The keys do not record their recipe, so this is inferred. An election is a `lock`. Several callers that have all stored the same number are a
   * `semaphore`. The idle `consumers` of a work queue and the participants of a `barrier` are known by their folder.
   */
  readonly kind: 'lock' | 'semaphore' | 'readWrite' | 'consumers' | 'barrier';
  /** The permits of a semaphore, and otherwise 1. */
  readonly permits: number;
  /** In order of arrival. */
  readonly callers: readonly LockCaller[];
  /** Whether there are more callers than the limit. */
  readonly more: boolean;
}

const MODES = ['read', 'write'] as const;

/** Returns the name to inspect for a key, or undefined if the key is not named after its lease, as that of a caller is. */
export function lockNameOf(key: string, lease: bigint): string | undefined {
  const [, name, id] = /^([^]*)\/(-?[0-9a-f]+)(?:-\d+)?$/.exec(key) ?? [];
  const spellings = [lease, BigInt.asUintN(64, lease)].map((each) => each.toString(16));
  return id !== undefined && spellings.includes(id) ? name : undefined;
}

/**
 * Reads the first `limit` callers of a name. Undefined if no recipe waits under it. A name that ends in `/read` or `/write` yields the read-write lock
 * above it if that has a reader. Writers alone cannot be told from a plain lock, and are served in the same way.
 */
export async function inspectLock(
  client: RecipeClient,
  name: string,
  {
    limit,
    ...settings
  }: CallSettings & { readonly limit: number; readonly serializable?: boolean },
): Promise<InspectedLock | undefined> {
  const read = (folder: string): Promise<Folder> => readFolder(client, folder, limit + 1, settings);
  const { waiters, callers, others } = await read(name);
  if (callers.length === 0) return undefined;
  const mode = MODES.find((each) => name.endsWith(`/${each}`));
  if (mode !== undefined && !callers.some(isKvctl)) {
    const parent = name.slice(0, name.lastIndexOf('/'));
    const opposite = (await read(`${parent}/${mode === 'read' ? 'write' : 'read'}`)).waiters;
    if (!opposite.some(isKvctl) && (mode === 'read' || opposite.length > 0))
      return sharedLock(parent, [...waiters, ...opposite], limit);
  }
  const [text = '', ...otherTexts] = new Set(callers.map((kv) => kv.text()));
  const isSemaphore = callers.length > 1 && otherTexts.length === 0 && /^[1-9]\d{0,14}$/.test(text);
  const permits = isSemaphore ? Number(text) : 1;
  const kind = isSemaphore ? 'semaphore' : text === '' ? kindOfFolder(name) : 'lock';
  const [oldest, oldestLeased] = [others[0], others.find(waiterTest({ name, folders: [''] }))];
  const callerOf = (kv: KeyValue, at: number): LockCaller => {
    const [forEtcd, forUs] = [oldest, oldestLeased].map((other) =>
      other !== undefined && other.createRevision < kv.createRevision ? other : undefined,
    );
    const blockedBy = isKvctl(kv) ? forEtcd : forUs;
    // Only this library numbers the further keys of one lease.
    const mayBeEtcd = kind === 'lock' && !/[\da-f]-\d+$/.test(kv.keyText());
    return {
      kv,
      holds: at < permits && blockedBy === undefined,
      mode: undefined,
      blockedBy,
      etcdBlockedBy: mayBeEtcd && forEtcd !== blockedBy ? forEtcd : undefined,
    };
  };
  const more = callers.length > limit;
  return { name, kind, permits, callers: callers.slice(0, limit).map(callerOf), more };
}

/** The oldest keys below a name, each list in order of creation. */
interface Folder {
  /** The keys for which this library waits. */
  readonly waiters: readonly KeyValue[];
  /** Those of them that a lock has written. */
  readonly callers: readonly KeyValue[];
  /** All keys that are no callers, including those of nested names. */
  readonly others: readonly KeyValue[];
}

/** Reads, at one revision, until it has `count` callers or all keys. */
async function readFolder(
  client: RecipeClient,
  name: string,
  count: number,
  settings: CallSettings,
): Promise<Folder> {
  const isWaiter = waiterTest({ name, folders: [''] });
  // A Go program may use its lease as the ID under which it registers with a service.
  const isCaller = (kv: KeyValue): boolean =>
    isWaiter(kv) && lockNameOf(kv.keyText(), kv.lease) !== undefined && !isRegistration(kv);
  for (let limit = count; ; limit *= 16) {
    const options = { ...settings, sortBy: 'createRevision', limit } as const;
    const { kvs, more } = await client.kv.get({ prefix: `${name}/` }, options);
    const callers = kvs.filter(isCaller).slice(0, count);
    if (callers.length === count || !more)
      return { waiters: kvs.filter(isWaiter), callers, others: kvs.filter((kv) => !isCaller(kv)) };
  }
}

/** `kvctl lock` follows etcd's rule, and has stored this value since it has stored any. */
function isKvctl(kv: KeyValue): boolean {
  return /^kvctl lock on .*, pid \d+$/.test(kv.text());
}

function kindOfFolder(name: string): InspectedLock['kind'] {
  if (name.endsWith('/idle')) return 'consumers';
  return name.endsWith('/waiters') ? 'barrier' : 'lock';
}

/** The first caller holds the lock. If it is a reader, so do all readers before the first writer. */
function sharedLock(name: string, kvs: readonly KeyValue[], limit: number): InspectedLock {
  const isReader = waiterTest({ name, folders: ['read/'] });
  let isShared = true;
  const callers = [...kvs]
    .sort((a, b) => a.createRevision - b.createRevision)
    .slice(0, limit)
    .map((kv, at): LockCaller => {
      isShared &&= isReader(kv);
      return { kv, holds: at === 0 || isShared, mode: isReader(kv) ? 'read' : 'write' };
    });
  return { name, kind: 'readWrite', permits: 1, callers, more: kvs.length > limit };
}
