/** Helpers for reading JSON that comes from a file or from another member, and may be anything. */
import type { ClusterId, MemberId } from './ids.js';

/** Returns the fields of a parsed JSON object, and none for any other value. */
export function fieldsOf(value: unknown): Readonly<Record<string, unknown>> {
  return typeof value === 'object' && value !== null ? { ...value } : {};
}

/** Returns undefined if the text is not JSON. */
export function parseJson(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}

/** Reads an id in hexadecimal, the form in which ids pass through JSON without being rounded. */
export function idIn(value: unknown): MemberId | undefined {
  return hexIn(value) as MemberId | undefined;
}

export function clusterIdIn(value: unknown): ClusterId | undefined {
  return hexIn(value) as ClusterId | undefined;
}

function hexIn(value: unknown): bigint | undefined {
  return typeof value === 'string' && /^[0-9a-f]{1,16}$/.test(value)
    ? BigInt(`0x${value}`)
    : undefined;
}

export function textIn(value: unknown): string | undefined {
  return typeof value === 'string' ? value : undefined;
}

/** Returns the strings in an array, and none for any other value. */
export function textsIn(value: unknown): readonly string[] {
  return Array.isArray(value) ? value.filter((each) => typeof each === 'string') : [];
}

/** Like `JSON.stringify`, but writes every bigint as `idIn` reads it. */
export function jsonWithIds(value: unknown): string {
  return JSON.stringify(value, (_, each: unknown) =>
    typeof each === 'bigint' ? each.toString(16) : each,
  );
}
