/**
 * Goal: who installs the package `kv` from git gets the versions that the tests ran with. Method: npm does not know pnpm's catalog, so the
 * root's manifest names versions itself; they are compared with the catalog, and its own with that of the packages.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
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

it('has the version of the packages', () => {
  const others = readPackages().filter(
    ({ manifest: { private: unpublished } }) => unpublished !== true,
  );
  for (const { dir } of others) {
    const text = readFileSync(join(root, dir, 'package.json'), 'utf8');
    expect((JSON.parse(text) as { version: string }).version, dir).toBe(manifest.version);
  }
});

/** Loaded by name when a flag asks for them, so no package declares them. */
const LOADED_ON_DEMAND = [
  '@aws-sdk/client-s3',
  '@opentelemetry/api',
  '@opentelemetry/otlp-transformer',
  '@opentelemetry/resources',
  '@opentelemetry/sdk-trace-node',
];

it('depends on what the packed packages take from others, also for backups in S3 and for tracing', () => {
  // The bindings of the storage engines are installed by whoever chooses them.
  const packed = readPackages().filter(({ dir }) => !/testing|sim$|engine-/.test(dir));
  const needed = packed
    .flatMap(({ manifest: { dependencies = {} } }) => Object.keys(dependencies))
    .filter((name) => !name.startsWith('@kv/'));
  expect(Object.keys(manifest.dependencies)).toEqual(
    [...new Set([...needed, ...LOADED_ON_DEMAND])].sort(),
  );
});
