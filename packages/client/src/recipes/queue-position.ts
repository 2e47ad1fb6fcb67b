/**
 * The wait queue of a lock, a semaphore or an election: one key per caller, `<name>/<lease id in hex>`, served in order of create revision.
 *
 * The layout is that of etcd's Go client (client/v3/concurrency/{key,mutex,election}.go), so its locks and elections, and those of `etcdctl lock` and
 * `etcdctl elect`, wait in the same queue. Further callers with the same lease append `-1`, `-2` and so on. Other clients look only at the prefix and
 * the create revision, so they wait for these keys too.
 */
import { bytesOf, startsWith, type Bytes, type KeySelector } from '../data/data.js';
import type { KeyValue } from '../data/key-value.js';
import { KvError } from '../calls/errors.js';
import type { CallSettings } from '../calls/raw.js';
import { del, find, put, when, type Condition, type ReadOptions } from '../operations/operation.js';
import { atMost, backoff, GIVE_UP_MS_MAX, patiently, WaitScope } from '../calls/wait.js';
import type { WatchEvent, WatchOptions } from '../watch/watch.js';
import {
  createOwnerKey,
  isReserved,
  type Attempt,
  type Creation,
  type QueuePosition,
} from './owner-key.js';
import type { RecipeClient } from './recipe-client.js';

/**
 * Returns a condition that holds while the position's key exists. A transaction with it does nothing once another
 * caller may have taken over.
 */
export function stillThere({ key, createRevision }: QueuePosition): Condition<never> {
  return when.createRevision(key, '=', createRevision);
}

const SLASH = 0x2f;

/** The keys for which a caller waits: those directly below `<name>/<folder>`, for each folder. A plain lock has the one folder `''`. */
export interface Blockers {
  readonly name: string;
  readonly folders: readonly string[];
}

/** A waiter is a key directly below its prefix that has a lease: the keys of `cron/eu` begin with `cron/` too, but do not wait for `cron`. */
export function waiterTest({ name, folders }: Blockers): (kv: KeyValue) => boolean {
  const prefixes = folders.map((folder) => bytesOf('name', `${name}/${folder}`));
  return ({ key, lease }) =>
    lease !== 0n &&
    prefixes.some((prefix) => startsWith(key, prefix) && !key.includes(SLASH, prefix.length));
}

/** The first `count` waiters of `name` in order of arrival, or in reverse. */
export async function readWaiters(
  client: RecipeClient,
  name: string,
  count: number,
  options: CallSettings &
    Pick<ReadOptions, 'order' | 'maxCreateRevision' | 'revision' | 'serializable'>,
  isWaiter: (kv: KeyValue) => boolean = waiterTest({ name, folders: [''] }),
): Promise<{ readonly waiters: readonly KeyValue[]; readonly revision: number }> {
  const prefix = `${name}/`;
  for (let limit = count; ; limit *= 16) {
    // Not `keysOnly`: etcd may answer that from its index, which does not know the lease.
    const read = {
      ...options,
      sortBy: 'createRevision',
      limit,
    } as const;
    const { kvs, more, revision } = await client.kv.get({ prefix }, read);
    const waiters = kvs.filter(isWaiter).slice(0, count);
    if (waiters.length === count || !more) return { waiters, revision };
  }
}

/** The first key for this lease, from number `from` on, that no other caller in this process uses. */
function freeKey({ lease }: Attempt, name: string, from: number): { key: string; number: number } {
  for (let number = from; ; number++) {
    const key = `${name}/${lease.id.toString(16)}${number === 0 ? '' : `-${number}`}`;
    if (!isReserved(lease, key)) return { key, number };
  }
}

/** Joins the wait queue at its end. */
export async function joinQueue(
  attempt: Attempt,
  name: string,
  value: Bytes,
): Promise<QueuePosition> {
  const { client, lease } = attempt;
  for (let from = 0; ;) {
    const { key, number } = freeKey(attempt, name, from);
    const created = await createOwnerKey(attempt, key, async (signal): Promise<Creation> => {
      const { revision, succeeded, results } = await client.kv.transact(
        { if: [when.missing(key)], then: [put(key, value, { lease })], else: [find(key)] },
        { signal },
      );
      return { succeeded, revision, existing: succeeded ? undefined : results[0] };
    });
    if ('key' in created) return created;
    // Another process, or another copy of this library, uses the same lease.
    from = number + 1;
  }
}

/** Takes the first position if the wait queue is empty, and otherwise writes nothing. */
export async function joinEmptyQueue(
  attempt: Attempt,
  name: string,
  value: Bytes,
): Promise<QueuePosition | undefined> {
  const { client, lease, signal } = attempt;
  // Keys of other names may share the prefix. The second round allows those that were seen not to be waiters.
  for (let seenRevision = 0; ;) {
    const { key } = freeKey(attempt, name, 0);
    const noNewKey = when.createRevision({ prefix: `${name}/` }, '<', seenRevision + 1);
    const create = async (signal: AbortSignal): Promise<Creation> => {
      const transaction = { if: [noNewKey], then: [put(key, value, { lease })] };
      const { succeeded, revision } = await client.kv.transact(transaction, { signal });
      return { succeeded, revision, existing: undefined };
    };
    const created = await createOwnerKey(attempt, key, create, { once: true });
    if ('key' in created) return created;
    const { waiters, revision } = await readWaiters(client, name, 1, { signal });
    if (waiters.length > 0) return undefined;
    seenRevision = revision;
  }
}

/** Joins the wait queue, and waits until no blocker is ahead. A caller that gives up leaves no key behind under a lease that lives on. */
export async function waitInLine(
  attempt: Attempt,
  name: string,
  value: Bytes,
  blockers: Blockers = { name, folders: [''] },
): Promise<QueuePosition> {
  const { client, ownsLease, signal } = attempt;
  const position = await joinQueue(attempt, name, value);
  try {
    await waitForTurn(client, blockers, position, signal);
    return position;
  } catch (error) {
    // If the attempt owns its lease, revoking that lease deletes the key.
    if (!ownsLease) await abandonQueue(client, position);
    throw error;
  }
}

/** Waits until no blocker is ahead of the position. Rejects with `lost` if the position vanishes meanwhile, or with the signal's reason. */
async function waitForTurn(
  client: RecipeClient,
  blockers: Blockers,
  position: QueuePosition,
  signal: AbortSignal,
): Promise<void> {
  const isFirst = async (): Promise<boolean> => {
    const { own, ahead, revision } = await readNeighbour(client, blockers, position, signal);
    if (own === undefined || !isPosition(own, position)) throw lost(`the place ${position.key}`);
    if (ahead === undefined) return true;
    await untilChanged(client, ahead.key, { afterRevision: revision, only: 'delete', signal });
    return false;
  };
  while (!(await patiently(isFirst, signal, client.raw)));
}

/** Reads the position's key and the nearest blocker ahead of it at one revision, so that a restore cannot come between the two. */
async function readNeighbour(
  client: RecipeClient,
  blockers: Blockers,
  position: QueuePosition,
  signal: AbortSignal,
): Promise<{ own: KeyValue | undefined; ahead: KeyValue | undefined; revision: number }> {
  const options = {
    signal,
    order: 'descending',
    maxCreateRevision: position.createRevision,
  } as const;
  const { name, folders } = blockers;
  const [folder = ''] = folders;
  const blocks = waiterTest(blockers);
  if (folders.length > 1 || folder === '') {
    const isWaiter = (kv: KeyValue): boolean => blocks(kv) || isPosition(kv, position);
    const { waiters, revision } = await readWaiters(client, name, 2, options, isWaiter);
    return { own: waiters[0], ahead: waiters[1], revision };
  }
  // A reader may have any number of other readers ahead of it. It skips them by a second read, of the writers alone.
  const nearest = { ...options, sortBy: 'createRevision', limit: 2 } as const;
  const { kvs, more, revision } = await client.kv.get({ prefix: `${name}/` }, nearest);
  const [own] = kvs;
  const ahead = kvs.find(blocks);
  if (ahead !== undefined || !more) return { own, ahead, revision };
  const { waiters } = await readWaiters(client, `${name}/${folder.slice(0, -1)}`, 1, {
    ...options,
    revision,
  });
  return { own, ahead: waiters[0], revision };
}

/** The revision alone does not identify a key: a restored store gives it to another write. */
export function isPosition(kv: KeyValue, { key, createRevision }: QueuePosition): boolean {
  return kv.createRevision === createRevision && kv.keyText() === key;
}

/** Ends the watch of `untilChanged`. */
class Resumed extends Error {}

/**
 * Waits for an event on the keys that the options and `matches` let through, and resolves with true. Resolves with false after a compaction or a lost stream, and the
 * caller has to read again: the store may have been restored meanwhile, and a key that is gone with the lost history causes no event.
 */
export async function untilChanged(
  client: RecipeClient,
  keys: KeySelector,
  options: Pick<WatchOptions, 'only'> & {
    readonly afterRevision: number;
    readonly signal: AbortSignal;
  },
  matches: (events: readonly WatchEvent[]) => boolean = () => true,
): Promise<boolean> {
  const onResumed = (): void => {
    throw new Resumed();
  };
  try {
    for await (const { events } of client.kv.watch(keys, { ...options, onResumed })) {
      if (events.length > 0 && matches(events)) return true;
    }
  } catch (error) {
    const isCompacted = error instanceof KvError && error.code === 'compacted';
    if (!isCompacted && !(error instanceof Resumed)) throw error;
  }
  return false;
}

/**
 * Calls `check` whenever `key` may have been deleted, until the signal aborts or the client closes. `check` resolves with the revision at which
 * it has read. Never rejects. A holder has no call that could fail, so a refusal is retried: the password or the role may be changing just now.
 */
export async function watchForLoss(
  client: RecipeClient,
  key: KeySelector,
  afterRevision: number,
  signal: AbortSignal,
  check: () => Promise<number>,
): Promise<void> {
  for (let failures = 0; !signal.aborted && !client.raw.isClosed;) {
    try {
      await backoff(failures, signal, client.raw);
      await untilChanged(client, key, { afterRevision, only: 'delete', signal });
      afterRevision = await patiently(check, signal, client.raw);
      failures = 0;
    } catch {
      failures += 1;
    }
  }
}

/**
 * Deletes the position's key if it still exists. The request is safe to repeat after an unknown outcome, because it
 * deletes this position or nothing. Rejects with the signal's reason if it aborts first.
 */
export async function leaveQueue(
  client: RecipeClient,
  position: QueuePosition,
  signal: AbortSignal,
): Promise<void> {
  const transaction = { if: [stillThere(position)], then: [del(position.key)] } as const;
  await patiently(() => client.kv.transact(transaction, { signal }), signal, client.raw);
  position.unreserve?.();
}

/** How long the client keeps trying to delete a position whose lease is lost. */
const ORPHAN_MS_MAX = 5_000;

/**
 * Leaves the wait queue after a failure, and never rejects, so that the caller can report the original error. Other
 * callers wait for the position as long as its lease lives, so the deletion continues in the background if it is slow.
 */
export async function abandonQueue(client: RecipeClient, position: QueuePosition): Promise<void> {
  const { signal } = position.lease;
  const leaving = async (): Promise<void> => {
    if (!signal.aborted) return leaveQueue(client, position, signal);
    const what = (): string => `the place ${position.key} was not given up`;
    using scope = new WaitScope(client.raw.clock, ORPHAN_MS_MAX, what);
    await leaveQueue(client, position, scope.signal);
  };
  await atMost(GIVE_UP_MS_MAX, leaving(), client.raw);
}

/** Returns the error that says that `what` is no longer held. It repeats why a lease ran out, because logs often show only the message. */
export function lost(what: string, cause?: unknown): KvError {
  const why = cause instanceof KvError && cause.code === 'leaseLost' ? `: ${cause.message}` : '';
  return new KvError('lost', `${what} is no longer held${why}`, { outcome: 'definite', cause });
}
