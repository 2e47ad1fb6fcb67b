/** Goal: links work where users read the manual. Method: write it as the archive holds it, and follow every link there. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { writeManual } from '../../../scripts/package/manual.mjs';
import { copyPages } from '../../../scripts/package/pages.mjs';
import { brokenLinks } from '../../../scripts/site/links.mjs';
import { anchorsOf, linksOf, type Page, pages } from './documents.js';

const folder = mkdtempSync(join(tmpdir(), 'kv-manual-'));
afterAll(() => {
  rmSync(folder, { recursive: true, force: true });
});

const isForUsers = ({ path }: Page): boolean => /^docs\/(guides|reference)\//.test(path);

describe('the manual in the archive', () => {
  let files: readonly string[];
  let copies: readonly Page[];

  beforeAll(() => {
    files = writeManual(join(folder, 'archive'));
    copies = files
      .filter((path) => path.endsWith('.md'))
      .map((path) => ({ path, text: readFileSync(join(folder, 'archive', path), 'utf8') }));
  });

  it('links only to files and headings that the archive holds', () => {
    const anchors = new Map(copies.map((page) => [page.path, anchorsOf(page)]));
    const broken = copies.flatMap((page) =>
      linksOf(page)
        .filter(({ target, anchor }) =>
          anchor === '' ? !files.includes(target) : anchors.get(target)?.includes(anchor) !== true,
        )
        .map(({ target, anchor }) => `${page.path}: ${target}#${anchor}`),
    );
    expect(broken).toEqual([]);
  });

  it('has all guides and reference pages, with every link', () => {
    const linksByPage = (all: readonly Page[]): unknown =>
      Object.fromEntries(all.filter(isForUsers).map((page) => [page.path, linksOf(page)]));
    expect(linksByPage(copies)).toEqual(linksByPage(pages));
  });

  it('keeps pictures, and names a linked file that only the repository has', () => {
    const textOf = (page: string): string | undefined =>
      copies.find(({ path }) => path === page)?.text;
    expect(textOf('docs/guides/console.md')).toMatch(/!\[.*\]\(\.\.\/console\.png\)/);
    expect(textOf('README.md')).toContain('(`CONTRIBUTING.md` in the repository)');
  });

  it('is not written if a page links to a file that does not exist', () => {
    const page = join(folder, 'page.md');
    writeFileSync(page, 'See [this](missing.md).\n');
    expect(() => {
      copyPages(new Map([[page, join(folder, 'copy.md')]]));
    }).toThrow(/missing\.md, which does not exist/);
  });
});

it('the index of the manual lists every page', () => {
  const index = pages.filter(({ path }) => path === 'docs/README.md');
  const listed = ['docs/README.md', ...index.flatMap(linksOf).map(({ target }) => target)];
  const paths = pages.map(({ path }) => path).filter((path) => path.startsWith('docs/'));
  expect(paths.filter((path) => !listed.includes(path))).toEqual([]);
});

it('the check of the site finds links to missing pages, anchors and pictures', () => {
  const site = join(folder, 'site');
  mkdirSync(join(site, 'docs'), { recursive: true });
  writeFileSync(join(site, 'docs', 'index.html'), '<h1 class="title" id="top">Manual</h1>');
  const good = ['docs/', './docs/index.html#top', '/kv/docs/#top', 'https://example.com/x'];
  const bad = ['missing.html', 'docs/#bottom', '/docs/', '#top'];
  const links = [...good, ...bad].map((link) => `<a class="link" href="${link}">text</a>`);
  writeFileSync(join(site, 'index.html'), `${links.join('')}<img src="missing.png">`);
  expect(brokenLinks(site, '/kv/')).toEqual(
    [...bad, 'missing.png'].map((link) => `/kv/index.html: ${link}`),
  );
});
