/**
 * Goal: who installs the package `kv` from git gets the versions that the tests ran with. Method: npm does not know pnpm's catalog, so the
 * root's manifest names versions itself; they are compared with the catalog, and its own with its copies.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { outdatedFiles, withSection, withVersion } from '../../../scripts/release/version.mjs';
import { readPackages, root } from './workspace.js';

const manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as {
  readonly version: string;
  readonly dependencies: Readonly<Record<string, string>>;
  readonly devDependencies: Readonly<Record<string, string>>;
};
const workspace = readFileSync(join(root, 'pnpm-workspace.yaml'), 'utf8');
const catalog = new Map(
  [...workspace.matchAll(/^ {2}'?([@\w/.-]+)'?: (\S+)$/gm)]
    .filter(([, , version]) => /\d/.test(version ?? ''))
    .map(([, name = '', version = '']) => [name, version]),
);

it.each(Object.entries({ ...manifest.dependencies, ...manifest.devDependencies }))(
  '%s has the version of the catalog',
  (name, version) => {
    expect(version).toBe(catalog.get(name));
  },
);

it.each(['typedoc', 'typescript'])('the site has the %s of the catalog', (name) => {
  const site = JSON.parse(
    readFileSync(join(root, 'scripts', 'site', 'package.json'), 'utf8'),
  ) as typeof manifest;
  expect(site.devDependencies[name]).toBe(catalog.get(name));
});

it('has the version of the packages', () => {
  const others = readPackages().filter(({ dir }) => !dir.startsWith('tests/'));
  for (const { dir } of others) {
    const text = readFileSync(join(root, dir, 'package.json'), 'utf8');
    expect((JSON.parse(text) as { version: string }).version, dir).toBe(manifest.version);
  }
});

describe('a new version', () => {
  it('has been copied to every file that names the current one', () => {
    expect(outdatedFiles(manifest.version)).toEqual([]);
  });

  it('reaches the code, the manual and the files in deploy/, but no page about earlier releases', () => {
    const paths = outdatedFiles('99.0.0');
    expect(paths).toEqual(
      expect.arrayContaining([
        'deploy/chart/Chart.yaml',
        'deploy/compose.yaml',
        'deploy/kubernetes.yaml',
        'docs/guides/install.md',
        'packages/rpc/src/client/version.ts',
      ]),
    );
    expect(paths).not.toContain('docs/guides/upgrade.md');
  });

  it.each([
    ['kv-1.2.3-linux-x64.tar.gz', 'kv-1.10.0-linux-x64.tar.gz'],
    ['./kv-1.2.3.tgz ./kv-client-1.2.3.tgz', './kv-1.10.0.tgz ./kv-client-1.10.0.tgz'],
    ['localhost/etcd:3.7.1-1.2.3', 'localhost/etcd:3.7.1-1.10.0'],
    ['imageTag: 3.7.1-1.2.3', 'imageTag: 3.7.1-1.10.0'],
    ['version: 1.2.3\nappVersion: 3.7.1-1.2.3', 'version: 1.10.0\nappVersion: 3.7.1-1.10.0'],
    ['Release 1.2.3 in /opt/kv-1.2.3/bin', 'Release 1.2.3 in /opt/kv-1.2.3/bin'],
  ])('turns "%s" into "%s"', (before, after) => {
    expect(withVersion(before, '1.10.0')).toBe(after);
  });

  it('gets one section in the changelog, with each changeset once', () => {
    const changesets = [
      "---\n'@kv/client': patch\n---\n\nLocks cost $& less:\n\n- in time\n",
      "---\n'@kv/client': patch\n'@kv/etcd': minor\n---\n\nAdd a\nflag.\n",
      '---\n---\n',
    ];
    expect(withSection('# Changelog\n\n## 1.0.0\n\nOld.\n', '1.1.0', changesets)).toBe(
      '# Changelog\n\n## 1.1.0\n\n### Features\n\n- Add a\n  flag.\n\n' +
        '### Fixes\n\n- Locks cost $& less:\n\n  - in time\n\n## 1.0.0\n\nOld.\n',
    );
  });

  it('has all its upgrade steps in the first list of that section', () => {
    const changesets = [
      "---\n'@kv/etcd': minor\n---\n\nAdd a flag.\n",
      "---\n'@kv/client': patch\n---\n\nRefuse a typo.\n\n**Upgrade:** Correct it.\n",
      "---\n'@kv/etcd': minor\n---\n\nChange a default.\n\n**Upgrade:** Set it.\n",
    ];
    expect(withSection('## 1.0.0\n', '1.1.0', changesets)).toBe(
      '## 1.1.0\n\n### Changes with upgrade steps\n\n' +
        '- Refuse a typo.\n\n  **Upgrade:** Correct it.\n- Change a default.\n\n  **Upgrade:** Set it.\n\n' +
        '### Features\n\n- Add a flag.\n\n## 1.0.0\n',
    );
  });
});

/** Loaded by name when a flag asks for them, so no package declares them. */
const LOADED_ON_DEMAND = [
  '@aws-sdk/client-s3',
  '@opentelemetry/api',
  '@opentelemetry/otlp-transformer',
  '@opentelemetry/resources',
  '@opentelemetry/sdk-trace',
];

it('depends on what the packed packages take from others, also for backups in S3 and for tracing', () => {
  // The bindings of the storage engines are installed by whoever chooses them.
  const packed = readPackages().filter(({ dir }) => !/testing|simulator|engine-/.test(dir));
  const needed = packed
    .flatMap(({ manifest: { dependencies = {} } }) => Object.keys(dependencies))
    // SQLite's driver and bcrypt are inside the tarball.
    .filter((name) => !name.startsWith('@kv/') && !['better-sqlite3', 'bcrypt'].includes(name));
  expect(Object.keys(manifest.dependencies)).toEqual(
    [...new Set([...needed, ...LOADED_ON_DEMAND])].sort(),
  );
});
