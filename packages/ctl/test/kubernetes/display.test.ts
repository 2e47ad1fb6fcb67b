/** Goal: no form of a Secret shows its contents, and a change of them is visible. Method: search the output for the passwords. */
import { expect, it } from 'vitest';
import { decode, forDisplay, isSecret, jsonText, setField } from '../../src/kubernetes/index.js';
import type { KubernetesObject } from '../../src/kubernetes/index.js';
import { envelope, field, stored } from './values.js';

const APPLIED = 'kubectl.kubernetes.io/last-applied-configuration';

const objectOf = (value: string): KubernetesObject => decode(value)?.object as KubernetesObject;

const JSON_SECRET = '{"apiVersion":"v1","data":{"token":"YQ=="},"kind":"Secret"}';

function withPassword(secret: string, password: string): string {
  const applied = JSON.stringify({ stringData: { password } });
  const annotated = setField(secret, ['metadata', 'annotations', APPLIED], applied);
  return setField(annotated, ['data', 'password'], btoa(password));
}

it.each([stored('Secret'), JSON_SECRET])(
  'hides a password, and marks it as changed (%#)',
  (base) => {
    const previous = objectOf(withPassword(base, 'hunter-1'));
    const object = objectOf(withPassword(base, 'hunter-2'));
    const shown = forDisplay(object, { previous });
    expect(jsonText(shown)).not.toMatch(/hunter|aHVudGVy/);
    expect(shown).toMatchObject({
      data: {
        password: '(hidden, 8 bytes, changed)',
        token: expect.stringMatching(/^\(hidden, \d+ bytes?\)$/) as string,
      },
      metadata: { annotations: { [APPLIED]: '(hidden, 38 bytes, changed)' } },
    });
    expect(forDisplay(object, { showsSecrets: true })['data']).toEqual(object['data']);
  },
);

it('hides stringData, and fields that the schema lacks', () => {
  const body = field(4, field(1, 'a') + field(2, 'hunter')) + field(99, 'hunter');
  expect(forDisplay(objectOf(envelope('v1', 'Secret', body)))).toEqual({
    apiVersion: 'v1',
    kind: 'Secret',
    stringData: { a: '(hidden, 6 bytes)' },
    'field 99': '(hidden, 6 bytes)',
  });
});

it('leaves out only the managed fields of other kinds', () => {
  const object = objectOf(stored('ConfigMap'));
  expect(jsonText(object)).toContain('managedFields');
  const metadata = { ...(object['metadata'] as object), managedFields: undefined };
  expect(forDisplay(object)).toEqual({ ...object, metadata });
});

it('recognizes a Secret that is cut off, but not an object that refers to one', () => {
  for (const value of [stored('Secret'), JSON_SECRET]) {
    for (const length of [34, Infinity]) expect(isSecret(value.slice(0, length))).toBe(true);
  }
  expect(isSecret('{"stringData":{"a":"hun', '/registry/secrets/shop/a')).toBe(true);
  expect(isSecret('{"apiVersion":"a/v1","kind":"B","ref":{"kind":"Secret"}}')).toBe(false);
  expect(isSecret(stored('ConfigMap'))).toBe(false);
});

it.each([
  ['apiVersion: v1\nkind: Secret\nstringData: {a: b}\n', '/manifests/a', true],
  ['kind: Issuer\nref:\n  kind: Secret\n', '/manifests/a', false],
  ['kind: SecretStore\n', '/manifests/a', false],
  ['hunter2', '/registry/secrets/shop/a', true],
  ['{"password":"hunter2"}', '/other/secrets/shop/a', true],
  ['{"apiVersion":"a/v1","kind":"B"}', '/registry/a/secrets/shop/a', false],
  ['k8s:enc:aescbc:v1:key:data', '/registry/secrets/shop/a', false],
  ['hunter2', '/app/password', false],
])('decides whether %j at %s is hidden', (value, key, isHidden) => {
  expect(isSecret(value, key)).toBe(isHidden);
});
