/**
 * Goal: the reference lists every declared method with its routes and rules, and every feature. With `KV_UPDATE_DOCS=1` the first test
 * rewrites its page.
 */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { checkPart, code, table } from '../../../scripts/test/reference-page.mjs';
import { DECLARED_RPCS } from './member-services.js';
import { switchableFeatures } from './requests/features.js';
import type { Requirement } from './pipeline/access/access-rules.js';

const CALLERS: Readonly<Record<Requirement, string>> = {
  nothing: 'anyone',
  noted: 'by permission',
  valid: 'by permission',
  user: 'user',
  root: 'root',
};

const STREAMS = { unary: '', serverStream: 'responses', bidi: 'both ways' } as const;

it('lists the routes of the gateway as they are declared', () => {
  const rows = DECLARED_RPCS.map(({ routes, descriptor, access, admission }) => [
    routes.length === 0 ? 'gRPC only' : routes.map(code).join('<br>'),
    code(descriptor.path.slice(1)),
    STREAMS[descriptor.kind],
    typeof access === 'function' ? 'by request' : CALLERS[access],
    admission === 'votersAndLearners' ? 'yes' : 'no',
  ]);
  const columns = ['Route', 'gRPC method', 'Streams', 'Caller', 'On a learner'];
  checkPart('http', 'gateway routes', `\n${table(columns, rows)}`);
});

it('has a row for each feature that an operator can disable', () => {
  const page = readFileSync(
    new URL('../../../docs/reference/features.md', import.meta.url),
    'utf8',
  );
  const missing = switchableFeatures
    .map(({ name }) => name)
    .filter((name) => !page.includes(`\n| ${code(name)} `));
  expect(missing, 'add these features to the first table of docs/reference/features.md').toEqual(
    [],
  );
});
