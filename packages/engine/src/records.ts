/**
 * The records of a store: the runs in the engine, and above them the runs that have changed since.
 *
 * ```
 *   changed    since the last layer was taken
 *   layers     being written to the engine, the newest last
 *   engine     already written
 * ```
 *
 * The IDs of all runs are in memory in ascending order, so finding a record takes one search and one read.
 */
import { corruptError } from '@kv/mvcc/backend';
import type { Change } from './port.js';
import type { Names } from './keys.js';
import { GrowingRun, StoredRun, type Run } from './run.js';

/**
 * The size of the cache of recently read runs. With it, reading a range record by record costs one engine read per run.
 */
const LOADED_BYTES_MAX = 4 * 1024 * 1024;

/** Runs by ID. Null marks a deleted run. */
type Layer = Map<number, GrowingRun | null>;

/** The source from which unchanged runs are read. */
export interface RunSource {
  /** Names the store in messages. */
  readonly where: string;
  readonly names: Names;
  readonly read: (name: Uint8Array) => Uint8Array | undefined;
}

/** The state of a run before the current transaction first changed it. */
interface Before {
  readonly existed: boolean;
  /** In `changed`; undefined if it was not there. */
  readonly run: GrowingRun | null | undefined;
}

export class Records {
  /** The total size of all records, including heads and tails. */
  bytes: number;
  /** The size of the runs in `changed`. */
  changedBytes = 0;
  #ids: number[];
  #changed: Layer = new Map();
  readonly #layers: Layer[] = [];
  /** The run to which records are added. */
  #last: GrowingRun | undefined;
  #before = new Map<number, Before>();
  #atBegin = {
    bytes: 0,
    changedBytes: 0,
    last: undefined as GrowingRun | undefined,
    lastCount: 0,
  };
  #loaded = new Map<number, Run>();
  #loadedBytes = 0;
  readonly #source: RunSource;

  /** `ids` are those of the runs in the engine, in ascending order. */
  constructor(source: RunSource, ids: number[] = [], bytes = 0) {
    this.#source = source;
    this.#ids = ids;
    this.bytes = bytes;
  }

  begin(): void {
    const bytes = this.bytes;
    const changedBytes = this.changedBytes;
    const last = this.#last;
    this.#atBegin = { bytes, changedBytes, last, lastCount: last?.count ?? 0 };
  }

  commit(): void {
    this.#before.clear();
  }

  rollback(): void {
    const { bytes, changedBytes, last, lastCount } = this.#atBegin;
    const existing = new Set(this.#ids);
    for (const [id, { existed, run }] of this.#before) {
      if (run === undefined) this.#changed.delete(id);
      else this.#changed.set(id, run);
      if (existed) existing.add(id);
      else existing.delete(id);
      this.#forget(id);
    }
    this.#before.clear();
    this.#ids = [...existing].sort((a, b) => a - b);
    last?.truncate(lastCount);
    this.#last = last;
    this.bytes = bytes;
    this.changedBytes = changedBytes;
  }

  append(seq: number, head: Uint8Array, tail: Uint8Array): void {
    const size = head.length + tail.length;
    if (this.#last?.accepts(seq, size, tail.length) !== true) {
      this.#last = new GrowingRun(seq);
      this.#replace(seq, this.#last, false);
      this.#ids.push(seq);
    }
    this.#last.add(seq, head, tail);
    this.bytes += size;
    this.changedBytes += size;
  }

  /** Deletes the records in `[first, last]`. */
  delete(first: number, last: number): void {
    for (let at = Math.max(0, this.#runBefore(first)); (this.#ids[at] ?? Infinity) <= last;) {
      const run = this.#run(this.#ids[at] ?? 0);
      const from = run.placeOf(first);
      const to = run.placeOf(last + 1);
      if (from === to) {
        at++;
        continue;
      }
      const rest = new GrowingRun(run.id).addFrom(run, 0, from).addFrom(run, to, run.count);
      this.bytes -= run.bytes - rest.bytes;
      if (run === this.#last) this.#last = undefined;
      if (this.#join(at, rest)) continue;
      this.#replace(run.id, rest.count === 0 ? null : rest, true);
      if (rest.count === 0) this.#ids.splice(at, 1);
      else at++;
    }
  }

  /** Where the record is: in which run, and at which place there. */
  find(seq: number): { readonly run: Run; readonly index: number } | undefined {
    const id = this.#ids[this.#runBefore(seq)];
    if (id === undefined) return undefined;
    const run = this.#run(id);
    const index = run.placeOf(seq);
    return run.seqAt(index) === seq ? { run, index } : undefined;
  }

  /** Returns ascending IDs that divide the runs into at most `parts` groups of the same length. */
  boundaries(parts: number): number[] {
    const ids = this.#ids;
    const count = Math.min(parts, ids.length);
    return Array.from(
      { length: count },
      (_, n) => ids[Math.floor((n * ids.length) / count)] ?? 0,
    ).slice(1);
  }

  /** Yields the runs in order, starting with the one that contains `seq`, or would contain it. */
  *from(seq: number): Generator<Run, void> {
    for (let at = Math.max(0, this.#runBefore(seq)); at < this.#ids.length; at++) {
      yield this.#run(this.#ids[at] ?? 0);
    }
  }

  /**
   * Returns the changes to write. Call it between transactions. The changed runs stay readable in memory until
   * `written`.
   */
  takeLayer(): Change[] {
    const changes: Change[] = [];
    for (const [id, run] of this.#changed) {
      const { names } = this.#source;
      changes.push({ key: names.run('heads', id), value: run?.encodeHeads() });
      changes.push({ key: names.run('tails', id), value: run?.encodeTails() });
    }
    this.#layers.push(this.#changed);
    this.#changed = new Map();
    this.changedBytes = 0;
    this.#last = undefined;
    return changes;
  }

  /** Drops the oldest layer, which the engine now has. */
  written(): void {
    this.#layers.shift();
  }

  /** The place in `ids` of the last run that begins at or before `seq`; -1 if there is none. */
  #runBefore(seq: number): number {
    let low = 0;
    let high = this.#ids.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      if ((this.#ids[middle] ?? 0) <= seq) low = middle + 1;
      else high = middle;
    }
    return low - 1;
  }

  /**
   * Merges the remainder of a run into the previous run, if that one is being rewritten too. Otherwise compaction would
   * leave ever smaller runs.
   */
  #join(at: number, rest: GrowingRun): boolean {
    const before = this.#changed.get(this.#ids[at - 1] ?? -1) ?? undefined;
    const first = rest.seqAt(0);
    if (rest.count === 0 || before === undefined || before === this.#last) return false;
    if (!before.accepts(first, rest.bytes, rest.bytes)) return false;
    const joined = new GrowingRun(before.id).addFrom(before, 0, before.count);
    this.#replace(before.id, joined.addFrom(rest, 0, rest.count), true);
    this.#replace(rest.id, null, true);
    this.#ids.splice(at, 1);
    return true;
  }

  #replace(id: number, run: GrowingRun | null, existed: boolean): void {
    const known = this.#changed.get(id);
    if (!this.#before.has(id)) this.#before.set(id, { existed, run: known });
    this.changedBytes += (run?.bytes ?? 0) - (known?.bytes ?? 0);
    this.#changed.set(id, run);
    this.#forget(id);
  }

  #run(id: number): Run {
    let run: Run | null | undefined = this.#changed.get(id);
    for (let i = this.#layers.length - 1; run === undefined && i >= 0; i--) {
      run = this.#layers[i]?.get(id);
    }
    return run ?? this.#load(id);
  }

  #load(id: number): Run {
    const known = this.#loaded.get(id);
    if (known !== undefined) return known;
    const { names, read } = this.#source;
    const heads = read(names.run('heads', id));
    const run =
      heads &&
      StoredRun.decode(id, heads, () => read(names.run('tails', id)) ?? this.#missing(id, 'tails'));
    if (run === undefined) return this.#missing(id, 'heads');
    if (this.#loadedBytes + run.bytes > LOADED_BYTES_MAX) {
      this.#loaded.clear();
      this.#loadedBytes = 0;
    }
    this.#loaded.set(id, run);
    this.#loadedBytes += run.bytes;
    return run;
  }

  #missing(id: number, what: string): never {
    throw corruptError(this.#source.where, `the ${what} of the records from ${id} on are missing`);
  }

  #forget(id: number): void {
    this.#loadedBytes -= this.#loaded.get(id)?.bytes ?? 0;
    this.#loaded.delete(id);
  }
}
