/**
 * The pairs of a group of records, chosen from the index but not read yet. Each value later goes from the store's file straight into the
 * response, on this thread or on another.
 */
import { invariant, lengthFieldSize } from '@kv/wire';
import type { FiledRecords } from '../backend/backend.js';
import type { StoreCore } from '../core/store-core.js';
import type { IndexMatches } from '../index/key-index.js';
import type { StoredKeyValue } from '../model.js';
import { LARGE_RECORD_BYTES } from '../records/large-records.js';
import { encodePlan, PlanReader, type PlanEntry } from './pair-plan.js';
import { PAIR_FIELD, type PairRun } from './pair-run.js';

/** One reader for each address. It goes away with the address, which the backend drops when it frees its caches. */
const readers = new WeakMap<FiledRecords['file'], PlanReader>();

export class PlannedRun implements PairRun {
  readonly count: number;
  readonly fieldBytes: number = 0;
  readonly memoryBytes: number;
  /** The total size of the pairs below 16 KiB. */
  readonly smallBytes: number = 0;
  readonly plan: Uint8Array;
  readonly #core: StoreCore;
  readonly #file: FiledRecords['file'];

  private constructor(core: StoreCore, file: FiledRecords['file'], entries: readonly PlanEntry[]) {
    for (const entry of entries) {
      const pairBytes = entry instanceof Uint8Array ? entry.length : entry.pairBytes;
      this.fieldBytes += lengthFieldSize(PAIR_FIELD, pairBytes);
      if (pairBytes < LARGE_RECORD_BYTES) this.smallBytes += pairBytes;
    }
    this.count = entries.length;
    this.plan = encodePlan(file, core, entries);
    this.memoryBytes = this.plan.length;
    this.#core = core;
    this.#file = file;
  }

  /**
   * The latest writes may be neither in the file nor in the cache, and the index lacks the size of a few old records. `load` reads those
   * other pairs now. Returns undefined if they are the majority, or if the backend has no such file.
   */
  static of(
    core: StoreCore,
    { seqs, slots }: IndexMatches,
    load: (others: IndexMatches) => readonly StoredKeyValue[],
  ): PlannedRun | undefined {
    const filed = core.backend.filedRecords?.();
    if (filed === undefined) return undefined;
    const others: IndexMatches = { seqs: [], slots: [] };
    const records = seqs.map((seq, i): PlanEntry | undefined => {
      const slot = slots[i] ?? 0;
      const pairBytes = core.knownBytesOf(slot, seq);
      const source = seq < filed.belowSeq ? 'file' : 'cache';
      if (pairBytes !== undefined && (source === 'file' || core.recent.has(seq)))
        return { source, seq, slot, pairBytes };
      others.seqs.push(seq);
      others.slots.push(slot);
      return undefined;
    });
    if (2 * others.seqs.length > seqs.length) return undefined;
    const loaded = others.seqs.length === 0 ? [] : load(others);
    let next = 0;
    const entries = records.map((record) => {
      const entry = record ?? loaded[next++]?.encoded;
      invariant(entry !== undefined, 'every record of a group was loaded');
      return entry;
    });
    return new PlannedRun(core, filed.file, entries);
  }

  write(into: Uint8Array, at: number, field: number): number {
    this.#core.guard();
    const end = readerOf(this.#core, this.#file).write(this.plan, into, at, field);
    invariant(end !== undefined, 'the store supplies what its file lacks');
    return end;
  }
}

function readerOf(core: StoreCore, file: FiledRecords['file']): PlanReader {
  let reader = readers.get(file);
  if (reader !== undefined) return reader;
  const { backend } = core;
  reader = new PlanReader({
    name: backend.name,
    recent: core.recent,
    read: (seq) => backend.readStoredRecords?.([seq]) ?? backend.readRecords([seq]),
    damage: (seq, problem) => core.corruptRecord(seq, problem),
  });
  readers.set(file, reader);
  return reader;
}
