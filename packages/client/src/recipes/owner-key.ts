/**
 * Creates the key that stands for one caller of a recipe: its position in a wait queue.
 *
 * After an unknown outcome the request is sent again, and a key that then exists under the caller's lease is taken to be the caller's. That is only
 * correct if no other caller with the same lease uses that key, so callers in this process reserve a key before they create it.
 */
import { KvError, withOutcome } from '../calls/errors.js';
import { atMost, GIVE_UP_MS_MAX, patiently, unlessAborted } from '../calls/wait.js';
import type { KeyValue } from '../data/key-value.js';
import { del, when, type Transaction } from '../operations/operation.js';
import type { HeldLease, RecipeClient } from './recipe-client.js';

/** What a caller of a recipe works with while it waits. */
export interface Attempt {
  readonly lease: HeldLease;
  /** Whether the lease is for this attempt alone. */
  readonly ownsLease: boolean;
  /** Aborts at the limits of the caller, and when the lease is lost. */
  readonly signal: AbortSignal;
  /** The client, which records failures so that a deadline can name its reason. */
  readonly client: RecipeClient;
}

export interface QueuePosition {
  readonly key: string;
  readonly lease: HeldLease;
  /** The create revision of the key. It rises from owner to owner, so it is the fencing token. */
  readonly createRevision: number;
  /** Ends the reservation of the key. Call it once the key is gone. Idempotent. */
  readonly unreserve?: () => void;
}

/** The result of the transaction that creates the key if it is missing. */
export interface Creation {
  readonly succeeded: boolean;
  readonly revision: number;
  /** The key, if it existed already. */
  readonly existing: KeyValue | undefined;
}

export interface CreationOptions {
  /** Whether a transient error ends the attempt. */
  readonly once?: boolean;
}

/** By the signal of the session, which every object that stands for the lease shares, and which is collected with it. */
const reservedKeys = new WeakMap<AbortSignal, Set<string>>();

export function isReserved(lease: HeldLease, key: string): boolean {
  return reservedKeys.get(lease.signal)?.has(key) === true;
}

function reserve({ signal }: HeldLease, key: string): () => void {
  const keys = reservedKeys.get(signal) ?? new Set();
  reservedKeys.set(signal, keys.add(key));
  let isOver = false;
  return () => {
    if (!isOver) keys.delete(key);
    isOver = true;
  };
}

/**
 * Creates `key`, which must not be reserved, by the transaction that `create` sends. Resolves with the position, or with the failed transaction.
 * A caller that fails or gives up deletes the key, if its lease lives on. A request that is applied only after that
 * leaves the key until the lease ends, so the error has the outcome `unknown`.
 */
export async function createOwnerKey(
  { client, lease, ownsLease, signal }: Attempt,
  key: string,
  create: (signal: AbortSignal) => Promise<Creation>,
  { once = false }: CreationOptions = {},
): Promise<QueuePosition | Creation> {
  const unreserve = reserve(lease, key);
  // Revoking the attempt's own lease deletes the key.
  const needsCleanup = !ownsLease;
  const sent = {
    mayExist: false,
    mayComeLate: false,
    request: Promise.resolve<unknown>(undefined),
  };
  const send = async (): Promise<QueuePosition | Creation> => {
    const isRetry = sent.mayExist;
    sent.mayExist = true;
    // A cleanup has to come after the request, so the request is then not cancelled with the caller.
    const request = create(needsCleanup ? lease.signal : signal);
    sent.request = request.catch((error: unknown) => {
      sent.mayComeLate ||= !isRefusal(error);
    });
    const creation = await unlessAborted(request, signal).catch((error: unknown) => {
      if (!signal.aborted && isRefusal(error)) sent.mayExist = isRetry;
      throw error;
    });
    const { succeeded, revision, existing } = creation;
    if (succeeded) return { key, lease, createRevision: revision, unreserve };
    if (isRetry && existing?.lease === lease.id) {
      return { key, lease, createRevision: existing.createRevision, unreserve };
    }
    unreserve();
    return creation;
  };
  try {
    signal.throwIfAborted();
    return await (once ? send() : patiently(send, signal, client.raw));
  } catch (error) {
    if (!needsCleanup || !sent.mayExist) {
      unreserve();
      throw error;
    }
    const cleanup = { isFinal: false };
    const cleanUp = async (): Promise<void> => {
      await sent.request;
      await deleteOwnKey(client, lease, key);
      cleanup.isFinal = !sent.mayComeLate;
    };
    await atMost(GIVE_UP_MS_MAX, cleanUp().finally(unreserve), client.raw);
    throw cleanup.isFinal ? error : withOutcome(error, 'unknown');
  }
}

const isRefusal = (error: unknown): boolean =>
  error instanceof KvError && error.outcome === 'definite';

async function transactPatiently(
  { kv, raw }: RecipeClient,
  { signal }: HeldLease,
  transaction: Transaction,
): Promise<void> {
  await patiently(() => kv.transact(transaction, { signal }), signal, raw);
}

async function deleteOwnKey(client: RecipeClient, lease: HeldLease, key: string): Promise<void> {
  const { signal } = lease;
  const found = await patiently(() => client.kv.find(key, { signal }), signal, client.raw);
  if (found?.lease !== lease.id) return;
  // An attempt whose outcome is unknown may be applied much later, when the next caller with this lease has created the key again.
  // So the deletion names this key by its create revision.
  const transaction = {
    if: [when.createRevision(key, '=', found.createRevision)],
    then: [del(key)],
  };
  await transactPatiently(client, lease, transaction);
}
