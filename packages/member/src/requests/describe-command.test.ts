/** Checks that log messages show a request's keys and sizes, never show a value, and stay short. */
import type { Key, LeaseId } from '@kv/mvcc';
import { expect, it } from 'vitest';
import type { PutCommand, TxnCommand } from './command.js';
import { describeCommand } from './describe-command.js';

const put = (key: string): PutCommand => ({
  type: 'put',
  key: key as Key,
  value: Buffer.from('secret'),
  lease: 0n as LeaseId,
  prevKv: false,
  ignoreValue: false,
  ignoreLease: false,
});

it('a transaction shows its keys, but neither the values that it compares nor those that it writes', () => {
  const operand = { target: 'value', value: Buffer.from('secret') } as const;
  const txn: TxnCommand = {
    type: 'txn',
    compares: [{ range: { type: 'single', key: 'a' as Key }, result: 'equal', operand }],
    success: [put('"\n\xff')],
    failure: [{ type: 'deleteRange', range: { type: 'from', start: 'b' as Key }, prevKv: false }],
  };
  expect(describeCommand(txn)).toBe(
    String.raw`compare:{key:"a"} success:{request_put:{key:"\"\x0a\xff" value_size:6}} failure:{request_delete_range:{key:"b" range_end:"\x00"}}`,
  );
});

it('long keys, long lists and deep nesting are cut', () => {
  const long = put('k'.repeat(100_000));
  let txn: TxnCommand = { type: 'txn', compares: [], success: [], failure: [] };
  for (let depth = 0; depth < 1000; depth++) {
    txn = { ...txn, success: [txn, ...Array<PutCommand>(100).fill(long)] };
  }
  expect(describeCommand(txn).length).toBeLessThan(4000);
});
