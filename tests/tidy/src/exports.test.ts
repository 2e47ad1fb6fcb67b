/** Goal: a library offers what its pages show, and no export outlives its last user. Method: compare every export with the pages and the imports. */
import { expect, it } from 'vitest';
import { findUnshown, findUnused, internalEntryPoints, keyOf } from './exports.js';
import { read } from './modules.js';

it('a supported entry point exports what its pages show, and the types that those signatures need', () => {
  const remedy = "show it in the package's README, or export it from the package's src/internal.ts";
  expect(findUnshown().map(keyOf), remedy).toEqual([]);
});

it('every other entry point of a supported package says that it is internal', () => {
  expect(internalEntryPoints.size).toBeGreaterThan(0);
  const unmarked = [...internalEntryPoints.values()].filter(
    (path) => !/^\/\*\*[\s*]*Internal entry point\. /.test(read(path)),
  );
  expect(unmarked, 'begin the first comment with "Internal entry point. "').toEqual([]);
});

it('something uses every export', () => {
  expect(findUnused().map(keyOf), 'delete the export').toEqual([]);
});
