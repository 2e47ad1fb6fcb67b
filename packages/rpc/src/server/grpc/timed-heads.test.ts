/** Goal: a head that is taken from an earlier block is the one that parsing gives. Method: blocks that differ in a field or two, both ways. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { HeaderField } from '../../hpack/tables.js';
import { parseRequestHead } from './request-head.js';
import { Routes } from './routes.js';
import { TimedHeads } from './timed-heads.js';
import { parseTimeoutMs } from './timeout.js';

const method = { type: 'unary', handler: () => undefined } as const;
const routes = new Routes([{ name: 's', methods: { A: method, B: method } }], undefined);

function block(changed: Record<string, string>): HeaderField[] {
  return Object.entries({
    ':method': 'POST',
    ':scheme': 'http',
    ':path': '/s/A',
    'content-type': 'application/grpc',
    'grpc-timeout': '5S',
    token: 'of alice',
    ...changed,
  }).map(([name, value]) => ({ name, value }));
}

function knowing(...blocks: HeaderField[][]): TimedHeads {
  const heads = new TimedHeads();
  for (const fields of blocks) heads.add(fields, parseRequestHead(fields, routes));
  return heads;
}

it('a block with another timeout is known, and has its own timeout', () => {
  const heads = knowing(block({}), block({ ':path': '/s/B' }));
  const head = heads.find(block({ 'grpc-timeout': '4999m' }));
  expect(head).toMatchObject({ timeoutMs: 4999, route: { path: '/s/A' } });
  expect(head?.metadata.get('grpc-timeout')).toBe('4999m');
});

it('whatever is known is what parsing gives', async () => {
  const changes = fc.record(
    {
      ':path': fc.constantFrom('/s/A', '/s/B', '/s/none'),
      'grpc-timeout': fc.constantFrom('1S', '20m', '0n', '', '1', '1S\n', '123456789m'),
      token: fc.constantFrom('of alice', 'of bob', 'of\nnobody'),
      'grpc-encoding': fc.constantFrom('gzip', 'identity'),
      'content-length': fc.constantFrom('5', '6'),
    },
    { requiredKeys: [] },
  );
  let found = 0;
  const property = fc.property(fc.array(changes, { minLength: 20, maxLength: 40 }), (all) => {
    const heads = new TimedHeads();
    for (const fields of all.map(block)) {
      const parsed = parseRequestHead(fields, routes);
      const known = heads.find(fields);
      if (known === undefined) heads.add(fields, parsed);
      else {
        found++;
        expect(known).toEqual(parsed);
      }
    }
  });
  await fc.assert(property, { seed: 1 });
  expect(found).toBeGreaterThan(20);
});

it('forgets the oldest of nine', () => {
  const blocks = Array.from({ length: 9 }, (_, n) => block({ token: String(n) }));
  const heads = knowing(...blocks);
  expect(blocks.findIndex((fields) => heads.find(fields) !== undefined)).toBe(1);
});

it('a timeout is one to eight digits and a unit', () => {
  const good = ['2H', '3M', '007S', '99999999m', '1500u', '2000000n'];
  expect(good.map(parseTimeoutMs)).toEqual([7_200_000, 180_000, 7000, 99_999_999, 1.5, 2]);
  const bad = ['', 'S', '5', '5s', '-5S', '5.0S', ' 5S', '5S ', '5:S', '5/S', '123456789m'];
  expect(bad.filter((text) => parseTimeoutMs(text) !== undefined)).toEqual([]);
});
