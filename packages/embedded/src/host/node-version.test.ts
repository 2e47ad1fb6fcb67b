/** Tests that the versions of Node that are refused are exactly those outside `engines`. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { checkNodeVersion } from './node-version.js';

it('declares the versions that it accepts', () => {
  const manifest: unknown = JSON.parse(
    readFileSync(new URL('../../package.json', import.meta.url), 'utf8'),
  );
  expect(manifest).toMatchObject({ engines: { node: '>=26' } });
  for (const version of ['26.0.0', '27.1.0']) checkNodeVersion(version);
});

it.each(['20.20.2', '24.23.0', '25.9.0'])('refuses Node %s', (version) => {
  expect(() => {
    checkNodeVersion(version);
  }).toThrow(`needs Node 26 or newer, but this is Node ${version}`);
});
