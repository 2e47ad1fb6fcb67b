/** Shows who holds and who waits for a lock, a semaphore or an election, without joining its wait queue. */
import type { CallSettings } from '../calls/raw.js';
import type { KeyValue } from '../data/key-value.js';
import { readWaiters, waiterTest } from './queue-position.js';
import type { RecipeClient } from './recipe-client.js';
import { isRegistration } from './service.js';

/** A caller that holds a lock or waits for it. */
export interface LockCaller {
  /** Its key, with the lease and the value that it has stored. */
  readonly kv: KeyValue;
  readonly holds: boolean;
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
  const read = async (folder: string): Promise<readonly KeyValue[]> =>
    (await readWaiters(client, folder, limit + 1, settings)).waiters;
  const own = await read(name);
  // A Go program may use its lease as the ID under which it registers with a service.
  const isCaller = (kv: KeyValue): boolean =>
    lockNameOf(kv.keyText(), kv.lease) !== undefined && !isRegistration(kv);
  if (!own.some(isCaller)) return undefined;
  const mode = MODES.find((each) => name.endsWith(`/${each}`));
  if (mode !== undefined) {
    const parent = name.slice(0, name.lastIndexOf('/'));
    const others = await read(`${parent}/${mode === 'read' ? 'write' : 'read'}`);
    if (mode === 'read' || others.length > 0) return sharedLock(parent, [...own, ...others], limit);
  }
  const [text = '', ...otherTexts] = new Set(own.map((kv) => kv.text()));
  const isSemaphore = own.length > 1 && otherTexts.length === 0 && /^[1-9]\d{0,14}$/.test(text);
  const permits = isSemaphore ? Number(text) : 1;
  return {
    name,
    kind: isSemaphore ? 'semaphore' : text === '' ? kindOfFolder(name) : 'lock',
    permits,
    callers: own.slice(0, limit).map((kv, at) => ({ kv, holds: at < permits, mode: undefined })),
    more: own.length > limit,
  };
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
