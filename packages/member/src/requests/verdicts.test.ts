/**
 * Goal: our decoders accept and reject exactly the same requests and log entries as Go's, because an entry that one
 * member accepts and another cannot read would stop the cluster. Method: compare with recorded results of Go's decoder.
 */
import { readFileSync } from 'node:fs';
import { disagreements, verdictsOf } from '@kv/wire/testing';
import { expect, it } from 'vitest';
import { decodeCommand } from './entry-codec.js';
import { decodeDeleteRange, decodePut, decodeRange, decodeTxn } from './kv-codec.js';

const text = ['wire/testdata/verdicts.txt', '../proto/testdata/mutants.txt']
  .map((path) => readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8'))
  .join('\n');

it.each<[string, (bytes: Buffer) => unknown]>([
  ['etcdserverpb.PutRequest', (bytes) => decodePut(bytes, 0, bytes.length)],
  ['etcdserverpb.RangeRequest', (bytes) => decodeRange(bytes, 0, bytes.length)],
  ['etcdserverpb.DeleteRangeRequest', (bytes) => decodeDeleteRange(bytes, 0, bytes.length)],
  ['etcdserverpb.TxnRequest', (bytes) => decodeTxn(bytes, 0, bytes.length)],
  ['etcdserverpb.InternalRaftRequest', decodeCommand],
])('%s', (name, decode) => {
  const verdicts = verdictsOf(text, name);
  expect(verdicts.length).toBeGreaterThan(170);
  expect(disagreements(verdicts, (bytes) => decode(Buffer.from(bytes)))).toEqual([]);
});

it('the request that this version knows counts, whatever stands beside it', () => {
  const request = '2203' + '0a0161';
  for (const hex of [request, `6a00${request}`, `${request}6a00`, `a20602` + `0807${request}`]) {
    expect(decodeCommand(Buffer.from(hex, 'hex'))).toMatchObject({ type: 'put', key: 'a' });
  }
  expect(decodeCommand(Buffer.from('6a00', 'hex'))).toEqual({ type: 'unsupported', field: 13 });
});
