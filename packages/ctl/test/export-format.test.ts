/** The format of exports, the forms of times, and that `changes/` can run in a browser. */
import { readdirSync, readFileSync } from 'node:fs';
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { readExport, writeExport } from '../src/changes/export-format.js';
import { parsePoint } from '../src/changes/point.js';
import type { Content } from '../src/changes/store.js';

async function exported(contents: ReadonlyMap<string, Content>): Promise<string> {
  async function* pairs(): AsyncGenerator<Content & { key: string }> {
    for (const [key, content] of contents) yield await Promise.resolve({ key, ...content });
  }
  let text = '';
  await writeExport('', 2n ** 62n, pairs(), (bytes) => (text += bytes));
  return text;
}

const bytes = fc
  .oneof(fc.uint8Array(), fc.string({ unit: 'binary' }), fc.constant('\ufeffa\r\n\x1b[2J'))
  .map((each) => Buffer.from(each).toString('latin1'));

test('any keys, values and leases come back from an export, which holds no control characters', () => {
  const content = fc.record({ value: bytes, lease: fc.bigInt(-(2n ** 63n), 2n ** 63n - 1n) });
  const entries = fc.array(fc.tuple(bytes.filter(Boolean), content));
  return fc.assert(
    fc.asyncProperty(entries, async (list) => {
      const text = await exported(new Map(list));
      expect(readExport(text.split('\n'))).toEqual(new Map(list));
      expect(Buffer.from(text, 'latin1').toString()).not.toMatch(/[^\P{C}\n]/u);
    }),
  );
});

test('an export that is cut off at any byte is refused', async () => {
  const text = await exported(new Map([['a', { value: '{}', lease: 1n }]]));
  for (let length = 0; length < text.length - 1; length++) {
    expect(() => readExport(text.slice(0, length).split('\n'))).toThrow();
  }
});

test.each([
  ['{"key":"b"', 'not valid JSON'],
  ['[]', 'not a JSON object'],
  ['{"key":"b"}', 'either "value" or "value_base64"'],
  ['{"key":"b","value":1}', 'either "value" or "value_base64"'],
  ['{"key":"","value":""}', 'the key is empty'],
  ['{"key":"a","value":""}', 'the same key'],
  ['{"key":"b","value":"","ttl":5}', 'a member other than'],
  ['{"key":"b","value":"","lease":5}', 'hexadecimal'],
  ['{"key":"b","value_base64":"!"}', 'not base64'],
  ['{"key":"b","value":"\\ud800"}', 'surrogate'],
  ['{"key":"b","value":"\xe9"}', 'not UTF-8'],
])('the bad line %s is named', (line, problem) => {
  const lines = ['{"key":"a","value":""}\r', '\r', line];
  expect(() => readExport(lines)).toThrow(new RegExp(`^line 3: .*${problem}`));
});

test('a point is a revision, a time with a zone, or a time ago', () => {
  expect(parsePoint('9007199254740993')).toEqual({ revision: 9_007_199_254_740_993n });
  expect(parsePoint('1h30m-ago', 6e6)).toEqual({ timeMs: 6e5 });
  expect(parsePoint('1970-01-01T01:00:01.5+01:00')).toEqual({ timeMs: 1500 });
  for (const bad of ['', '0', '-1', '2h', '2030-02-30T00:00:00Z', '2030-01-01T00:00:00']) {
    expect(parsePoint(bad), bad).toBeUndefined();
  }
});

test('the planning modules use nothing of Node', () => {
  const folder = new URL('../src/changes/', import.meta.url);
  for (const name of readdirSync(folder)) {
    const source = readFileSync(new URL(name, folder), 'utf8');
    expect(source, name).not.toMatch(/from '(?!\.\/)|\bBuffer\b|\bprocess\./);
  }
});
