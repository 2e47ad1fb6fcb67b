/** Goal: the README's picture shows the figures of its table. With `KV_UPDATE_DOCS=1` the test draws the picture again. */
import { readFileSync, writeFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { headlineChart } from './headline-chart.js';

test('the picture in the README shows its table, with the loss', () => {
  const picture = new URL('../../docs/speed.svg', import.meta.url);
  const chart = headlineChart(readFileSync(new URL('../../README.md', import.meta.url), 'utf8'));
  if (process.env['KV_UPDATE_DOCS'] === '1') writeFileSync(picture, chart);
  expect(chart.match(/<rect /g)).toHaveLength(6);
  expect(chart).toContain('worse');
  expect(readFileSync(picture, 'utf8'), 'run this test with KV_UPDATE_DOCS=1').toBe(chart);
});
