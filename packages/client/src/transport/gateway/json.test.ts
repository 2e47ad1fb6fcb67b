/** Goal: no value changes on its way through the gateway's JSON. Method: random messages go there and back, and malformed JSON is refused. */
import { KeyValue, TxnRequest } from '@kv/proto/kv';
import { WatchResponse } from '@kv/proto/watch';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { fromJson, toJson } from './json.js';
import { responseBytes } from './messages.js';
import { ROUTES } from './routes.js';

const int64 = fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n });

test('bytes and 64-bit numbers survive the round trip', async () => {
  const pair = fc.record({ key: fc.uint8Array(), value: fc.uint8Array(), lease: int64 });
  await fc.assert(
    fc.property(fc.array(pair), fc.bigInt({ min: 0n, max: 2n ** 64n - 1n }), (pairs, memberId) => {
      const events = pairs.map((kv) => ({ type: 1 as const, kv: KeyValue.create(kv) }));
      const message = WatchResponse.create({ header: { memberId }, watchId: -1n, events });
      const json = JSON.stringify(toJson('WatchResponse', WatchResponse.encode(message).finish()));
      expect(WatchResponse.decode(fromJson('WatchResponse', JSON.parse(json)))).toEqual(message);
    }),
  );
});

test('a member of a oneof is sent even if it is zero', () => {
  const request = TxnRequest.create({
    compare: [{ key: Uint8Array.of(0xff), targetUnion: { $case: 'version', value: 0n } }],
  });
  expect(toJson('TxnRequest', TxnRequest.encode(request).finish())).toEqual({
    compare: [{ key: '/w==', version: '0' }],
  });
});

const put = ROUTES.get('/etcdserverpb.KV/Put');

test.each([
  [200, '<html>Please log in</html>', 2],
  [200, '{"header":{"revision":9007199254740993}}', 2],
  [200, '{"header":{"revision":"9223372036854775808"}}', 2],
  [200, '{"prev_kv":{"key":"*"}}', 2],
  [403, '{"code":403,"message":"Forbidden"}', 2],
  [502, 'Bad Gateway', 14],
])('status %i with %s proves nothing about the outcome', (status, text, grpcCode) => {
  expect(() => put && responseBytes(put, text, Infinity, status)).toThrow(
    expect.objectContaining({ grpcCode, isLocal: true, httpStatus: status }),
  );
});
