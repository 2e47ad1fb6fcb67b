/** Goal: a compressed value is read exactly if the API server reads it, and any other frame stays bytes that cannot be edited. */
import { expect, it } from 'vitest';
import { isKubernetesStep } from '../../src/changes/kubernetes.js';
import { decompressed } from '../../src/decompress.js';
import { decode, isSecret, setField } from '../../src/kubernetes/index.js';
import { compressed, frame, READABLE, unreadableFrames } from './frames.js';
import { stored } from './values.js';

it.each(READABLE)('reads %s', (_, value, content) => {
  expect(decompressed(value) === content).toBe(true);
});

it.each(unreadableFrames(stored('Deployment')))('leaves a frame with %s alone', (_, value) => {
  expect(decompressed(value) === value).toBe(true);
  expect(decode(value)).toEqual({ encoding: 'compressed' });
  expect(() => setField(value, ['spec', 'paused'], true)).toThrow(
    expect.objectContaining({ code: 'not_editable' }),
  );
});

it('takes an unreadable frame for a Secret if its key or its body says so', () => {
  expect(isSecret(frame(2, 'x'), '/registry/secrets/shop/a')).toBe(true);
  expect(isSecret(frame(0, stored('Secret')).slice(0, -1))).toBe(true);
  expect(isSecret(frame(2, 'x'), '/registry/pods/shop/a')).toBe(false);
});

it('gives a compressed value a revision of its own below any prefix', () => {
  const after = { value: compressed('x'), lease: 0n };
  expect(isKubernetesStep({ key: 'a', guard: 0n, before: undefined, after }, '/k/')).toBe(true);
});
