/**
 * Lets results be written as JSON. `JSON.stringify` refuses a `bigint`, so 64-bit identifiers become decimal strings,
 * as in the server's JSON.
 */

import { isBytes } from '@kv/wire';
import { holds } from './json-numbers.js';

/** Returns a decoded value in a form that `JSON.stringify` accepts. */
export function withoutBigints(value: unknown): unknown {
  if (ArrayBuffer.isView(value) || !holds(value, (each) => typeof each === 'bigint')) return value;
  const replace = (_name: string, each: unknown): unknown =>
    typeof each === 'bigint' ? String(each) : each;
  return JSON.parse(JSON.stringify(value, replace));
}

/**
 * Adds a `toJSON` method that is not enumerable, so it does not show when the object is copied, compared or printed.
 */
export function withJson<T extends object>(value: T): T {
  return Object.defineProperty(value, 'toJSON', { value: plain, enumerable: false });
}

function plain(this: object): Readonly<Record<string, unknown>> {
  return Object.fromEntries(Object.entries(this).map(([name, value]) => [name, plainValue(value)]));
}

function plainValue(value: unknown): unknown {
  if (typeof value === 'bigint') return String(value);
  if (isBytes(value)) return new TextDecoder().decode(value);
  return Array.isArray(value) ? value.map(plainValue) : value;
}
