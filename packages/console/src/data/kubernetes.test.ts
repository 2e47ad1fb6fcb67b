/** Goal: Kubernetes' values are decoded as the API server decodes them, and damaged ones do no harm. Method: objects that it has stored. */
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { KUBERNETES_OBJECTS } from '../../test/kubernetes-objects.js';
import { inspect, linesOf, previewOf } from './value.js';

const objects = KUBERNETES_OBJECTS.map((each) => ({
  ...each,
  value: each.value.toString('latin1'),
}));

/** Leaves out the fields that are shown by number, and empty texts. */
function decoded(value: string): Record<string, unknown> {
  const json = linesOf(inspect(value), 'JSON').join('\n');
  return JSON.parse(json, (name, field: unknown) =>
    name.startsWith('field ') ? undefined : field,
  ) as Record<string, unknown>;
}

it.each(objects)('names the fields of $key as the API server does', ({ value, object }) => {
  const shown = decoded(value);
  const { apiVersion, kind, metadata } = object;
  expect(shown).toMatchObject({ apiVersion, kind, metadata });
  expect(previewOf(value.slice(0, 256))).toBe(kind);
  if (kind === 'Secret') {
    expect(shown['data']).toEqual({ token: '(16 bytes)' });
    return;
  }
  // The console cuts times to milliseconds.
  expect(JSON.parse(JSON.stringify(object).replace(/(\.\d{3})\d{3}Z/g, '$1Z'))).toMatchObject(
    shown,
  );
});

it('shows a damaged object in some form', () => {
  fc.assert(
    fc.property(fc.constantFrom(...objects), fc.nat(), fc.nat(255), ({ value }, position, byte) => {
      const at = position % value.length;
      const damaged = inspect(value.slice(0, at) + String.fromCharCode(byte) + value.slice(at + 1));
      for (const format of damaged.formats) expect(linesOf(damaged, format)).not.toEqual([]);
    }),
    { numRuns: 300 },
  );
});
