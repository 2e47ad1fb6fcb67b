import { gzipSync } from 'node:zlib';
import { expect, test } from 'vitest';
import { mixedForms } from './mixed-values.js';
import { Random } from './random.js';

const forms = mixedForms(new Random(1));
const objects = Array.from({ length: 500 }, () => {
  const form = forms.pods();
  const [value, next] = [Buffer.alloc(form.bytes), Buffer.alloc(form.bytes)];
  form.fill(value);
  form.fill(next);
  return { value, next };
});

test.each([
  { kind: 'custom resources', start: '{"apiVersion":', share: 0.6, kept: 0.3 },
  { kind: 'encrypted objects', start: 'k8s:enc:', share: 0.35, kept: 1 },
  { kind: 'Helm releases', start: 'k8s\0', share: 0.05, kept: 0.75 },
])(
  '$kind are $share of the mix, and gzip leaves $kept of their bytes',
  ({ start, share, kept }) => {
    const values = objects.map(({ value }) => value).filter((value) => value.indexOf(start) === 0);
    expect(values.length / objects.length).toBeCloseTo(share, 1);
    const gzipped = Buffer.concat(values.map((value) => gzipSync(value)));
    expect(gzipped.length / Buffer.concat(values).length).toBeCloseTo(kept, 1);
  },
);

test('each write of an object has another value', () => {
  expect(objects.filter(({ value, next }) => value.equals(next))).toEqual([]);
});
