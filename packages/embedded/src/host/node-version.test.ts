/** Tests that the versions of Node that are refused are exactly those outside `engines`. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { checkNodeVersion } from './node-version.js';

it('declares the versions that it accepts', () => {
  const manifest: unknown = JSON.parse(
    readFileSync(new URL('../../package.json', import.meta.url), 'utf8'),
  );
  expect(manifest).toMatchObject({ engines: { node: '^22.19 || >=24.6' } });
  for (const version of ['22.19.0', '22.20.1', '24.6.0', '25.0.0', '26.10.0'])
    checkNodeVersion(version);
});

it.each(['18.20.0', '20.20.2', '22.18.1', '23.11.0', '24.5.0'])('refuses Node %s', (version) => {
  expect(() => {
    checkNodeVersion(version);
  }).toThrow(`needs Node 22.19 or a later 22, or 24.6 or newer, but this is Node ${version}`);
});
