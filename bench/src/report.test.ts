/** Goal: the report says who is better, by how much, and what to doubt. Method: rows with known figures. */
import { expect, test } from 'vitest';
import { timesBetter } from './comparison.js';
import type { Comparison } from './comparison.js';
import { figure, jsonReport, markdownReport, markdownTable, withinMarks } from './report.js';

const put: Comparison = {
  section: 'puts',
  name: 'put 1x1',
  unit: 'requests/s',
  better: 'more',
  ours: {
    values: [100, 300, 200],
    p50Ms: [1, 2, 3],
    p99Ms: [9, 9, 9],
    processorMicros: [20, 25, 30],
  },
  theirs: {
    values: [125, 125, 125],
    p50Ms: [4, 4, 4],
    p99Ms: [8, 8, 8],
    processorMicros: [50, 50, 50],
  },
};
const memory: Comparison = {
  section: 'big store',
  name: 'memory',
  unit: 'MiB',
  better: 'less',
  ours: { values: [100] },
  theirs: { values: [250] },
};

test('above 1 is ours, whether more or less is better', () => {
  expect(timesBetter(put)).toBe(1.6);
  expect(timesBetter(memory)).toBe(2.5);
});

test('the report shows tails and processor time of both, and marks what is scattered', () => {
  const text = markdownReport(['2 cores'], [put, memory], ['watch: no clean result']);
  const lines = text.split('\n');
  const cells = (start: string): string[] =>
    (lines.find((l) => l.startsWith(start)) ?? '').split('|').map((cell) => cell.trim());
  expect(lines[0]).toBe('- 2 cores');
  expect(cells('| put 1x1')).toEqual([
    '',
    'put 1x1',
    '200',
    '125',
    '0.625',
    '~1.60x better',
    '9 / 8',
    '25 / 50',
    '',
  ]);
  expect(cells('| memory')).toEqual(['', 'memory, MiB', '100', '250', '0.4', '2.50x better', '']);
  expect(text).toContain('- watch: no clean result');
});

test('the report shows a loss as a loss', () => {
  const lost = { ...memory, ours: memory.theirs, theirs: memory.ours };
  expect(markdownReport([], [lost], [])).toContain('**2.50x worse**');
});

test('the JSON holds every round', () => {
  const parsed: unknown = JSON.parse(jsonReport([], [put], []));
  expect(parsed).toMatchObject({ rows: [{ ours: { values: [100, 300, 200] }, timesBetter: 1.6 }] });
});

test('figures keep three digits, and thousands are grouped', () => {
  expect([0, 0.012345, 12.345, 999.6, 12345.6, Number.NaN].map(figure)).toEqual([
    '0',
    '0.0123',
    '12.3',
    '1000',
    '12,346',
    '?',
  ]);
});

test('a table lines up', () => {
  expect(markdownTable(['a', 'bb'], [['ccc', '1']])).toBe(
    '| a   |  bb |\n| --- | --: |\n| ccc |   1 |',
  );
});

test('a report replaces what stands between its marks, and nothing else', () => {
  const document =
    'head\n<!-- bench: 1 on each side -->\nold\n<!-- /bench -->\nmiddle\n<!-- bench: 3 on each side -->\nother\n<!-- /bench -->\n';
  const written = withinMarks(document, 'new\n', 1);
  expect(written).toContain(
    'head\n<!-- bench: 1 on each side -->\n\nnew\n\n<!-- /bench -->\nmiddle',
  );
  expect(written).toContain('other');
  expect(written).not.toContain('old');
  expect(withinMarks(written, 'new\n', 1)).toBe(written);
  expect(withinMarks('no marks', 'new\n', 3)).toBe('new\n');
});

test('a section names its peer, and a figure that only describes the run has no ratio', () => {
  const rows: Comparison[] = [
    { ...memory, name: 'a', peer: 'baseline' },
    { ...memory, name: 'b', better: 'neither' },
  ];
  const lines = markdownReport([], rows, []).replace(/ +/g, ' ').split('\n');
  expect(lines).toContain('| workload | ours | baseline | ratio | ours is |');
  expect(lines).toContain('| a, MiB | 100 | 250 | 0.4 | 2.50x better |');
  expect(lines).toContain('| b, MiB | 100 | 250 | | |');
});
