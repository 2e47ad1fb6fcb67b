/** Links each part of a value that a function has received to the stored JSON that it came from. */
import { decimalOf, isLiteral } from './json-numbers.js';
import { isContainer, isPlainObject, jsonOf, type Fields } from './strict-json.js';

export interface Origin {
  /** What is stored, with the digits of its numbers. It is undefined for a default. */
  readonly stored: unknown;
  /** The `textOf` what the function has received, or null if a change would not show in it. */
  readonly text: string | null | undefined;
  /** Undefined for a scalar, and for an object or array that the schema has replaced as a whole. */
  readonly parts: ReadonlyMap<string, Origin> | undefined;
  /** The stored fields that the function has not received. */
  readonly hidden: readonly string[];
  /** Whether the JSON of what the function has received has all that is stored, at any depth. */
  readonly isExact: boolean;
  /** Whether it has hidden fields, at any depth. */
  readonly hides: boolean;
  /** Whether the schema has changed more than the spelling of a stored value other than null, at any depth. */
  readonly isConverted: boolean;
  /** The same, but a default counts too. */
  readonly isAltered: boolean;
}

/** Whether more than a spelling is lost if an object is taken for a new one. */
export const isGuarded = ({ hidden, parts, isConverted }: Origin): boolean =>
  hidden.length > 0 || (isConverted && parts !== undefined);

/** Only own properties count, because a field may be called `constructor` or `__proto__`. */
export const fieldOf = (value: unknown, name: string): unknown =>
  Object.hasOwn(Object(value) as object, name) ? (value as Fields)[name] : undefined;

/** Like JSON, whatever the order of fields and the spelling of numbers. It shows what a `Set` holds, and has `\0` for private fields. */
export function textOf(given: unknown, parts?: Origin['parts']): string | undefined {
  const value = jsonOf(given);
  if (typeof value === 'bigint' || typeof value === 'number') return String(value);
  if (typeof value !== 'object' || value === null) return JSON.stringify(value);
  if (isLiteral(value)) {
    const short = String(Number(value.rawJSON));
    return decimalOf(short) === decimalOf(value.rawJSON) ? short : value.rawJSON;
  }
  const inner = (each: unknown, name: string): string | undefined =>
    parts?.get(name)?.text ?? textOf(each);
  if (Symbol.iterator in value)
    return `[${Array.from(value as unknown[], (each, at) => inner(each, String(at))).join()}]`;
  if (!isContainer(value)) return '\0';
  let fields = '';
  for (const name of Object.keys(value).sort())
    if (value[name] !== undefined) fields += `${name.length}:${name}${inner(value[name], name)},`;
  return `{${fields}}`;
}

/** Whether `value` is `stored` but for the digits of a number, the form of a time or a URL, or the outer spaces and the case of a text. */
export function isSpelling(stored: unknown, value: unknown): boolean {
  const from = isLiteral(stored) ? Number(stored.rawJSON) : stored;
  const to = jsonOf(value) ?? null;
  if (Object(from) === from || Object(to) === to) return textOf(from) === textOf(to);
  if (value instanceof URL) return URL.parse(String(from))?.href === to;
  if (typeof to === 'boolean' && from === Number(to)) return true;
  const [a = '', b = ''] = [from, to].map((each) => String(each).trim().toLowerCase());
  if (a === b || (a !== '' && b !== '' && Number(a) === Number(b))) return true;
  return (
    /^\d{4}-\d\d-\d\dt/.test(b) && new Date(from as string).getTime() === Date.parse(to as string)
  );
}

/** A frozen object, as zod's `readonly()` makes it, cannot take a mark. */
export function thawed<Value>(value: Value): Value {
  if (typeof value !== 'object' || Object.isExtensible(value)) return value;
  return (
    Array.isArray(value) ? [...(value as unknown[])] : isPlainObject(value) ? { ...value } : value
  ) as Value;
}

export function append<Item>(groups: Map<unknown, Item[]>, key: unknown, item: Item): void {
  if (groups.get(key)?.push(item) === undefined) groups.set(key, [item]);
}

const NONE: readonly string[] = [];

const comparable = (text: string | undefined): Origin['text'] =>
  text?.includes('\0') ? null : text;

/** An instance of a class may have private fields beside its public ones, so a change need not show in its JSON. */
function holdsInstance(value: unknown): boolean {
  if (!isContainer(value) || jsonOf(value) !== value) return false;
  return (
    !(Array.isArray(value) || isPlainObject(value)) || Object.values(value).some(holdsInstance)
  );
}

export const lengthOf = (value: unknown): number => (Array.isArray(value) ? value.length : -1);

/** Returns what the output of the schema has at a path. */
export const shownAt = (root: unknown, { path }: { readonly path: readonly string[] }): unknown =>
  jsonOf(path.reduce((each, name) => fieldOf(jsonOf(each), name), root));

/** Whether JSON would write other digits for a number than those that are stored, and not merely `2` for `2.0`. */
const losesDigits = ({ stored, isExact, text }: Origin): boolean =>
  !isExact && isLiteral(stored) && textOf(stored) !== text;

/**
 * Knows the objects that a function has received. To recognize a spread as well, it gives some of them a mark: a symbol of
 * its own, as a property with the value undefined. A spread and immer copy it, while JSON, `Object.keys` and
 * `structuredClone` ignore it. Some code trips over a symbol, as `z.record` does, so an object gets a mark only if more
 * than a spelling depends on it, or if it is an element of an array and so has no name by which to find its origin.
 */
export class Origins {
  /** By object and by mark. */
  readonly known: Map<unknown, Origin> = new Map();
  /** The origins for which `isGuarded` holds, in the order in which they were traced. */
  readonly guarded: Origin[] = [];
  /** The names of the fields that the function sees in objects with hidden fields. */
  readonly #namesBesideHidden = new Set<string>();
  /** The origins within objects that the schema has reordered. Their stored JSON may be that of a sibling. */
  readonly misplaced: Set<Origin> = new Set();
  /** The origins that have hidden fields at any depth. */
  readonly hiding: Origin[] = [];
  readonly #marked = new Set<unknown>();
  #unmarked: object[] = [];

  trace(stored: unknown, value: unknown): Origin {
    const json = jsonOf(value);
    if (!isContainer(stored) || !isContainer(json) || lengthOf(stored) !== lengthOf(json))
      return this.#traceLeaf(stored, value);
    // A value that serves as its own stored form may hold objects that the function has taken from another key.
    const earlier = stored === value ? this.known.get(value) : undefined;
    if (earlier) return earlier;

    const parts = new Map<string, Origin>();
    const hidden = Object.keys(stored).filter(
      (name) => fieldOf(json, name) === undefined && stored[name] !== undefined,
    );
    let hides = hidden.length > 0;
    let isExact = !hides;
    let isConverted = false;
    let isAltered = false;
    let needsMark = hides;
    for (const name of Object.keys(json)) {
      const field = thawed(json[name]);
      if (field !== json[name]) Reflect.set(json, name, field);
      const part = this.trace(fieldOf(stored, name), field);
      parts.set(name, part);
      hides ||= part.hides;
      isExact &&= part.isExact;
      isConverted ||= part.isConverted;
      isAltered ||= part.isAltered;
      needsMark ||= part.isConverted || losesDigits(part);
      if (hidden.length > 0) this.#namesBesideHidden.add(name);
    }
    const origin = {
      stored,
      text: comparable(textOf(value, parts)),
      parts,
      hidden,
      isExact,
      hides,
      isConverted,
      isAltered,
    };
    this.known.set(value, origin);
    if (isGuarded(origin)) this.guarded.push(origin);
    if (hides) this.hiding.push(origin);
    if (Array.isArray(value)) {
      if (!isExact) for (const element of value as unknown[]) this.mark(element);
    } else if (needsMark) this.mark(value);
    else this.#unmarked.push(value as object);
    return origin;
  }

  #traceLeaf(stored: unknown, value: unknown): Origin {
    const text = textOf(value);
    const isExact =
      stored === undefined ||
      stored === value ||
      (isLiteral(stored) ? stored.rawJSON : textOf(stored)) === text;
    const isConverted = !isExact && stored !== null && !isSpelling(stored, value);
    const origin = {
      stored,
      text: !isExact && holdsInstance(value) ? null : comparable(text),
      parts: undefined,
      hidden: NONE,
      isExact,
      hides: false,
      isConverted,
      isAltered: isConverted || stored === undefined || (stored === null && !isExact),
    };
    if (stored !== undefined && typeof value === 'object') this.known.set(value, origin);
    return origin;
  }

  /** Marks the objects that share a field name with one that has hidden fields, or a spread of one could pass for a clone of the other. */
  markLookalikes(): void {
    const others: object[] = [];
    for (const value of this.#unmarked) {
      if (Object.keys(value).some((name) => this.#namesBesideHidden.has(name))) this.mark(value);
      else others.push(value);
    }
    this.#unmarked = others;
  }

  mark(value: unknown): void {
    const origin = this.known.get(value);
    if (!origin?.parts || !isContainer(value) || Array.isArray(value) || this.#marked.has(value))
      return;
    const mark = Symbol('stored');
    this.#marked.add(value);
    this.known.set(mark, origin);
    Reflect.set(value, mark, undefined);
  }

  /** Removes the marks, also from the copies in `results`, because a deep comparison such as `toEqual` may count symbols. */
  unmark(results: readonly unknown[]): void {
    const values = new Set(this.#marked.size > 0 ? [...this.#marked, ...results] : []);
    for (const value of values) {
      if (!isContainer(value)) continue;
      for (const mark of Object.getOwnPropertySymbols(value))
        if (this.known.has(mark)) Reflect.deleteProperty(value, mark);
      if (isPlainObject(value) || Array.isArray(value))
        for (const part of Object.values(value)) if (typeof part === 'object') values.add(part);
    }
  }

  /** An object has several origins if several were spread into it. A `Date` or a `Set` has one only while it is unchanged. */
  of(value: unknown): Origin[] {
    if (typeof value !== 'object' || value === null) return [];
    const all: Origin[] = [];
    for (const name of [value, ...Object.getOwnPropertySymbols(value)]) {
      const origin = this.known.get(name);
      if (origin && origin !== all.at(-1) && (origin.parts ?? origin.text === textOf(value)))
        all.push(origin);
    }
    return all;
  }
}

/** What was stored at one place of a value. That is several origins in an array, and below an element that was rebuilt. */
export class Place {
  readonly all: readonly Origin[];
  /** The origins that no part of the new value has matched. */
  readonly left: Set<Origin>;
  /** Whether several objects share this place, so that equal JSON does not prove which of them a value is. */
  readonly isShared: boolean;
  /** By text, the last origin that `take` has returned. */
  taken: Map<unknown, Origin> | undefined;
  /** By text, the origins that `take` has not tried. */
  #untried: Map<unknown, Origin[]> | undefined;
  #parts: Map<string | undefined, Place> | undefined;
  #hides: boolean | undefined;

  constructor(origins: readonly Origin[], isShared = false) {
    this.all = origins;
    this.left = new Set(origins);
    this.isShared = isShared;
  }

  /** Whether an origin with hidden fields was left when this was first asked. */
  get hides(): boolean {
    return (this.#hides ??= [...this.left].some(({ hides }) => hides));
  }

  /** Matches and returns the first origin that is left with this text. */
  take(text: string | undefined): Origin | undefined {
    if (this.#untried === undefined) {
      this.#untried = new Map();
      for (const origin of this.all.toReversed()) append(this.#untried, origin.text, origin);
    }
    const twins = this.#untried.get(text);
    let origin = twins?.pop();
    while (origin !== undefined && !this.left.delete(origin)) origin = twins?.pop();
    if (origin !== undefined) (this.taken ??= new Map()).set(text, origin);
    return origin;
  }

  /** The place of a field or, without a name, of the elements. */
  part(name?: string): Place {
    let place = this.#parts?.get(name);
    if (place !== undefined) return place;
    const origins: Origin[] = [];
    for (const { stored, parts } of this.left) {
      const some =
        name !== undefined ? [parts?.get(name)] : Array.isArray(stored) ? parts?.values() : [];
      for (const part of some ?? []) if (part !== undefined) origins.push(part);
    }
    place = new Place(origins, this.isShared || name === undefined);
    (this.#parts ??= new Map()).set(name, place);
    return place;
  }
}
