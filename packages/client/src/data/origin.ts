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
}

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
  const inner = (each: unknown, name: string): string | undefined => parts?.get(name)?.text ?? textOf(each);
  if (Symbol.iterator in value) return `[${Array.from(value as unknown[], (each, at) => inner(each, String(at))).join()}]`;
  if (!isContainer(value)) return '\0';
  let fields = '';
  for (const name of Object.keys(value).sort())
    if (value[name] !== undefined) fields += `${name.length}:${name}${inner(value[name], name)},`;
  return `{${fields}}`;
}

/** A frozen object, as zod's `readonly()` makes it, cannot take a mark. */
export function thawed<Value>(value: Value): Value {
  if (typeof value !== 'object' || Object.isExtensible(value)) return value;
  return (Array.isArray(value) ? [...(value as unknown[])] : isPlainObject(value) ? { ...value } : value) as Value;
}

export function append<Item>(groups: Map<unknown, Item[]>, key: unknown, item: Item): void {
  if (groups.get(key)?.push(item) === undefined) groups.set(key, [item]);
}

const lengthOf = (value: object): number => (Array.isArray(value) ? value.length : -1);

/**
 * An object that is not exact gets a mark: a symbol of its own, as a property with the value undefined. A spread and
 * immer copy it, while JSON, `Object.keys` and `structuredClone` ignore it.
 */
export class Origins {
  /** By object and by mark. */
  readonly known: Map<unknown, Origin> = new Map();
  /** For copies that have no mark. It leaves out empty objects, which say nothing about their origin. */
  readonly byText: Map<unknown, Origin[]> = new Map();
  readonly #marked = new Set<unknown>();

  trace(stored: unknown, value: unknown): Origin {
    const json = jsonOf(value);
    const isAlike = isContainer(stored) && isContainer(json) && lengthOf(stored) === lengthOf(json);
    const parts = isAlike ? new Map<string, Origin>() : undefined;
    const hidden = isAlike ? Object.keys(stored).filter((name) => fieldOf(json, name) === undefined) : [];
    for (const [name, given] of isAlike ? Object.entries(json) : []) {
      const part = thawed(given);
      if (part !== given) Reflect.set(json as object, name, part);
      parts?.set(name, this.trace(fieldOf(stored, name), part));
    }
    const text = textOf(value, parts);
    const isExact = parts
      ? hidden.length === 0 && [...parts.values()].every((part) => part.isExact)
      : stored === undefined || stored === value || (isLiteral(stored) ? stored.rawJSON : textOf(stored)) === text;
    const origin = { stored, text: text?.includes('\0') ? null : text, parts, hidden, isExact };
    if (stored !== undefined && typeof value === 'object') this.known.set(value, origin);
    if (parts !== undefined && parts.size > 0) append(this.byText, text, origin);
    if (parts === undefined || isExact) return origin;
    // Exact elements get a mark too, or a spread of one would look like the successor of another that was filtered out.
    for (const each of Array.isArray(value) ? (value as unknown[]) : [value]) this.mark(each);
    return origin;
  }

  mark(value: unknown): void {
    const origin = this.known.get(value);
    if (!origin?.parts || !isContainer(value) || Array.isArray(value) || this.#marked.has(value)) return;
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
      for (const mark of Object.getOwnPropertySymbols(value)) if (this.known.has(mark)) Reflect.deleteProperty(value, mark);
      if (isPlainObject(value) || Array.isArray(value)) for (const part of Object.values(value)) if (typeof part === 'object') values.add(part);
    }
  }

  /** An object has several origins if several were spread into it. A `Date` or a `Set` has one only while it is unchanged. */
  of(value: unknown): Origin[] {
    if (typeof value !== 'object' || value === null) return [];
    const all: Origin[] = [];
    for (const name of [value, ...Object.getOwnPropertySymbols(value)]) {
      const origin = this.known.get(name);
      if (origin && origin !== all.at(-1) && (origin.parts ?? origin.text === textOf(value))) all.push(origin);
    }
    return all;
  }
}

/** What was stored at one place of a value. That is several origins in an array, and below an element that was rebuilt. */
export class Place {
  /** The origins that no part of the new value has matched. */
  readonly left: Set<Origin>;
  /** By text, the origins that `take` has not tried, and the last one that it has returned. */
  #untried: Map<unknown, Origin[]> | undefined;
  taken: Map<unknown, Origin> | undefined;
  readonly #all: readonly Origin[];
  #parts: Map<string | undefined, Place> | undefined;

  constructor(origins: readonly Origin[]) {
    this.left = new Set(origins);
    this.#all = origins;
  }

  /** Returns the first origin that is left with this text, null if all with this text are matched, or undefined if none had it. */
  take(text: string | undefined): Origin | null | undefined {
    if (this.#untried === undefined) {
      this.#untried = new Map();
      for (const origin of this.#all.toReversed()) append(this.#untried, origin.text, origin);
    }
    const twins = this.#untried.get(text);
    let origin = twins?.pop();
    while (origin !== undefined && !this.left.delete(origin)) origin = twins?.pop();
    if (origin !== undefined) (this.taken ??= new Map()).set(text, origin);
    return origin ?? (twins && null);
  }

  /** The place of a field or, without a name, of the elements. */
  part(name?: string): Place {
    let place = this.#parts?.get(name);
    if (place !== undefined) return place;
    const origins: Origin[] = [];
    for (const { stored, parts } of this.left) {
      const some = name !== undefined ? [parts?.get(name)] : Array.isArray(stored) ? parts?.values() : [];
      for (const part of some ?? []) if (part !== undefined) origins.push(part);
    }
    place = new Place(origins);
    (this.#parts ??= new Map()).set(name, place);
    return place;
  }
}
