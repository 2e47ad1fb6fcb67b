/** Goal: what docs/support.md promises is true. Method: compare the page with the manifests, the READMEs and the built entry points. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { contentsOf } from '../../../scripts/package/library.mjs';
import { pages } from './documents.js';
import { readPackages, root } from './workspace.js';

const read = (...path: readonly string[]): string => readFileSync(join(root, ...path), 'utf8');
const stable = read('docs', 'support.md').match(/(?<=^\| `)@kv\/[\w-]+/gm) ?? [];
const ofProduct = readPackages().filter(({ dir }) => !dir.startsWith('tests/'));
const published = ofProduct.filter(({ manifest }) => manifest.private !== true);
/** A release has these beside the stable packages. Every other package travels inside those that use it. */
const ALSO_PUBLISHED = ['@kv/wire', '@kv/proto', '@kv/engine-leveldb', '@kv/engine-rocksdb'];

it('a release has the stable packages, and only four others', () => {
  expect(published.map(({ manifest }) => manifest.name).sort()).toEqual(
    [...stable, ...ALSO_PUBLISHED].sort(),
  );
});

describe('an install command', () => {
  const commands = pages.flatMap(({ path, text }) =>
    [...text.matchAll(/^npm install "\$PACKAGES"\/kv-\{?([a-z,]+)/gm)].map(([, list = '']) => ({
      path,
      names: list.split(',').map((name) => `@kv/${name}`),
    })),
  );

  it.each(commands)('in $path names every tarball that it needs', ({ names }) => {
    expect(published.map(({ manifest }) => manifest.name)).toEqual(expect.arrayContaining(names));
    // The client's tarball contains its dependencies.
    const needed = names.flatMap((name) => (name === '@kv/client' ? [] : contentsOf(name).beside));
    expect(names).toEqual(expect.arrayContaining(needed));
  });

  it('for the server names at most nine tarballs', () => {
    const server = commands.find(({ path }) => path === 'packages/server/README.md');
    expect(server?.names.length).toBeLessThanOrEqual(9);
  });
});

describe.each(ofProduct)('$manifest.name', ({ dir, manifest }) => {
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
});

describe.each(published)('the tarball of $manifest.name', ({ manifest }) => {
  it('gets the packages that it contains from `pnpm pack` too', () => {
    if (contentsOf(manifest.name).inside.length === 1) return;
    expect(manifest.scripts?.['prepack']).toContain('scripts/package/');
    expect(manifest.publishConfig).toMatchObject({
      directory: 'node_modules/.packed',
      linkDirectory: false,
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
