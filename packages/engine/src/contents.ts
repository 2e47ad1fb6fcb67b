/**
 * The in-memory state of one store on top of an engine: its records, rows and data format. This file loads that state,
 * and collects the changes to write.
 */
import { firstFormat } from '@kv/mvcc/internal';
import { corruptError, newerFormatError, newestFormat } from '@kv/mvcc/backend';
import { EngineFormats } from './formats.js';
import { idOf, Names, placeOf, textOf } from './keys.js';
import { partsOf } from './listing.js';
import type { Change, StorageEngine } from './port.js';
import { Records } from './records.js';
import { Rows } from './rows.js';

/** The pair `Names.state`, as JSON. */
interface StoredState {
  readonly format: number;
  readonly recordBytes: number;
}

export class Contents {
  readonly names: Names;
  readonly records: Records;
  readonly rows: Rows;
  readonly formats: EngineFormats;
  #written: string;

  private constructor(names: Names, records: Records, rows: Rows, format: number, written: string) {
    this.names = names;
    this.records = records;
    this.rows = rows;
    this.formats = new EngineFormats(rows, format);
    this.#written = written;
  }

  /** Returns an empty store. `generation` must not be in use. */
  static empty(engine: StorageEngine, where: string, generation: number): Contents {
    const names = new Names(generation);
    const records = new Records({ where, names, read: (name) => engine.get(name) });
    return new Contents(names, records, new Rows(), firstFormat, '');
  }

  /** Loads a store from the engine. Throws `MvccError` with `newer-schema` or `corrupt`. */
  static async load(engine: StorageEngine, where: string, generation: number): Promise<Contents> {
    const names = new Names(generation);
    const read = (name: Uint8Array): Uint8Array | undefined => engine.get(name);
    const written = read(names.state);
    if (written === undefined) return Contents.empty(engine, where, generation);
    const { format, recordBytes } = decodeState(written, where);
    if (format > newestFormat) throw newerFormatError(where, format, newestFormat);
    const ids: number[] = [];
    for await (const part of partsOf(engine.keys(...names.rangeOf('heads')))) {
      for (const name of part) ids.push(idOf(name));
    }
    const rows = new Rows();
    for await (const part of partsOf(engine.pairs(...names.rangeOf('rows')))) {
      for (const { key, value } of part) rows.load(placeOf(key), value);
    }
    const records = new Records({ where, names, read }, ids, recordBytes);
    return new Contents(names, records, rows, format, textOf(written));
  }

  begin(): void {
    this.records.begin();
    this.formats.begin();
  }

  commit(): void {
    this.records.commit();
    this.rows.commit();
  }

  rollback(): void {
    this.records.rollback();
    this.rows.rollback();
    this.formats.rollback();
  }

  /**
   * Returns the changes since the last call. Call it between transactions, and call `records.written` once the engine
   * has them.
   */
  takeChanges(): Change[] {
    const { names } = this;
    const changes = this.records.takeLayer();
    for (const [place, value] of this.rows.takeChanges()) {
      changes.push({ key: names.row(place), value });
    }
    const state: StoredState = { format: this.formats.current, recordBytes: this.records.bytes };
    const text = JSON.stringify(state);
    if (text !== this.#written) changes.push({ key: names.state, value: Buffer.from(text) });
    this.#written = text;
    return changes;
  }
}

export function decodeState(bytes: Uint8Array, where: string): StoredState {
  try {
    const { format, recordBytes } = JSON.parse(textOf(bytes)) as StoredState;
    if (Number.isSafeInteger(format) && Number.isSafeInteger(recordBytes)) {
      return { format, recordBytes };
    }
  } catch {
    // The error is thrown below.
  }
  throw corruptError(where, 'the metadata of the store is not in the expected JSON format');
}
