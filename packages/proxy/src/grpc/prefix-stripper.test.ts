/** Goal: a response that is rewritten in parts keeps its length, and decodes as the one that is rewritten whole, wherever it is cut. */
import { newSeeds } from '@kv/harness/campaign';
import {
  DeleteRangeResponse,
  KeyValue,
  kvService,
  PutResponse,
  RangeResponse,
  TxnResponse,
} from '@kv/proto';
import type { Codec, ResponseOp } from '@kv/proto';
import { RpcError } from '@kv/rpc';
import { randomFrom, type Random } from '@kv/wire/testing';
import { expect, it } from 'vitest';
import { namespaceTranslations } from './namespace.js';

const SEEDS = newSeeds(25, 100);

function responsesOf(random: Random, prefix: string) {
  const pair = (): KeyValue => {
    const key = Buffer.from(prefix + 'k'.repeat([0, 1, 126, 127, 128, 300][random(6)] ?? 0));
    return KeyValue.create({ key, value: Buffer.alloc(random(200), 0x0a), lease: -1n });
  };
  const pairs = (): KeyValue[] => Array.from({ length: random(4) }, pair);
  const header = { clusterId: 2n ** 63n, memberId: 1n, revision: 300n, raftTerm: 2n };
  const range = () => RangeResponse.create({ header, kvs: pairs(), more: true, count: 1000n });
  const put = () => PutResponse.create({ header, prevKv: pair() });
  const deleteRange = () => DeleteRangeResponse.create({ header, deleted: 3n, prevKvs: pairs() });
  const operations: readonly (() => ResponseOp['response'])[] = [
    () => ({ $case: 'responseRange', value: range() }),
    () => ({ $case: 'responsePut', value: put() }),
    () => ({ $case: 'responseDeleteRange', value: deleteRange() }),
    () => ({ $case: 'responseTxn', value: txn() }),
  ];
  const txn = (): TxnResponse => {
    const responses = Array.from({ length: random(5) }, () => ({
      response: operations[random(4)]?.(),
    }));
    return TxnResponse.create({ header, succeeded: true, responses });
  };
  return { range, put, deleteRange, txn };
}

it('any response, cut anywhere, decodes without the namespace', () => {
  for (const seed of SEEDS) {
    const random = randomFrom(seed);
    const prefix = 'n'.repeat([1, 2, 3, 127, 128, 129, 130, 131, 400][random(9)] ?? 1);
    const responses = responsesOf(random, prefix);
    for (const name of ['range', 'put', 'deleteRange', 'txn'] as const) {
      const codec = kvService[name].response as Codec<unknown>;
      const translation = namespaceTranslations(prefix).get(kvService[name].path);
      const rewrite = translation?.responseInParts?.();
      if (rewrite === undefined) throw new Error(`${name} is not rewritten in parts`);
      const whole = codec.encode(responses[name]());
      const parts: Uint8Array[] = [];
      for (let at = 0; at < whole.length;) {
        parts.push(rewrite(whole.subarray(at, (at += 1 + random(random(2) === 0 ? 3 : 500)))));
      }
      const rewritten = Buffer.concat(parts);
      expect(rewritten.length, `seed ${seed}`).toBe(whole.length);
      expect(rewritten.includes('n'.repeat(Math.max(3, prefix.length)))).toBe(false);
      const canonical = Buffer.from(codec.encode(codec.decode(rewritten)));
      expect(canonical.equals(translation?.response?.(whole) ?? whole), `seed ${seed}`).toBe(true);
    }
  }
});

it('a key that is shorter than the namespace is an error', () => {
  const rewrite = namespaceTranslations('long').get(kvService.range.path)?.responseInParts?.();
  const response = RangeResponse.create({ kvs: [KeyValue.create({ key: Buffer.from('k') })] });
  expect(() => rewrite?.(kvService.range.response.encode(response))).toThrow(RpcError);
});
