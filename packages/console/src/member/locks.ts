/**
 * Finds locks and elections. The store has no list of them: each caller creates the key `<name>/<ID of its lease in hex>`, and callers are
 * served in the order in which their keys were created.
 */
import { covers, spanOfPrefix, type Bytes } from '@kv/ctl/browser';
import { RangeRequest_SortOrder, RangeRequest_SortTarget } from '@kv/proto/kv';
import { inTurns } from './in-turns.js';
import { listLeases, readLeases } from './leases.js';
import { readPage, type Stored } from './reads.js';
import type { Session } from './session.js';

const EXAMINED_LEASES_MAX = 300;
const LOCKS_MAX = 50;
const CALLERS_MAX = 50;

export interface Caller extends Stored {
  readonly holds: boolean;
  /** Set in a read-write lock. */
  readonly mode: 'read' | 'write' | undefined;
}

export interface Lock {
  readonly name: Bytes;
  /** In the order in which they are served. */
  readonly callers: readonly Caller[];
  readonly count: number;
}

/** Returns the name of the lock that a key waits for, or undefined if the key is not named after its lease. */
export function lockNameOf(key: Bytes, lease: bigint): Bytes | undefined {
  const [, name, id] = /^([^]*?)(?:\/read|\/write)?\/(-?[0-9a-f]+)(?:-\d+)?$/.exec(key) ?? [];
  const spellings = [lease, BigInt.asUintN(64, lease)].map((each) => each.toString(16));
  return id !== undefined && spellings.includes(id) ? name : undefined;
}

/** The first caller holds the lock. If it is a reader, so do all readers before the first caller that is not one. */
export function callersOf(name: Bytes, queue: readonly Stored[]): Caller[] {
  let isShared = true;
  return queue.map((pair, at) => {
    const mode = (['read', 'write'] as const).find((each) =>
      pair.key.startsWith(`${name}/${each}/`),
    );
    isShared &&= mode === 'read';
    return { ...pair, mode, holds: at === 0 || isShared };
  });
}

/** Returns undefined if the user may not read the whole queue, because a part of it does not show who holds the lock. */
export async function readLock(
  session: Session,
  name: Bytes,
  signal: AbortSignal,
): Promise<Lock | undefined> {
  const span = spanOfPrefix(`${name}/`);
  if (!covers(session.grants.value.readable, span)) return undefined;
  const order = {
    sortTarget: RangeRequest_SortTarget.CREATE,
    sortOrder: RangeRequest_SortOrder.ASCEND,
  };
  const { pairs, count } = await readPage(
    session,
    span,
    { ...order, limit: BigInt(CALLERS_MAX) },
    signal,
  );
  return { name, callers: callersOf(name, pairs), count };
}

export async function findLocks(
  session: Session,
  signal: AbortSignal,
): Promise<{ readonly locks: readonly Lock[]; readonly isWhole: boolean }> {
  const list = await listLeases(session, signal);
  const leases = await readLeases(session, list, list.ids.slice(-EXAMINED_LEASES_MAX), signal);
  const names = new Set(
    leases.flatMap(({ id, keys }) => keys.flatMap((key) => lockNameOf(key, id) ?? [])),
  );
  const locks = await inTurns([...names].sort().slice(0, LOCKS_MAX), (name) =>
    readLock(session, name, signal),
  );
  return {
    locks: locks.filter((lock) => lock !== undefined).filter(({ count }) => count > 0),
    isWhole:
      list.ids.length <= EXAMINED_LEASES_MAX &&
      names.size <= LOCKS_MAX &&
      list.scanned?.isWhole !== false,
  };
}
