import type { LeaseId } from '@kv/lease';
import { keyToBytes, type Key } from '@kv/mvcc';
import { LeaseTimeToLiveResponse, ResponseHeader } from '@kv/proto';
import { LeaseInternalResponse } from '@kv/proto/internal';
import { expect, it } from 'vitest';
import { encodeTimeToLive, writeRemainingTime } from './lease-questions.js';

it.each([
  ['no keys', []],
  ['short, long and binary keys', ['a', '\0\x7f\x80\xff', 'b'.repeat(128), '\xe9'.repeat(20_000)]],
])('encodes the remaining time with %s as the generated encoder does', (_, texts) => {
  const keys = texts as Key[];
  const ID = -5n as LeaseId;
  const time = { ttlSeconds: -1, grantedTtlSeconds: 60, keys };
  const fields = { ID, TTL: -1n, grantedTTL: 60n, keys: keys.map(keyToBytes) };
  const header = ResponseHeader.create({ revision: 9n });
  const forClient = LeaseTimeToLiveResponse.encode({ ...fields, header }).finish();
  expect(encodeTimeToLive(header, ID, time).equals(forClient)).toBe(true);
  const forPeer = LeaseInternalResponse.encode({
    LeaseTimeToLiveResponse: { ...fields, header: undefined },
  }).finish();
  expect(Buffer.compare(writeRemainingTime(ID, time), forPeer)).toBe(0);
});
