/** A golden file must tell every byte apart: different answers never look the same in it. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { entryOf, formatGolden, parseGolden, type Entry } from './golden.js';

const invocation = { args: ['get', 'foo'] };
const entry = (stdout: string, stderr = '', exit = 0): Entry =>
  entryOf({ invocation, stdout, stderr, exit });

/** One character per byte, and often what lines are made of. */
const output = fc.string({
  unit: fc.oneof(
    fc.constantFrom('\n', ' ', '"', '\\', '|', '$', '\xe2\x82\xac'),
    fc.integer({ min: 0, max: 255 }).map((byte) => String.fromCharCode(byte)),
  ),
  maxLength: 8,
});

test('answers that differ in one byte are written differently', async () => {
  expect(entry('OK\n')).not.toEqual(entry('OK'));
  expect(entry('OK\n')).not.toEqual(entry('OK \n'));
  expect(entry('OK\n')).not.toEqual(entry('', 'OK\n'));
  expect(entry('', '', 1)).not.toEqual(entry(''));
  await fc.assert(
    fc.property(output, output, (one, other) => {
      expect(entry(one).text === entry(other).text).toBe(one === other);
      expect(entry(one, other).text === entry(other, one).text).toBe(one === other);
    }),
  );
});

test('a file gives back what was written into it', async () => {
  await fc.assert(
    fc.property(fc.array(output), (outputs) => {
      const entries = outputs.map((text) => entry(text, text));
      expect(parseGolden(formatGolden(entries))).toEqual(entries.map(({ text }) => text));
    }),
  );
});
