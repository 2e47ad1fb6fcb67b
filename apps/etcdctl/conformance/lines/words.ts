/** Short ways to write invocations. */
import type { Invocation } from '../runner.js';

export const FORMATS = ['simple', 'json', 'fields', 'protobuf', 'table', 'xml'] as const;
/** Formats that print what can be compared; the others are mistakes here. */
export const PRINTING = ['simple', 'json', 'fields', 'protobuf'] as const;

/** A duration as Go prints it. */
export const TOOK: RegExp = /[0-9.]+(?:ns|\xc2\xb5s|ms|s)/g;

/** Words between blanks; `''` is an empty one. */
export function call(words: string, more: Partial<Invocation> = {}): Invocation {
  const list = words === '' ? [] : words.split(' ').map((word) => (word === "''" ? '' : word));
  return { args: list, ...more };
}

export function args(list: readonly string[], more: Partial<Invocation> = {}): Invocation {
  return { args: list, ...more };
}
