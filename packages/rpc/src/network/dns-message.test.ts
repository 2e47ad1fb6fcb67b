/** Goal: only the response to our question counts, and a damaged one is an error with a code. Method: messages written in hexadecimal. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { codeOf, decodeResponse, encodeQuery, isResponseTo } from './dns-message.js';

const question = { name: 'a.b', type: 'SRV' } as const;
const RECORD = 'c00c 0021 0001 00000000 000a 0001 0002 094b 0178 c00e';
const RESPONSE = `1234 8180 0001 0001 0000 0000 0161 0162 00 0021 0001 ${RECORD}`;
const changed = (from = '', to = ''): Buffer =>
  Buffer.from(RESPONSE.replace(from, to).replaceAll(' ', ''), 'hex');

it('decodes a compressed name', () => {
  expect(decodeResponse(question, changed())).toEqual([
    { name: 'x.b', port: 2379, priority: 1, weight: 2 },
  ]);
});

it.each([
  ['the name in capitals', true, '0161', '0141'],
  ['another name', false, '0161', '0163'],
  ['another ID', false, '1234', '1235'],
  ['another type', false, '0021', '0001'],
  ['the flags of a query', false, '8180', '0100'],
  ['no bytes', false, RESPONSE, ''],
])('a message with %s is the response: %s', (_, expected, from, to) => {
  expect(isResponseTo(encodeQuery(question, 0x1234, true), changed(from, to))).toBe(expected);
});

it.each([
  ['a loop of pointers', 'c00e', 'c029'],
  ['a dot in a label', '0178', '012e'],
  ['a name that is longer than its record', '000a', '0008'],
  ['a missing record', '8180 0001 0001', '8180 0001 0002'],
])('refuses %s', (_, from, to) => {
  expect(() => decodeResponse(question, changed(from, to))).toThrow('querySrv EBADRESP a.b');
});

it('returns records or a DNS error for any damage', async () => {
  const edits = fc.array(fc.tuple(fc.nat(changed().length - 1), fc.nat(255)));
  await fc.assert(
    fc.property(edits, fc.nat(100), (each, length) => {
      const message = changed();
      for (const [at, byte] of each) message[at] = byte;
      try {
        return decodeResponse(question, message.subarray(0, length)).length > 0;
      } catch (error) {
        return /^E[A-Z]+$/.test(String(codeOf(error)));
      }
    }),
    { seed: 1, numRuns: 1000 },
  );
});
