/** Tests that the versions of Node that are refused are exactly those outside `engines`. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { checkNodeVersion } from './node-version.js';

it('declares the versions that it accepts', () => {
  const manifest: unknown = JSON.parse(
    readFileSync(new URL('../../package.json', import.meta.url), 'utf8'),
  );
  expect(manifest).toMatchObject({ engines: { node: '^22.14 || >=23.6' } });
  for (const version of ['22.14.0', '22.20.1', '23.6.0', '24.0.0', '26.10.0'])
    checkNodeVersion(version);
});

it.each(['18.20.0', '20.20.2', '22.13.1', '23.5.0'])('refuses Node %s', (version) => {
  expect(() => {
    checkNodeVersion(version);
  }).toThrow(`needs Node 22.14 or newer (of Node 23, at least 23.6), but this is Node ${version}`);
});
