/** Goal: values are decoded as the API server decodes them, and damaged ones do no harm. Method: objects that it has stored, and built ones. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { KINDS, MESSAGES } from '../../src/kubernetes/generated-schema.js';
import { decode, encodingOf, fieldAt, removeField, setField } from '../../src/kubernetes/index.js';
import { protobufKindOf } from '../../src/kubernetes/recognize.js';
import { rulesOf } from '../../src/kubernetes/schema.js';
import { CONVERSIONS } from '../../src/kubernetes/special-types.js';
import { envelope, field, OBJECTS } from './values.js';

it.each(OBJECTS)('decodes $key to what kubectl has printed', ({ value, object }) => {
  const decoded = decode(removeField(value, ['metadata', 'managedFields']));
  expect(decoded).toEqual({ encoding: 'protobuf', object });
  expect(protobufKindOf(value.slice(0, 256))).toBe(object['kind']);
});

it('has a schema in which every field can be read and every type is defined', () => {
  for (const [name, text] of Object.entries(MESSAGES)) {
    expect(rulesOf(name), name).toHaveLength(text.split(' ').filter(Boolean).length);
    for (const { type } of rulesOf(name))
      expect(type in MESSAGES || type in CONVERSIONS).toBe(true);
  }
  for (const type of Object.values(KINDS)) expect(rulesOf(type)[0]?.name, type).toBe('metadata');
});

it('keeps all digits of 64-bit integers, in protobuf and in JSON', () => {
  const path = ['metadata', 'generation'];
  for (const value of [envelope('v1', 'Pod', ''), '{"apiVersion":"a/v1","kind":"B"}']) {
    for (const number of [2n ** 63n - 1n, -(2n ** 63n), -1, 2 ** 53 - 1]) {
      expect(fieldAt(decode(setField(value, path, number))?.object, path)).toBe(number);
    }
  }
});

it('shows the metadata of an unknown kind, and its other fields by number', () => {
  const body = field(1, field(1, 'one')) + field(2, `${field(3, 'text')}\x20\x07`) + field(3, '');
  expect(decode(envelope('future.k8s.io/v1', 'Thing', body))?.object).toEqual({
    apiVersion: 'future.k8s.io/v1',
    kind: 'Thing',
    metadata: { name: 'one' },
    'field 2': { 'field 3': 'text', 'field 4': 7 },
  });
});

it('recognizes encrypted values and CBOR, and nothing that is not of Kubernetes', () => {
  expect(decode('k8s:enc:aescbc:v1:key1:\x01')).toEqual({
    encoding: 'encrypted',
    provider: 'aescbc',
  });
  expect(decode('\xd9\xd9\xf7\xa0')).toEqual({ encoding: 'cbor' });
  for (const value of ['', 'k8s', '{"kind":"A"}']) expect(encodingOf(value)).toBeUndefined();
  for (const value of ['k8s\0', '{"apiVersion":1,"kind":2}', '{"apiVersion":"v1","kind":"A"']) {
    expect(decode(value)).toBeUndefined();
  }
});

it('treats a name such as __proto__ like any other', () => {
  const value = envelope('v1', 'ConfigMap', field(2, field(1, '__proto__') + field(2, 'x')));
  expect(fieldAt(decode(value)?.object, ['data', '__proto__'])).toBe('x');
  expect(fieldAt(decode(value)?.object, ['data', 'toString'])).toBeUndefined();
});

it('never throws for a value that is damaged, cut off or nested without end', async () => {
  await fc.assert(
    fc.property(fc.constantFrom(...OBJECTS), fc.nat(), fc.nat(255), ({ value }, position, byte) => {
      const at = position % value.length;
      const damaged = value.slice(0, at) + String.fromCharCode(byte) + value.slice(at + 1);
      expect(() => [damaged, value.slice(0, at)].map(decode)).not.toThrow();
    }),
    { numRuns: 300 },
  );
  const deep = '['.repeat(1000) + ']'.repeat(1000);
  expect(decode(`{"apiVersion":"v1","kind":"A","spec":${deep}}`)).toBeUndefined();
});
