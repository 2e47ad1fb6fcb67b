/** The format of exports, the forms of times, and that `changes/` can run in a browser. */
import { readdirSync, readFileSync } from 'node:fs';
import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { readExport, writeExport } from '../src/changes/export-format.js';
import { readImport } from '../src/changes/foreign-formats.js';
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
    fc.property(entries, async (list) => {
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

test.each([
  '2026-12-29T19:45Z',
  '2026-12-29t19:45:00z',
  '2026-12-30T01:15:00+0530',
  '2026-12-30 01:15:00.000 +05:30',
  '2026-12-29T14:45-05',
  '2026-12-29 19:45:00 UTC',
  '2026-12-29 20:45:00 GMT+1',
  '19:45Z',
  '1:15+05:30',
])('%s is a time', (text) => {
  const nowMs = Date.parse('2026-12-30T00:30:00Z');
  expect(parsePoint(text, nowMs)).toEqual({ timeMs: Date.parse('2026-12-29T19:45:00Z') });
});

test('a time of day is the nearest one on the local clock, unless daylight saving time makes it ambiguous', () => {
  vi.stubEnv('TZ', 'Europe/Berlin');
  onTestFinished(() => {
    vi.unstubAllEnvs();
  });
  const timeOf = (text: string, now: string): string | undefined => {
    const point = parsePoint(text, Date.parse(now));
    return point && 'timeMs' in point ? new Date(point.timeMs).toISOString() : undefined;
  };
  expect(timeOf('14:05', '2030-07-01T12:30Z')).toBe('2030-07-01T12:05:00.000Z');
  expect(timeOf('23:50', '2030-01-01T23:10Z')).toBe('2030-01-01T22:50:00.000Z');
  expect(timeOf('14:05', '2030-07-01T12:04Z')).toBe('2030-07-01T12:05:00.000Z');
  expect(timeOf('1:30', '2030-10-27T06:00Z')).toBe('2030-10-26T23:30:00.000Z');
  expect(timeOf('2:30', '2030-10-27T06:00Z')).toBeUndefined();
  expect(timeOf('2:30', '2030-03-31T06:00Z')).toBeUndefined();
  for (const bad of ['24:00', '14:60', '14:05 PM', '14:05+24'])
    expect(parsePoint(bad)).toBeUndefined();
});

const imported = (text: string, notes: string[] = []): unknown =>
  Object.fromEntries(readImport(text.split('\n'), (note) => notes.push(note)));

test('the output of etcdctl get -w json is read, also when indented, with all 64 bits of a lease', () => {
  const line = `{"header":{"revision":3},"kvs":[{"key":"YQ==","version":1,"value":"/wA=","lease":7587892345678901249},{"key":"YSA="}],"count":2}`;
  const expected = {
    a: { value: '\xff\0', lease: 7_587_892_345_678_901_249n },
    'a ': { value: '', lease: 0n },
  };
  expect(imported(`\n${line}\n{"header":{}}\n`)).toEqual(expected);
  expect(imported(line.replaceAll('{', '{\n  ').replaceAll('":', '": '))).toEqual(expected);
});

test('the output of consul kv export is read, with a note about its flags', () => {
  const entries = [
    { key: 'app/', flags: 0, value: '' },
    { key: 'app/size', flags: 42, value: 'MTA=' },
  ];
  const notes: string[] = [];
  expect(imported(JSON.stringify(entries, undefined, '\t'), notes)).toEqual({
    'app/': { value: '', lease: 0n },
    'app/size': { value: '10', lease: 0n },
  });
  expect(notes).toEqual([expect.stringContaining('flags are not imported')]);
});

test.each([
  ['{"kvs":[{"key":"YQ==","value":"YQ=="}],"more":true}', 'without --limit'],
  [
    '{"kvs":[{"key":"YQ==","value":"YQ=="}],"count":"2"}',
    'the response is incomplete: it has 1 of 2 keys. Run',
  ],
  ['{"header":{},"count":5}', '--count-only'],
  ['{"format":"kv-plan/1"}', 'Give it to --resume'],
  ['{"header":{},"kvs":[{"key":"YQ=="}]}', '--keys-only'],
  ['{"header":{},"kvs":[{"key":"YQ==","value":"YQ=="}', 'not valid JSON'],
  ['{"kvs":[{"key":"YQ==","value":"YQ=="},{"key":"YQ=="}]}', 'entry 2: an earlier entry'],
  ['{"kvs":[{"key":"YQ==","value":"!"}]}', '"value" is not base64'],
  ['{\n"key": "a", "value": "b"\n}', 'neither one JSON object per line'],
  ['[{"key":"a","value":"blue"}]', 'a JSON array, but an export has one object on each line'],
  ['\n\n{"key":"a"}', 'line 3: '],
])('the import of %j is refused', (text, problem) => {
  expect(() => imported(text)).toThrow(problem);
});

test('the planning modules use nothing of Node', () => {
  const folder = new URL('../src/changes/', import.meta.url);
  for (const name of readdirSync(folder)) {
    const source = readFileSync(new URL(name, folder), 'utf8');
    expect(source, name).not.toMatch(
      /from '(?!\.\/|@kv\/wire['/]|@kv\/proto\/quota-errors')|\bBuffer\b|\bprocess\./,
    );
  }
});
