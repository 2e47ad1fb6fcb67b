/** Which versions of Node are refused. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { nodeProblem } from './node-version.js';

it.each(['20.20.2', '22.18.1', '23.11.0', '24.5.0', '18.0.0', '0.12.18'])(
  'Node %s is refused, with what to do',
  (version) => {
    expect(nodeProblem(version, '/usr/bin/node')).toMatch(
      `Node ${version} (/usr/bin/node) is too old: 22.19 or 24.6 or newer is needed`,
    );
  },
);

it.each(['22.19.0', '22.20.1', '24.6.0', '25.0.0', '26.10.0'])('Node %s will do', (version) => {
  expect(nodeProblem(version, '/usr/bin/node')).toBeUndefined();
});

it('the bound is that of the package', () => {
  const { engines } = JSON.parse(
    readFileSync(new URL('../package.json', import.meta.url), 'utf8'),
  ) as { readonly engines: { readonly node: string } };
  expect(engines.node).toBe('^22.19 || >=24.6');
});
