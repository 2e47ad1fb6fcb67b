import { expect, it } from 'vitest';
import { parseRecord } from './description.js';

it.each([
  ['  // the new member', 'line 3. Remove the comment'],
  ['  "a": 1, # why', 'line 3. Remove the comment'],
  ['  "a": /* why */ 1,', 'line 3. Remove the comment'],
  ['  "a": "https://host/#" "b": 1,', 'line 3. Look for a missing or surplus comma'],
])('names the mistake in the line %j', (line, advice) => {
  const text = `{\n  "format": 1,\n${line}\n  "z": 1\n}\n`;
  expect(() => parseRecord(text, 'cluster.json')).toThrow(advice);
});
