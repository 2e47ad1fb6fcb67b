/**
 * The records of a store: runs in the engine, and above them those that have changed since.
 *
 * ```
 *   changed    since the last layer was taken
 *   layers     on their way into the engine, the newest last
 *   engine     what was written
 * ```
 *
 * The names of all runs are in memory, ascending, so a record is found by one search and one read.
 */
import { corruptError } from '@kv/mvcc/backend';
import type { Change } from './port.js';
import type { Names } from './keys.js';
import { GrowingRun, StoredRun, type Run } from './run.js';

/** Runs that were read last, so that a range that is read record by record costs one read for each run. */
const LOADED_BYTES_MAX = 4 * 1024 * 1024;

/** Runs by name; null for one that is gone. */
type Layer = Map<number, GrowingRun | null>;

/** Where runs are read that have not changed. */
export interface RunSource {
  /** Names the store in messages. */
  readonly where: string;
  readonly names: Names;
  readonly read: (name: Uint8Array) => Uint8Array | undefined;
}

/** What a transaction found when it first changed a run. */
interface Before {
  readonly existed: boolean;
  /** In `changed`; undefined if it was not there. */
  readonly run: GrowingRun | null | undefined;
}

export class Records {
  /** Of all records, heads and tails. */
  bytes: number;
  /** Of the runs in `changed`. */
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

  /** `ids`: of the runs that the engine holds, ascending. */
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

  /** In `[first, last]`. */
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

  /** All runs from the one on in which `seq` is or would be. */
  *from(seq: number): Generator<Run, void> {
    for (let at = Math.max(0, this.#runBefore(seq)); at < this.#ids.length; at++) {
      yield this.#run(this.#ids[at] ?? 0);
    }
  }

  /** What has changed, to be written. Between transactions. It stays readable here until `written`. */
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

  /** The oldest layer is in the engine. */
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

  /** What is left of a run goes to the one before it, if that is being rewritten as well: compaction would leave ever smaller runs. */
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
