/** Goal: a flood of writes that are slow to apply delays another client's write by one of them at most. Method: a member on a simulated clock. */
import { PutRequest, TxnRequest, kvService } from '@kv/proto';
import { expect, it, onTestFinished } from 'vitest';
import { MemoryMember } from '../../testing/memory-member.js';

const bytes = (text: string): Uint8Array => Buffer.from(text);

it('lets a small write pass the costly ones that came before it', async () => {
  const member = await MemoryMember.open();
  onTestFinished(() => member.stop());
  const put = (key: string) => PutRequest.create({ key: bytes(key), value: bytes('v') });
  await Promise.all(
    Array.from({ length: 300 }, (_, n) => member.call(kvService.put, put(`a${n}`))),
  );
  const compare = { key: bytes('a'), rangeEnd: bytes('b'), target: 3, result: 0 };
  const costly = TxnRequest.fromPartial({
    compare: Array.from({ length: 127 }, () => ({
      ...compare,
      targetUnion: { $case: 'value', value: bytes('v') },
    })),
    success: [{ request: { $case: 'requestPut', value: put('costly') } }],
  });
  const flood = Array.from({ length: 10 }, () => member.call(kvService.txn, costly));
  const small = await member.call(kvService.put, put('small'));
  expect(small.header?.revision).toBeLessThanOrEqual(301n + 2n);
  expect((await Promise.all(flood)).every(({ succeeded }) => succeeded)).toBe(true);
});
