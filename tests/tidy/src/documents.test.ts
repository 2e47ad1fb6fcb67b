/**
 * Goal: the pages stay true. Method: follow their links; look for the files that they name; and hold each
 * promise of `docs/guarantees.md` against the heads of the tests that are to prove it.
 */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { readPromises } from '../../../scripts/test/promises.mjs';
import { anchorsOf, files, linksOf, pages } from './documents.js';
import { root } from './workspace.js';

/** Every way to name a file or a folder by the last parts of its path. */
const pathEnds: ReadonlySet<string> = new Set(
  [...files].flatMap((path) => {
    const parts = path.split('/');
    return parts.flatMap((_, last) =>
      parts.slice(0, last + 1).map((_, first) => parts.slice(first, last + 1).join('/')),
    );
  }),
);

describe('the pages', () => {
  it('link to files and headings that exist', () => {
    const broken = pages.flatMap((page) =>
      linksOf(page)
        .filter(({ target, anchor }) => {
          if (anchor === '') return !existsSync(join(root, target));
          const linked = pages.find(({ path }) => path === target);
          return linked === undefined || !anchorsOf(linked).includes(anchor);
        })
        .map(({ target, anchor }) => `${page.path}: ${target}#${anchor}`),
    );
    expect(broken).toEqual([]);
  });

  it('name source files that exist', () => {
    const missing = pages.flatMap(({ path, text }) =>
      [...text.matchAll(/(?<![\w*./<-])[\w-][\w./-]*\.ts\b/g)]
        .map(([name]) => name)
        .filter((name) => !name.endsWith('.d.ts') && !pathEnds.has(name))
        .map((name) => `${path}: ${name}`),
    );
    expect(missing).toEqual([]);
  });

  it('name folders and scripts that exist, if they are written for contributors', () => {
    const forContributors = /(^|\/)DESIGN\.md$|^docs\/(architecture|extending|testing)\.md$/;
    // A word in backticks counts as a source path if it has a part `src`, starts at the root, or ends like a folder or a script.
    const sourcePath =
      /(^|\/)src\/|^(apps|harness|packages|scripts|tests|tidy)\/|\/.+\/$|\.(mjs|tsx)$/;
    const named = pages
      .filter(({ path, text }) => forContributors.test(path) || /^## Design$/m.test(text))
      .flatMap(({ path, text }) =>
        [...text.matchAll(/`(\w[\w./-]*)`/g)].map(([, name = '']) => ({ path, name })),
      )
      .filter(({ name }) => sourcePath.test(name));
    expect(named.map(({ name }) => name)).toContain('member/src/tasks/');
    expect(named.filter(({ name }) => !pathEnds.has(name.replace(/\/$/, '')))).toEqual([]);
  });

  it('show every package in the picture of the architecture', () => {
    const page = pages.find(({ path }) => path === 'docs/architecture.md')?.text ?? '';
    const [, , , picture = ''] = page.split('```');
    const words = new Set(picture.split(/[\s,;]+/));
    const folders = [...files]
      .filter((path) => /^(packages|apps)\/[\w-]+\/package\.json$/.test(path))
      .map((path) => dirname(path).replace('packages/', ''));
    expect(folders.filter((name) => !words.has(name))).toEqual([]);
  });

  it('cite no codes of documents that are not here', () => {
    const code = /\b(?:(?:G|F|CP|B|J|S)-\d+|H-[A-Z]\d+)\b/g;
    const cited = pages.flatMap(({ path, text }) =>
      [...text.matchAll(code)].map(([found]) => `${path}: ${found}`),
    );
    expect(cited).toEqual([]);
  });
});

/** The promises that a test file names in the comment at its head: `Promise: durable` or `Promises: durable, atomic`. */
function promisesNamedIn(path: string): readonly string[] {
  const text = readFileSync(join(root, path), 'utf8');
  const head = /^(?:\/\*\*.*?\*\/|(?:\/\/.*\n)+)/s.exec(text)?.[0] ?? '';
  const names = /\bPromises?: ([a-z]+(?:, [a-z]+)*)/.exec(head)?.[1];
  return names?.split(', ') ?? [];
}

describe('the promises of docs/guarantees.md', () => {
  const promises = readPromises();

  it('are found', () => {
    expect([...promises.keys()]).toContain('durable');
  });

  it.each([...promises])('%s is proved by tests that say so', (name, tests) => {
    expect(tests, 'tests of the promise').not.toEqual([]);
    const silent = tests.filter(
      (path) => !files.has(path) || !promisesNamedIn(path).includes(name),
    );
    expect(silent, `these do not exist, or have no "Promise: ${name}" at their head`).toEqual([]);
  });

  // CI itself fails unless one of those tests has passed. This finds the plainest cause of that without a run of CI.
  it('each have a test in the tiers that CI runs', () => {
    const isInCi = (path: string): boolean => !path.endsWith('.release.test.ts');
    expect([...promises].filter(([, tests]) => !tests.some(isInCi))).toEqual([]);
  });

  it('are all that tests name', () => {
    const unknown = [...files]
      .filter((path) => path.endsWith('.test.ts'))
      .flatMap((path) =>
        promisesNamedIn(path)
          .filter((name) => promises.get(name)?.includes(path) !== true)
          .map((name) => `${path}: ${name}`),
      );
    expect(unknown, 'names of promises whose tests in the list lack the file').toEqual([]);
  });
});
