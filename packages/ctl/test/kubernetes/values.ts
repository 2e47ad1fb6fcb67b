/** Stored values for the tests: recorded ones, and builders that do not use the package's own encoder. */
import { KUBERNETES_OBJECTS } from './stored-objects.js';

export const OBJECTS = KUBERNETES_OBJECTS.map((each) => ({
  ...each,
  value: each.value.toString('latin1'),
}));

export function stored(kind: string): string {
  const found = OBJECTS.find(({ object }) => object['kind'] === kind);
  if (found === undefined) throw new Error(`no ${kind} was recorded`);
  return found.value;
}

export const varint = (number: number): string =>
  number < 128
    ? String.fromCharCode(number)
    : String.fromCharCode(128 | (number & 127)) + varint(number >> 7);

export const field = (number: number, bytes: string): string =>
  varint((number << 3) | 2) + varint(bytes.length) + bytes;

export const envelope = (apiVersion: string, kind: string, body: string): string =>
  `k8s\0${field(1, field(1, apiVersion) + field(2, kind))}${field(2, body)}${field(3, '')}${field(4, '')}`;
