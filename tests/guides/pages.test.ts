/** Goal: no guide escapes the tests, and the runner gives a guide only what its reader has. Method: read the pages and the test files. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '@kv/harness';
import { expect, it } from 'vitest';
import { GROUPS, GUIDES } from './groups.js';
import { parseGuide } from './page.js';
import { START_PRACTICE_CLUSTER } from './programs.js';

const pages = globSync('*.md', { cwd: GUIDES }).sort();
const read = (page: string): string => readFileSync(join(GUIDES, page), 'utf8');

it('every guide is in exactly one group', () => {
  const names = Object.values(GROUPS).flat();
  expect(names.map((name) => `${name}.md`).sort()).toEqual(pages);
});

it.each(Object.keys(GROUPS))('a test file runs the group %s', (group) => {
  const file = `${group}.${group === 'leading' ? 'slow' : 'release'}.test.ts`;
  expect(readFileSync(join(import.meta.dirname, file), 'utf8')).toContain(
    `describeGuides('${group}')`,
  );
});

it('the runner starts the practice cluster as the reader does', () => {
  expect(read('install.md')).toContain(START_PRACTICE_CLUSTER);
});

it.each(pages)(
  '%s has valid markers, and links to the practice cluster if it needs one',
  (page) => {
    const text = read(page);
    if (parseGuide(text).needs.includes('cluster'))
      expect(text).toContain('(install.md#start-a-practice-cluster)');
  },
);

it.each(pages)('the messages that %s quotes are in the source code', (page) => {
  for (const { source, parts } of parseGuide(read(page)).quotes) {
    const code = globSync([source, `${source}/**`], { cwd: ROOT })
      .filter((path) => /(?<!\.test)\.tsx?$/.test(path))
      .map((path) => readFileSync(join(ROOT, path), 'utf8'))
      .join('\n');
    expect(parts.filter((part) => !code.includes(part))).toEqual([]);
  }
});
