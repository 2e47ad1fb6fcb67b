/**
 * Assigns numbers to objects that many calls share, such as the peer and repeated metadata. Each object is sent to the
 * other thread once, as text, and records then refer to its number.
 */
import type { BatchWriter, RecordKind } from './records.js';

interface Place {
  readonly number: number;
  readonly generation: number;
}

/** The other thread holds no more text than this, however large each object is. */
const TEXT_LENGTH_MAX = 2 * 1024 * 1024;

export class Announcer<T extends object> {
  readonly #out: BatchWriter;
  readonly #kind: RecordKind;
  readonly #placesMax: number;
  readonly #textOf: (value: T) => string;
  readonly #places = new WeakMap<T, Place>();
  /** Equal objects share a place. */
  readonly #byText = new Map<string, Place>();
  #generation = 0;
  #textLength = 0;

  /** The other thread holds at most `placesMax` of them. */
  constructor(out: BatchWriter, kind: RecordKind, placesMax: number, textOf: (value: T) => string) {
    this.#out = out;
    this.#kind = kind;
    this.#placesMax = placesMax;
    this.#textOf = textOf;
  }

  /** The number by which records that follow may refer to `value`, until the next call of this function. */
  numberOf(value: T): number {
    const known = this.#places.get(value);
    if (known?.generation === this.#generation) return known.number;
    const place = this.#placeOf(this.#textOf(value));
    this.#places.set(value, place);
    return place.number;
  }

  #placeOf(text: string): Place {
    const known = this.#byText.get(text);
    if (known !== undefined) return known;
    if (this.#byText.size >= this.#placesMax || this.#textLength > TEXT_LENGTH_MAX) {
      // The table starts again. Objects in use are announced again, and the other thread drops the others when it sees
      // place 0.
      this.#textLength = 0;
      this.#byText.clear();
      this.#generation += 1;
    }
    const place = { number: this.#byText.size, generation: this.#generation };
    this.#byText.set(text, place);
    this.#textLength += text.length;
    this.#out.text(this.#kind, place.number, text);
    return place;
  }
}
