/** Values that real clusters hold and that the store's dictionary was not trained on: custom resources, Helm releases and encrypted objects. */
import type { Random } from './random.js';
import type { ValueForm, ValueForms } from './values.js';

const RESOURCE_KINDS = 200;
const SYLLABLES =
  'ba con de fi gro hu in jo ka lem mi nor op pre qui ra sto ter un ver wa xi'.split(' ');
/** Each of these marks in a custom resource becomes a new hexadecimal digit at every write. */
const DIGIT = '#';
const UID = '########-####-####-####-############';
const HEX = Buffer.from('0123456789abcdef');
const BASE64 = Buffer.from('ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/');

const between = (random: Random, min: number, max: number): number =>
  min + random.below(max - min + 1);

/** Replaces every leaf by `{}`, as the API server does in `managedFields`. */
function fieldsOf(value: unknown): object {
  if (typeof value !== 'object' || value === null) return {};
  return Object.fromEntries(Object.entries(value).map(([key, of]) => [`f:${key}`, fieldsOf(of)]));
}

/** Makes up a kind of custom resource, with its own field names and at least `bytesMin` bytes of JSON. */
function customResource(bytesMin: number, random: Random): ValueForm {
  const words = Array.from({ length: 60 }, () =>
    Array.from({ length: between(random, 2, 4) }, () => random.pick(SYLLABLES)).join(''),
  );
  const word = (): string => random.pick(words);
  const leaves = [
    word,
    () => random.below(10_000),
    () => random.below(2) === 0,
    () => `https://${word()}.${word()}.example/${word()}`,
    () => Array.from({ length: 6 }, word).join(' '),
    () => DIGIT.repeat(16),
  ];
  const spec: Record<string, object> = {};
  const head = { apiVersion: `${word()}.example/v1`, kind: word() };
  const names = { name: `${word()}-#####`, namespace: word(), uid: UID };
  let text = '';
  while (text.length < bytesMin) {
    spec[`${word()}-${word()}`] = Object.fromEntries(
      Array.from({ length: between(random, 1, 5) }, () => [word(), random.pick(leaves)()]),
    );
    const managedFields = [{ fieldsType: 'FieldsV1', fieldsV1: fieldsOf({ spec }) }];
    text = JSON.stringify({ ...head, metadata: { managedFields, ...names }, spec });
  }
  const template = Buffer.from(text);
  const digits = [...text.matchAll(new RegExp(DIGIT, 'g'))].map(({ index }) => index);
  return {
    bytes: template.length,
    fill(value) {
      template.copy(value);
      for (const at of digits) value[at] = HEX[random.word() & 15] ?? 0;
    },
  };
}

/** A value that has only random bytes after its `prefix`. */
function opaque(prefix: string, bytes: number, random: Random): ValueForm {
  return {
    bytes,
    fill(value) {
      const view = new DataView(value.buffer, value.byteOffset, value.length);
      for (let at = value.length - 4; at >= 0; at -= 4) view.setInt32(at, random.word(), true);
      value.write(prefix, 'latin1');
    },
  };
}

/**
 * Helm stores a release in a Secret, as base64 of gzipped JSON. Gzip's output does not compress again, so random bytes stand in for it, which
 * spares the load generator the time to run gzip.
 */
function helmRelease(bytes: number, random: Random): ValueForm {
  const prefix = 'k8s\0\n\f\n\x02v1\x12\x06Secret';
  const gzipped = opaque(prefix, bytes, random);
  return {
    bytes,
    fill(value) {
      gzipped.fill(value);
      for (let at = prefix.length; at < bytes; at++) value[at] = BASE64[(value[at] ?? 0) & 63] ?? 0;
    },
  };
}

/** The sizes of nodes, leases and events stay as in the other workloads, but their values are custom resources too. */
export function mixedForms(random: Random): ValueForms {
  const kinds = (min: number, max: number): (() => ValueForm) => {
    const forms = Array.from({ length: RESOURCE_KINDS }, () =>
      customResource(between(random, min, max), random),
    );
    return () => random.pick(forms);
  };
  const large = kinds(2000, 10_000);
  return {
    leases: kinds(400, 450),
    events: kinds(600, 650),
    nodes: large,
    pods() {
      const percent = random.below(100);
      if (percent < 60) return large();
      return percent < 95
        ? opaque('k8s:enc:aescbc:v1:key1:', between(random, 1000, 9000), random)
        : helmRelease(between(random, 10_000, 50_000), random);
    },
  };
}
