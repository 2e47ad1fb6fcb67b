/**
 * Loads the key-value pairs of a write's response, so that the response can be kept. A write without an idempotency key leaves that to
 * the member where its client waits, after the entry is applied. A write with a key needs them on every member, while it is applied.
 *
 * Whether a response is too large changes the replicated state, so it depends only on the keys that exist and on their bytes. It must not
 * depend on the work meter, because a walk of the index also visits deleted keys, and members remove those at different times.
 */
import { rangeEnd, rangeStart, RangeReader } from '@kv/mvcc/internal';
import type { Key, Steps, WorkMeter } from '@kv/mvcc';
import type { ReaderMemory } from '@kv/mvcc/internal';
import type { DeferredRead, Outcome, TxnOpOutcome } from '../requests/outcome.js';
import { RESPONSE_BYTES_MAX } from './result-codec.js';

/** A response is not kept if its ranges cover more keys than this together, whatever their limits. All members must use the same value. */
const RESPONSE_KEYS_MAX = 1000;

/** More than a `RangeReader` charges for the pairs of any response that is small enough to keep. */
const MEMORY_BYTES_MAX: number = 1024 * 1024;

/** Returns whether the response needs key-value pairs that have not been read from the store yet. */
export function lacksPairs(outcome: Outcome | TxnOpOutcome): boolean {
  if (outcome.type === 'txn') return outcome.responses.some(lacksPairs);
  const mayRead =
    outcome.type === 'put' || outcome.type === 'deleteRange' || outcome.type === 'range';
  return mayRead && outcome.read !== undefined;
}

/** Returns the outcome with its pairs, or undefined if it is too large to keep. */
export function* loadPairs(outcome: Outcome, meter: WorkMeter): Steps<Outcome | undefined> {
  if (outcome.type !== 'put' && outcome.type !== 'deleteRange' && outcome.type !== 'txn') {
    return outcome;
  }
  return yield* new PairLoader(meter).load(outcome);
}

class PairLoader implements ReaderMemory {
  readonly #meter: WorkMeter;
  #keys = 0;
  #pairBytes = 0;
  #memoryBytes = 0;

  constructor(meter: WorkMeter) {
    this.#meter = meter;
  }

  *load<Op extends TxnOpOutcome>(op: Op): Steps<Op | undefined> {
    if (op.type === 'txn') {
      const responses: TxnOpOutcome[] = [];
      for (const response of op.responses) {
        const loaded = yield* this.load(response);
        if (loaded === undefined) return undefined;
        responses.push(loaded);
      }
      return { ...op, responses };
    }
    if (op.type === 'empty' || op.read === undefined) return op;
    const reader = yield* this.#read(op.read);
    const kvs = reader?.keptPairs;
    if (reader === undefined || kvs === undefined) return undefined;
    if (op.type === 'range') return { ...op, kvs, count: reader.count, more: reader.more };
    return { ...op, previous: op.type === 'put' ? kvs[0] : kvs };
  }

  *#read({ view, query }: DeferredRead): Steps<RangeReader | undefined> {
    const meter = this.#meter;
    const end = rangeEnd(query.range);
    const count = (): boolean => ++this.#keys <= RESPONSE_KEYS_MAX;
    for (let from: Key | undefined = rangeStart(query.range); from !== undefined;) {
      if (meter.isSpent) yield;
      from = view.walk(from, end, meter, count);
      if (this.#keys > RESPONSE_KEYS_MAX) return undefined;
    }
    const reader = new RangeReader(view, query, this);
    const steps = reader.measure(meter);
    while (steps.next().done !== true) {
      if (this.#memoryBytes > MEMORY_BYTES_MAX) return undefined;
      yield;
    }
    this.#pairBytes += reader.keptPairs?.reduce((sum, kv) => sum + kv.encoded.length, 0) ?? 0;
    return this.#pairBytes > RESPONSE_BYTES_MAX ? undefined : reader;
  }

  /** Sorting is always allowed, because the number of keys is bounded. */
  reserve(): boolean {
    return true;
  }

  keep(bytes: number): boolean {
    this.#memoryBytes += bytes;
    return this.#memoryBytes <= MEMORY_BYTES_MAX;
  }

  drop(): void {
    // Pairs are dropped only after `keep` has refused some, and the response is then too large in any case.
  }
}
