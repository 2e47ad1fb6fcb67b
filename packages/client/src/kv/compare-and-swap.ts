/** Conditional writes: `create`, `replace`, `remove` and `update`. */
import { callSettings } from '../calls/call-options.js';
import { KvError } from '../calls/errors.js';
import type { CallSettings, RawClient } from '../calls/raw.js';
import { bytesOf, type Bytes } from '../data/data.js';
import type { KeyValue } from '../data/key-value.js';
import type { Scope } from '../data/scope.js';
import type { Position } from './key-queue.js';
import type { DeleteOptions, KvClient, PutOptions } from './kv.js';
import {
  del,
  find,
  put,
  when,
  type DeleteOperation,
  type PutOperation,
  type PutResult,
  type WriteOptions,
} from '../operations/operation.js';
import { Turn } from './turns.js';

/**
 * The result of `create`, `replace` or `remove`. If `succeeded` is false, the condition did not hold and nothing was
 * written.
 */
export type SwapResult<Value = Uint8Array> =
  | {
      readonly succeeded: true;
      /** The revision at which the write took effect. */
      readonly revision: number;
    }
  | {
      readonly succeeded: false;
      readonly revision: number;
      /** The key's current pair, or undefined if the key does not exist. */
      readonly current: KeyValue<Value> | undefined;
    };

/** Options of `KvClient.update`. */
export interface UpdateOptions extends PutOptions {
  /** The number of attempts after which the update rejects with `conflict`. Default 100. */
  readonly attemptsMax?: number;
}

/** The default of `attemptsMax` for `update` and `stm`. */
export const ATTEMPTS_MAX_DEFAULT = 100;

export function compareAndPut<Value, Input>(
  kv: KvClient<Value, Input>,
  key: Bytes,
  modRevision: number,
  value: Input,
  options: PutOptions,
): Promise<SwapResult<Value>> {
  const own = modRevision === 0 ? options : keepingLease(options);
  return swap(kv, key, modRevision, put(key, value, own), options);
}

/**
 * The options for the put of a read-modify-write on a key that exists. A plain put detaches the key from its lease, so that it would never expire.
 * The key keeps its lease unless the caller has said something about it.
 */
export function keepingLease(options: WriteOptions): WriteOptions {
  const isNamed = options.lease !== undefined || options.ignoreLease !== undefined;
  return isNamed ? options : { ...options, ignoreLease: true };
}

export function compareAndRemove<Value, Input>(
  kv: KvClient<Value, Input>,
  key: Bytes,
  modRevision: number,
  options: DeleteOptions,
): Promise<SwapResult<Value>> {
  return swap(kv, key, modRevision, del(key), options);
}

async function swap<Value, Input>(
  kv: KvClient<Value, Input>,
  key: Bytes,
  modRevision: number,
  operation: PutOperation<Input> | DeleteOperation,
  settings: CallSettings,
): Promise<SwapResult<Value>> {
  // A selector here would make `remove` delete a whole range.
  bytesOf('key', key);
  const result = await kv.transact(
    { if: [when.modRevision(key, '=', modRevision)], then: [operation], else: [find(key)] },
    callSettings(settings),
  );
  if (result.succeeded) return { succeeded: true, revision: result.revision };
  return { succeeded: false, revision: result.revision, current: result.results[0] };
}

export async function updateValue<Value, Input>(
  kv: KvClient<Value, Input>,
  scope: Scope<Value, Input>,
  raw: RawClient,
  position: Position,
  key: Bytes,
  change: (
    value: Value | undefined,
    kv: KeyValue<Value> | undefined,
  ) => Input | undefined | Promise<Input | undefined>,
  options: UpdateOptions,
): Promise<PutResult<Value> | undefined> {
  const attemptsMax = options.attemptsMax ?? ATTEMPTS_MAX_DEFAULT;
  const { prevKv: _ignored, attemptsMax: _attemptsMax, ...settings } = options;
  const fullKey = scope.keyToWire(key);
  const turn = new Turn(raw, options.signal);
  await turn.waitFor(fullKey);
  const read = (): Promise<KeyValue<Value> | undefined> =>
    position.observe(kv.find(key, callSettings(options)));
  let current = await read();
  for (let attempt = 1; ; attempt++) {
    const value = await change(current?.value, current);
    if (value === undefined) return undefined;
    const swap = await position.observe(
      compareAndPut(kv, key, current?.modRevision ?? 0, value, settings),
    );
    if (swap.succeeded) {
      turn.won(fullKey, current, swap.revision);
      return { revision: swap.revision, prevKv: current };
    }
    if (attempt >= attemptsMax) throw conflict(attempt);
    const hasWaited = await position.takeTurn();
    if (hasWaited) turn.restart();
    current = hasWaited || (await turn.lost()) ? await read() : swap.current;
  }
}

export function conflict(attempts: number): KvError {
  return new KvError('conflict', `somebody else was quicker ${attempts} times in a row`, {
    outcome: 'definite',
  });
}
