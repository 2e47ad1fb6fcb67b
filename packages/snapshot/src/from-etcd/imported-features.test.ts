// A store made from a database in etcd's format keeps the operator's decisions about features, and nothing that refers to the old log.
import { decodeFeatureSet, encodeFeatureSet } from '@kv/mvcc/internal';
import { expect, it } from 'vitest';
import { importedFeatures } from './imported-features.js';

const disabling = encodeFeatureSet({ enabled: [], disabled: ['a'], purgeIndex: 900 });
const enabled = encodeFeatureSet({ enabled: ['a'], disabled: [], purgeIndex: 900 });

it.each([true, false])(
  'keeps a feature disabled and forgets the log index (new cluster: %s)',
  (isNew) => {
    const set = decodeFeatureSet(importedFeatures(disabling, isNew, 'db'), 'db');
    expect(set).toEqual({ enabled: [], disabled: ['a'], purgeIndex: 0 });
  },
);

it('drops a set with nothing disabled only for a new cluster', () => {
  expect(importedFeatures(enabled, true, 'db')).toBeUndefined();
  const set = decodeFeatureSet(importedFeatures(enabled, false, 'db'), 'db');
  expect(set).toEqual({ enabled: [], disabled: [], purgeIndex: 0 });
});

it.each([
  '',
  'null',
  '{"enabled":[],"disabled":[1],"purgeIndex":0}',
  '{"enabled":[],"disabled":[]}',
])('refuses the malformed row %j', (row) => {
  expect(() => importedFeatures(Buffer.from(row), true, 'db')).toThrow('missing or malformed');
});

it('keeps a feature enabled if its tables come along, but never revision times', () => {
  const row = encodeFeatureSet({ enabled: ['a', 'revision-times'], disabled: [], purgeIndex: 9 });
  const set = decodeFeatureSet(importedFeatures(row, true, 'db', true), 'db');
  expect(set).toEqual({ enabled: ['a'], disabled: [], purgeIndex: 0 });
  const times = encodeFeatureSet({ enabled: ['revision-times'], disabled: [], purgeIndex: 0 });
  expect(importedFeatures(times, true, 'db', true)).toBeUndefined();
});
