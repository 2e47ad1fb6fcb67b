/** Goal: what docs/support.md promises is true. Method: compare the page with the manifests, the READMEs and the built entry points. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { pages } from './documents.js';
import { readPackages, root } from './workspace.js';

const read = (...path: readonly string[]): string => readFileSync(join(root, ...path), 'utf8');
const stable = read('docs', 'support.md').match(/(?<=^\| `)@kv\/[\w-]+/gm) ?? [];
const published = readPackages().filter(({ manifest }) => manifest.private !== true);

it('the table of the stable surface names packages that exist', () => {
  expect(stable).toContain('@kv/client');
  expect(published.map(({ manifest }) => manifest.name)).toEqual(
    expect.arrayContaining([...stable]),
  );
});

describe.each(published)('$manifest.name', ({ dir, manifest }) => {
  it('says that it is internal, unless it is stable', () => {
    const isInternal = !stable.some((name) => name === manifest.name);
    const marks = {
      description: manifest.description?.startsWith('Internal package. '),
      readme: /\[internal package\]\(\S*docs\/support\.md/.test(read(dir, 'README.md')),
    };
    expect(marks, 'packages/wire shows both marks').toEqual({
      description: isInternal,
      readme: isInternal,
    });
  });

  it('names no registry, and asks for no provenance, which only the runners of a few CI services can give', () => {
    expect(manifest.publishConfig).not.toHaveProperty('registry');
    expect(manifest.publishConfig).not.toHaveProperty('provenance');
  });
});

it('no page installs or runs a package of the public registry that only has our name', () => {
  const ourName = String.raw`(kv|@kv/[\w-]+|etcd|kvctl|kvutl)(?![\w./-])`;
  const install = String.raw`(npm|pnpm|yarn|bun) (i|install|add)( [\w@./=-]+)*? `;
  // `npx --no` runs only what is installed.
  const run = String.raw`(npx|bunx|npm exec|pnpm dlx|yarn dlx)( (?!--no )-[\w-]*)* `;
  const pattern = new RegExp(`\\b(${install}|${run})${ourName}`, 'g');
  for (const text of ['npm i -g kv', 'npm install ws @kv/client', 'npx etcd', 'npx -y kvctl']) {
    expect(text.match(pattern)).toEqual([text]);
  }
  const found = pages.flatMap(({ path, text }) =>
    (text.match(pattern) ?? []).map((command) => `${path}: ${command}`),
  );
  expect(found).toEqual([]);
});
