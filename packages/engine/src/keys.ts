/**
 * The layout of the engine's keys, which this package calls names. A replaced store and its successor coexist for a
 * while, each under its own generation number:
 *
 * ```
 *   0                                                 the current generation
 *   generation (4) | 1 | id (8)                       heads of a run
 *   generation (4) | 2 | id (8)                       tails of a run
 *   generation (4) | 3 | bucket | 0 | key             a row
 *   generation (4) | 4                                the store's metadata
 * ```
 *
 * All numbers are big-endian, so that byte order is numeric order.
 */
const GENERATION_BYTES = 4;

export const CURRENT_KEY: Uint8Array = Uint8Array.of(0);

export type Kind = 'heads' | 'tails' | 'rows' | 'state';

const KINDS: Readonly<Record<Kind, number>> = { heads: 1, tails: 2, rows: 3, state: 4 };

/** The names of one generation. */
export class Names {
  readonly generation: number;

  constructor(generation: number) {
    this.generation = generation;
  }

  get state(): Uint8Array {
    return this.#name('state', 0);
  }

  /** Where the names of a kind begin, and where they end. */
  rangeOf(kind: Kind): readonly [from: Uint8Array, to: Uint8Array] {
    const from = this.#name(kind, 0);
    const to = from.slice();
    to[GENERATION_BYTES] = KINDS[kind] + 1;
    return [from, to];
  }

  /** All names of this generation. */
  get range(): readonly [from: Uint8Array, to: Uint8Array] {
    return [this.#prefix, new Names(this.generation + 1).#prefix];
  }

  run(kind: 'heads' | 'tails', id: number): Uint8Array {
    const name = this.#name(kind, 8);
    const view = new DataView(name.buffer);
    view.setUint32(GENERATION_BYTES + 1, Math.floor(id / 2 ** 32));
    view.setUint32(GENERATION_BYTES + 5, id >>> 0);
    return name;
  }

  /** `place` is the result of `rowPlace`. */
  row(place: string): Uint8Array {
    const name = this.#name('rows', place.length);
    for (let i = 0; i < place.length; i++) name[GENERATION_BYTES + 1 + i] = place.charCodeAt(i);
    return name;
  }

  get #prefix(): Uint8Array {
    return this.#name('heads', 0).slice(0, GENERATION_BYTES);
  }

  #name(kind: Kind, bytes: number): Uint8Array {
    const name = new Uint8Array(GENERATION_BYTES + 1 + bytes);
    new DataView(name.buffer).setUint32(0, this.generation);
    name[GENERATION_BYTES] = KINDS[kind];
    return name;
  }
}

/** The number that `Names.run` has put into a name. */
export function idOf(name: Uint8Array): number {
  const view = new DataView(name.buffer, name.byteOffset, name.length);
  return view.getUint32(GENERATION_BYTES + 1) * 2 ** 32 + view.getUint32(GENERATION_BYTES + 5);
}

/** The place that `Names.row` has put into a name. */
export function placeOf(name: Uint8Array): string {
  return textOf(name.subarray(GENERATION_BYTES + 1));
}

/** One character for each byte: a string whose order is that of the bytes. */
export function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1');
}

export function bytesOf(text: string): Uint8Array {
  return Uint8Array.from(Buffer.from(text, 'latin1'));
}
