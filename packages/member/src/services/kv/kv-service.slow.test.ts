/** Tests very large KV requests and responses through the services of a complete member. */
import { kvService, TxnRequest } from '@kv/proto';
import { RpcCode } from '@kv/rpc';
import { describe, expect, it } from 'vitest';
import { MemoryMember } from '../../testing/index.js';
import { deleteOp, deletion, put, putOp, range, txnOp } from '../../testing/requests.js';

describe('a large range', () => {
  it('is read in steps, between which others are served, at one revision', async () => {
    const m = await MemoryMember.open({ config: { maxRequestBytes: 4096 } });
    const get = (key: string, end = '') => m.call(kvService.range, range(key, end));
    const count = 25_000;
    for (let n = 0; n < count; n++) {
      m.begin(kvService.put, kvService.put.request.encode(put(`k${n}`, 'v')));
    }
    await m.clock.settle();
    const { header } = await get('k0');
    const request = range('k', 'l', { serializable: true });
    const large = m.begin(kvService.range, kvService.range.request.encode(request));
    expect(large.end).toBeUndefined();
    m.begin(kvService.deleteRange, kvService.deleteRange.request.encode(deletion('k', 'l')));
    await m.clock.settle();
    const answer = kvService.range.response.decode(large.response ?? new Uint8Array(0));
    expect([answer.kvs.length, answer.count]).toEqual([count, BigInt(count)]);
    expect(answer.header?.revision).toBe(header?.revision);
    expect((await get('k', 'l')).count).toBe(0n);
    await m.stop();
  });
});

describe('Txn', () => {
  it('192,000 operations in nested transactions are checked like a few', async () => {
    const wide = (count: number, op: (n: number) => TxnRequest['success'][number]) => ({
      success: Array.from({ length: count }, (_, n) => op(n)),
    });
    const deletions = wide(120, () => txnOp(wide(40, () => txnOp(wide(40, () => deleteOp('a'))))));
    const roomy = await MemoryMember.open({ config: { maxTxnOps: 256 } });
    const clash = TxnRequest.create({ success: [txnOp(deletions), putOp('a', '1')] });
    await expect(roomy.call(kvService.txn, clash)).rejects.toMatchObject({
      code: RpcCode.invalidArgument,
      message: 'etcdserver: duplicate key given in txn request',
    });
    await roomy.stop();
  });
});

describe('a response above 64 MiB', () => {
  it('is served, for a range and for the previous pairs of a deletion in a transaction', async () => {
    const big = await MemoryMember.open();
    const value = 'v'.repeat(1_000_000);
    for (let n = 0; n < 70; n++) await big.call(kvService.put, put(`k${n}`, value));
    expect((await big.call(kvService.range, range('k', 'l'))).kvs).toHaveLength(70);
    const request = {
      $case: 'requestDeleteRange',
      value: deletion('k', 'l', { prevKv: true }),
    } as const;
    const { responses } = await big.call(
      kvService.txn,
      TxnRequest.create({ success: [{ request }] }),
    );
    expect(responses[0]?.response?.value).toHaveProperty('prevKvs.length', 70);
    await big.stop();
  });
});
