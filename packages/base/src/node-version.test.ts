/** Which versions of Node are refused. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { nodeProblem } from './node-version.js';

it.each(['20.20.2', '22.19.0', '24.23.0', '25.9.0', '9.1.0'])('Node %s is refused', (version) => {
  expect(nodeProblem(version)).toBe(`Node ${version} is too old: 26 or newer is needed`);
});

it.each(['26.0.0', '26.15.1', '100.0.0'])('Node %s will do', (version) => {
  expect(nodeProblem(version)).toBeUndefined();
});

it('the bound is that of the package', () => {
  const manifest: unknown = JSON.parse(
    readFileSync(new URL('../package.json', import.meta.url), 'utf8'),
  );
  expect(manifest).toMatchObject({ engines: { node: '>=26' } });
});
