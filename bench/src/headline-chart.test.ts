/**
 * Goal: the README's table has the figures of `docs/benchmarks.md`, and its picture shows them. With `KV_UPDATE_DOCS=1` the test draws the
 * picture again.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { headlineChart, headlinesOf, NOISE_FACTOR } from './headline-chart.js';

const fileOf = (path: string): URL => new URL(`../../${path}`, import.meta.url);
const headlines = headlinesOf(readFileSync(fileOf('README.md'), 'utf8'));
const sections = readFileSync(fileOf('docs/benchmarks.md'), 'utf8').split(/^#+ /m);

const anchorOf = (section: string): string =>
  section
    .replace(/\n.*|,/gs, '')
    .replaceAll(' ', '-')
    .toLowerCase();
const numberOf = (figure: string): number => Number(figure.replaceAll(',', ''));

test('the picture in the README shows its table, with the loss', () => {
  const picture = fileOf('docs/speed.svg');
  const chart = headlineChart(headlines);
  if (process.env['KV_UPDATE_DOCS'] === '1') writeFileSync(picture, chart);
  expect(chart.match(/<rect /g)).toHaveLength(10);
  expect(chart).toContain('worse');
  expect(readFileSync(picture, 'utf8'), 'run this test with KV_UPDATE_DOCS=1').toBe(chart);
});

test.each(headlines)('$label is in the benchmarks, and its verdict follows from it', (headline) => {
  const { label, anchor, ours, etcd, factor, verdict } = headline;
  const section = sections.find((each) => anchorOf(each) === anchor);
  expect(section?.replace(/ +[|/] +/g, ' | ')).toContain(`| ${ours} | ${etcd} |`);
  // Every figure but a rate is a cost.
  const gain = (numberOf(etcd) / numberOf(ours)) ** (label.endsWith('/s') ? -1 : 1);
  const times = Math.max(gain, 1 / gain);
  const measured = { factor: Number(times.toPrecision(2)), verdict: gain > 1 ? 'better' : 'worse' };
  expect({ factor, verdict }).toEqual(
    times < NOISE_FACTOR ? { factor: 1, verdict: 'about equal' } : measured,
  );
});
