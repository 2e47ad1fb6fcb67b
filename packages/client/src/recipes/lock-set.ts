/** Several locks that are acquired and released together. */
import { checkList, checkName } from '../calls/arguments.js';
import { latin1 } from '../calls/bytes.js';
import type { CallSettings } from '../calls/raw.js';
import { patiently } from '../calls/wait.js';
import type { Codec } from '../data/codec.js';
import { bytesOf, type Bytes } from '../data/data.js';
import type { PutOptions } from '../kv/kv.js';
import type {
  Condition,
  Operations,
  PutResult,
  Transaction,
  TransactionResult,
} from '../operations/operation.js';
import { Held, type GuardedWrites } from './held.js';
import { namingHolder } from './holder.js';
import { underLease } from './lease-scope.js';
import { checkLockOptions, type LockOptions } from './lock.js';
import type { Attempt, QueuePosition } from './owner-key.js';
import { abandonQueue, lost, stillThere, waitInLine } from './queue-position.js';
import { recipeClientOf, type ClientParts } from './recipe-client.js';

/** The locks that `lockAll` has acquired. `release` them, or declare them with `await using`. */
export class LockSet implements AsyncDisposable {
  readonly #held: Held;
  /** The fencing token of each lock, by its name. Tokens of different locks cannot be compared. See `Held.token`. */
  readonly tokens: ReadonlyMap<string, number>;

  /** @internal */
  constructor(held: Held, tokens: ReadonlyMap<string, number>) {
    this.#held = held;
    this.tokens = tokens;
  }

  /** Aborts when any of the locks is lost, and when they are released. The other locks stay held until `release`. See `Held.signal`. */
  get signal(): AbortSignal {
    return this.#held.signal;
  }

  /** False once the locks have been released, or any of them is known to be lost. */
  get isHeld(): boolean {
    return this.#held.isHeld;
  }

  /** One condition for each lock, for your own transactions in any namespace, as in `if: [...locks.guards, other]`. */
  get guards(): readonly Condition<never>[] {
    return this.#held.guards;
  }

  /** A put that is applied only while every lock is held. Otherwise it rejects with `lost`, and nothing is written. */
  put(key: Bytes, value: Bytes, options: PutOptions = {}): Promise<PutResult> {
    return this.#held.put(key, value, options);
  }

  /** A transaction that is applied only while every lock is held. Otherwise it rejects with `lost`, and nothing is written. */
  transact<const Then extends Operations, const Else extends Operations>(
    transaction: Transaction<Bytes, Then, Else>,
    settings: CallSettings = {},
  ): Promise<TransactionResult<Then, Else>> {
    return this.#held.transact(transaction, settings);
  }

  /** Returns `put` and `transact` for values of a codec. They are guarded in the same way. */
  withCodec<Value, Input = Value>(codec: Codec<Value, Input>): GuardedWrites<Value, Input> {
    return this.#held.withCodec(codec);
  }

  /** Releases all the locks. See `Held.release`. */
  release(): Promise<void> {
    return this.#held.release();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}

/**
 * Waits for all these locks under one lease. `Client.lockAll` describes it.
 *
 * Every caller takes its locks one after another in byte order. So a caller only ever waits for a name above all those that it holds, and callers cannot wait
 * for each other in a circle. That holds across namespaces too, because a common prefix does not change the order of names.
 */
export async function acquireLocks(
  parts: ClientParts,
  names: readonly string[],
  options: LockOptions = {},
): Promise<LockSet> {
  const client = recipeClientOf(parts);
  const ordered = inLockingOrder(names);
  checkLockOptions(options);
  // A timeout names the lock for which the caller was waiting.
  const awaited = { name: ordered[0] ?? '', folders: [''] };
  const what = (): string => `lock "${awaited.name}" was not acquired`;
  const waiting = underLease(client, options, what, async (attempt) => {
    const positions: QueuePosition[] = [];
    const tokens = new Map<string, number>();
    try {
      for (const name of ordered) {
        awaited.name = name;
        const position = await waitInLine(attempt, name, options.value ?? '');
        positions.push(position);
        tokens.set(name, position.createRevision);
      }
      await confirm(attempt, positions.slice(0, -1));
    } catch (error) {
      // If the attempt owns its lease, revoking that lease deletes the keys.
      if (!attempt.ownsLease)
        await Promise.all(positions.map((each) => abandonQueue(client, each)));
      throw error;
    }
    const held = new Held(
      client,
      positions as [QueuePosition, ...QueuePosition[]],
      attempt.ownsLease,
    );
    return new LockSet(held, tokens);
  });
  return namingHolder(client, awaited, options, waiting);
}

/** A name that is given twice counts once, because its second turn would wait for its first. */
function inLockingOrder(names: readonly string[]): string[] {
  const distinct = new Set(
    Array.from(checkList('names', names), (name) => checkName('the name of a lock', name)),
  );
  if (distinct.size === 0) throw new TypeError('names must have the name of at least one lock');
  const rank = (name: string): string => latin1(bytesOf('name', name));
  return [...distinct].sort((a, b) => (rank(a) < rank(b) ? -1 : 1));
}

/** An operator or a restore may have removed an earlier lock while the caller waited for a later one. */
async function confirm(
  { client, signal }: Attempt,
  earlier: readonly QueuePosition[],
): Promise<void> {
  if (earlier.length === 0) return;
  const check = { if: earlier.map(stillThere) };
  const { succeeded } = await patiently(
    () => client.kv.transact(check, { signal }),
    signal,
    client.raw,
  );
  if (!succeeded) throw lost(`one of ${earlier.map(({ key }) => key).join(', ')}`);
}
