/** Goal: the README's table has the figures of `docs/benchmarks.md`, and each verdict follows from its figures. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

/** Rounds of the same program differ by about a tenth, so a smaller factor shows no difference. */
const NOISE_FACTOR = 1.1;

const ROW =
  /^\| \[(.+?)\]\(docs\/benchmarks\.md#(.+?)\)(.*?) +\| +(\S+) \| +(\S+) \| +\**([\w. ]+?)\** \|$/gm;

const read = (path: string): string =>
  readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');
const sections = read('docs/benchmarks.md').split(/^#+ /m);
const headlines = [...read('README.md').matchAll(ROW)].map(
  ([, topic = '', anchor = '', rest = '', ours = '', etcd = '', verdict = '']) => ({
    label: topic + rest,
    anchor,
    ours,
    etcd,
    verdict,
  }),
);

const anchorOf = (section: string): string =>
  section
    .replace(/\n.*|,/gs, '')
    .replaceAll(' ', '-')
    .toLowerCase();
const numberOf = (figure: string): number => Number(figure.replaceAll(',', ''));

test('the README shows seven figures, with a loss among them', () => {
  expect(headlines).toHaveLength(7);
  expect(headlines.map(({ verdict }) => verdict).join()).toContain('worse');
});

test.each(headlines)('$label is in the benchmarks, and its verdict follows from it', (headline) => {
  const { label, anchor, ours, etcd, verdict } = headline;
  const section = sections.find((each) => anchorOf(each) === anchor);
  expect(section?.replace(/ +[|/] +/g, ' | ')).toContain(`| ${ours} | ${etcd} |`);
  // Every figure but a rate is a cost.
  const gain = (numberOf(etcd) / numberOf(ours)) ** (label.endsWith('/s') ? -1 : 1);
  const times = Math.max(gain, 1 / gain);
  const measured = `${Number(times.toPrecision(2))}x ${gain > 1 ? 'better' : 'worse'}`;
  expect(verdict).toBe(times < NOISE_FACTOR ? 'about equal' : measured);
});
