/** Goal: an edit changes one field and keeps every other byte. Method: round trips on recorded objects, and a model for JSON. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { decode, fieldAt, isObject, removeField, setField } from '../../src/kubernetes/index.js';
import type { Json, Path } from '../../src/kubernetes/index.js';
import { envelope, field, OBJECTS, stored } from './values.js';

const read = (value: string, path: Path): Json | undefined => fieldAt(decode(value)?.object, path);

function* pathsIn(json: Json | undefined, path: Path = []): Generator<[Path, Json]> {
  if (typeof json !== 'object' || json === null) return;
  for (const [name, inner] of Object.entries(json) as [string, Json][]) {
    const longer = [...path, isObject(json) ? name : Number(name)];
    yield [longer, inner];
    yield* pathsIn(inner, longer);
  }
}

it.each(OBJECTS)('encodes each field of $key as the API server has', ({ value, object }) => {
  const whole = decode(value)?.object;
  for (const [path, json] of pathsIn(object as Json)) {
    if (['apiVersion', 'kind', 'metadata'].includes(path.join()) || json === null) continue;
    const edited = setField(value, path, json);
    // The API server also writes the zero values that JSON omits, so only a scalar has the same bytes again.
    if (typeof json === 'object') expect(decode(edited)?.object, path.join()).toEqual(whole);
    else expect(edited, path.join()).toBe(value);
  }
});

it.each([
  ['Namespace', ['metadata', 'deletionTimestamp'], '2030-01-31T12:00:00Z'],
  ['Namespace', ['metadata', 'deletionGracePeriodSeconds'], 0],
  ['Namespace', ['metadata', 'finalizers'], ['a/b', 'grün']],
  ['Namespace', ['metadata', 'labels', 'a'], 'b'],
  ['Namespace', ['spec', 'finalizers', 1], 'second'],
  ['Pod', ['spec', 'containers', 0, 'startupProbe'], { tcpSocket: { port: 'http' } }],
  ['Service', ['spec', 'externalIPs'], ['192.0.2.1']],
  ['Secret', ['data', 'more'], 'AP8='],
] as const)('sets and removes a field of a %s: %j', (kind, path, json) => {
  const value = setField(stored(kind), path, json);
  expect(read(value, path)).toEqual(json);
  expect(removeField(value, path)).toBe(stored(kind));
});

it('keeps unknown fields at every level, and creates missing parents', () => {
  const volume = (spec: string): string =>
    envelope('v1', 'PersistentVolume', field(2, spec + field(900, 'inner')) + field(901, 'outer')) +
    field(902, 'envelope');
  const bound = setField(volume(''), ['spec', 'claimRef', 'uid'], 'abc');
  expect(bound).toBe(volume(field(4, field(4, 'abc'))));
  expect(removeField(bound, ['spec', 'claimRef'])).toBe(volume(''));
  expect(removeField(volume(''), ['status', 'phase'])).toBe(volume(''));
});

it.each([
  ['not_editable', 'k8s:enc:aescbc:v1:key:x', ['metadata', 'name'], 'a'],
  ['no_such_field', stored('Pod'), ['spec', 'replicas'], 1],
  ['no_such_field', stored('Pod'), ['spec', 'containers', 5, 'name'], 'a'],
  ['no_such_field', '{"apiVersion":"v1","kind":"A"}', ['kind', 'inner'], 'a'],
  ['wrong_type', stored('Pod'), ['metadata', 'deletionTimestamp'], 'yesterday'],
  ['wrong_type', stored('Pod'), ['metadata', 'finalizers'], 'a'],
  ['wrong_type', stored('Pod'), ['metadata', 'generation'], 1.5],
] as const)('refuses an edit with %s (%#)', (code, value, path, json) => {
  expect(() => setField(value, path, json)).toThrow(expect.objectContaining({ code }));
});

it('keeps the layout, the escapes and the digits of JSON', () => {
  const around = (metadata: string): string =>
    `{ "apiVersion": "a/v1", "kind":"B", "metadata": ${metadata}, "n": [1.50, 1e400, "\\u003c\xc3\xa0"] }\n`;
  const value = around('{"finalizers":["a", "b"], "name":"x"}');
  expect(removeField(value, ['metadata', 'finalizers'])).toBe(around('{"name":"x"}'));
  expect(removeField(value, ['metadata', 'finalizers', 1])).toBe(value.replace(', "b"', ''));
  expect(setField(around('null'), ['metadata', 'labels', 'é'], '1')).toBe(
    around('{"labels":{"\xc3\xa9":"1"}}'),
  );
});

it('edits any field of JSON as an assignment or a deletion would', async () => {
  const anyJson = fc.json({ maxDepth: 3 }).map((text) => JSON.parse(text) as Json);
  await fc.assert(
    fc.property(anyJson, anyJson, fc.nat(), fc.nat(2), (spec, json, choice, indent) => {
      const text = JSON.stringify({ apiVersion: 'a/v1', kind: 'B', spec }, undefined, indent);
      const paths = [...pathsIn({ spec })].map(([path]) => path);
      const path = paths[choice % paths.length] ?? [];
      const step = path.at(-1) ?? '';
      const parsed = (value: string): unknown =>
        JSON.parse(Buffer.from(value, 'latin1').toString());
      const value = Buffer.from(text).toString('latin1');
      const model = JSON.parse(text) as Json;
      const parent = fieldAt(model, path.slice(0, -1)) as object;
      Reflect.defineProperty(parent, step, { value: json });
      expect(parsed(setField(value, path, json))).toEqual(model);
      if (Array.isArray(parent)) parent.splice(Number(step), 1);
      else Reflect.deleteProperty(parent, step);
      expect(parsed(removeField(value, path))).toEqual(model);
    }),
  );
});
