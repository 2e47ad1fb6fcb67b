/** `JSON.stringify` that throws where it would silently lose data: it writes a `Map` as `{}`, and `NaN` as `null`. */
import { describe } from '../calls/arguments.js';
import { literalOf } from './json-numbers.js';

/** Properties that are `undefined` or functions are left out, and `toJSON` is used, as by `JSON.stringify`. Throws `TypeError`. */
export function strictJson(value: unknown, allowsBigints = false): string {
  const encoded = JSON.stringify(value, allowsBigints ? writeBigint : refuseLoss) as string | undefined;
  if (encoded === undefined) throw new TypeError(`JSON cannot represent ${typeof value}`);
  return encoded;
}

function writeBigint(this: Readonly<Record<string, unknown>>, name: string, value: unknown): unknown {
  return typeof value === 'bigint' ? literalOf(String(value)) : refuseLoss.call(this, name, value);
}

function refuseLoss(this: Readonly<Record<string, unknown>>, name: string, value: unknown): unknown {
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
  if (typeof value === 'object') return hasHiddenContents(value) ? describe(value) : undefined;
  if (typeof value === 'bigint') return 'a bigint';
  return Array.isArray(holder) ? `${typeof value} as an element of an array` : undefined;
}

const PLAIN_TAGS: ReadonlySet<string> = new Set(['Object', 'Array', 'Number', 'String', 'Boolean']);

/** Built-in classes such as `Map`, `Set` and `RegExp` keep their contents outside of enumerable properties. */
function hasHiddenContents(value: object): boolean {
  const tag = Object.prototype.toString.call(value).slice('[object '.length, -1);
  if (PLAIN_TAGS.has(tag)) return false;
  if (tag === 'Error' || tag === 'Promise' || ArrayBuffer.isView(value)) return true;
  return Symbol.iterator in value || Object.keys(value).length === 0;
}
