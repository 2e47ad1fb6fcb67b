/** `JSON.stringify` that throws where it would silently lose data: it writes a `Map` as `{}`, and `NaN` as `null`. */
import { describe } from '../calls/arguments.js';
import { isLiteral, literalOf } from './json-numbers.js';

export type Fields = Record<string, unknown>;

/** Properties that are `undefined` or functions are left out, and `toJSON` is used, as by `JSON.stringify`. Throws `TypeError`. */
export function strictJson(value: unknown, allowsBigints = false): string {
  if (isPlainJson(value, 0)) return JSON.stringify(value);
  const encoded = JSON.stringify(value, allowsBigints ? writeBigint : refuseLoss) as
    | string
    | undefined;
  if (encoded === undefined) throw new TypeError(`JSON cannot represent ${typeof value}`);
  return encoded;
}

/** A replacer makes `JSON.stringify` several times slower, and most values need none. The bound on the depth ends a cycle. */
function isPlainJson(value: unknown, depth: number): boolean {
  if (typeof value === 'number') return Number.isFinite(value);
  if (typeof value === 'string' || typeof value === 'boolean' || value === null) return true;
  if (value instanceof Date) return !Number.isNaN(value.getTime());
  if (typeof value !== 'object' || depth > 64 || 'toJSON' in value) return false;
  if (Array.isArray(value)) return value.findIndex((each) => !isPlainJson(each, depth + 1)) < 0;
  if (!isPlainObject(value) || Symbol.toStringTag in value) return false;
  for (const name in value)
    if (value[name] !== undefined && !isPlainJson(value[name], depth + 1)) return false;
  return true;
}

function writeBigint(
  this: Readonly<Record<string, unknown>>,
  name: string,
  value: unknown,
): unknown {
  return typeof value === 'bigint' ? literalOf(String(value)) : refuseLoss.call(this, name, value);
}

function refuseLoss(
  this: Readonly<Record<string, unknown>>,
  name: string,
  value: unknown,
): unknown {
  const loss = lossOf(value, this, name);
  if (loss === undefined) return value;
  const where = name === '' ? '' : ` in "${name}"`;
  throw new TypeError(`JSON cannot represent ${loss}${where}: convert it first`);
}

/** `value` is what `toJSON` has made of `holder[name]`. */
function lossOf(
  value: unknown,
  holder: Readonly<Record<string, unknown>>,
  name: string,
): string | undefined {
  if (typeof value === 'string' || typeof value === 'boolean') return undefined;
  if (typeof value === 'number') return Number.isFinite(value) ? undefined : String(value);
  if (value === null) return holder[name] instanceof Date ? 'an invalid Date' : undefined;
  if (typeof value === 'object') {
    // The `toJSON` of a Buffer makes `{ type, data }`, which no read turns into bytes again.
    const given = ArrayBuffer.isView(holder[name]) ? holder[name] : value;
    return hasHiddenContents(given) ? describe(given) : undefined;
  }
  if (typeof value === 'bigint') return 'a bigint';
  return Array.isArray(holder) ? `${typeof value} as an element of an array` : undefined;
}

/** The prototype is not compared with `Object.prototype`, because a test runner may have a realm of its own. */
export function isPlainObject(value: unknown): value is Fields {
  if (typeof value !== 'object' || value === null) return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** What `JSON.stringify` writes in place of the value. */
export function jsonOf(value: unknown): unknown {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return value;
  const { toJSON } = value as Fields;
  return typeof toJSON === 'function' ? toJSON.call(value) : value;
}

/** Whether JSON writes the value as its fields or its elements. */
export function isContainer(value: unknown): value is Fields {
  if (typeof value !== 'object' || value === null) return false;
  return (
    isOrdinary(value) ||
    (tagOf(value) === 'Object' && !isLiteral(value) && !hasHiddenContents(value))
  );
}

/** Returns undefined if the call throws. */
export function attempt<Result>(call: () => Result): Result | undefined {
  try {
    return call();
  } catch {
    return undefined;
  }
}

/** A quick test for the usual objects, for which `tagOf` would be the largest cost. */
const isOrdinary = (value: object): boolean =>
  Array.isArray(value) ||
  (Object.getPrototypeOf(value) === Object.prototype && !(Symbol.toStringTag in value));

const tagOf = (value: object): string =>
  Object.prototype.toString.call(value).slice('[object '.length, -1);

const PLAIN_TAGS: ReadonlySet<string> = new Set(['Array', 'Number', 'String', 'Boolean']);

/** Classes with private fields, and built-in ones such as `Map`, `Set` and `RegExp`, keep their contents outside of enumerable properties. */
function hasHiddenContents(value: object): boolean {
  if (isOrdinary(value)) return false;
  const tag = tagOf(value);
  if (tag === 'Object') return !isPlainObject(value) && Object.keys(value).length === 0;
  if (PLAIN_TAGS.has(tag)) return false;
  if (tag === 'Error' || tag === 'Promise' || ArrayBuffer.isView(value)) return true;
  return Symbol.iterator in value || Object.keys(value).length === 0;
}
