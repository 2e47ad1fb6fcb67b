/** A declaration that would fail only in a running cluster is rejected when its module loads. */
import { expect, it } from 'vitest';
import { defineFeature, type FeatureDeclaration } from './define.js';

const valid: FeatureDeclaration = {
  name: 'notes-2',
  release: '9.0.0',
  flag: '--notes',
  isWanted: () => true,
  turnOnField: 29_000,
  entries: [],
  tables: ['table/notes'],
};

it.each<[Partial<FeatureDeclaration>, string]>([
  [{ name: 'notes,tags' }, 'the name of a feature has only lower-case letters'],
  [{ tables: ['table/myNotes'] }, 'table/myNotes'],
  [{ turnOnField: 11 }, 'none of the field numbers of etcd'],
  [{ turnOnField: 2 ** 29 }, 'an integer below 2^29'],
])('rejects %j', (change, message) => {
  expect(defineFeature(valid).name).toBe(valid.name);
  expect(() => defineFeature({ ...valid, ...change })).toThrow(message);
});
