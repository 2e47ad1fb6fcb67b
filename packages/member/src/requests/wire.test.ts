/** Compares the hand-written protobuf reader and writer with the generated codecs, on valid and on malformed input. */
import { bufferOver, counterFromHalves, counterFromInt64, hexOf, signedFromHalves } from '@kv/base';
import { PutRequest, RangeRequest, TxnRequest } from '@kv/proto';
import { InternalRaftRequest } from '@kv/proto/internal';

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decodeCommand, ownSequence, RequestField, spliceEntry } from './entry-codec.js';
import { decodePut, decodeRange, decodeTxn } from './kv-codec.js';
import type { MemberId } from '../ports/ids.js';
import { RequestIds } from './request-id.js';

const int64 = fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n });
const edges = fc.constantFrom(0n, 1n, -1n, 2n ** 31n, 2n ** 53n, 2n ** 63n - 1n, -(2n ** 63n));
const anyInt64 = fc.oneof(int64, edges);
const smallBytes = fc.uint8Array({ maxLength: 40 });

describe('int64', () => {
  it('counters saturate, identifiers do not', () => {
    for (const [value, counter] of [
      [0n, 0],
      [-1n, -1],
      [2n ** 53n - 1n, Number.MAX_SAFE_INTEGER],
      [2n ** 53n, Number.MAX_SAFE_INTEGER],
      [2n ** 63n - 1n, Number.MAX_SAFE_INTEGER],
      [-(2n ** 63n), -Number.MAX_SAFE_INTEGER],
    ] as const) {
      expect(counterFromInt64(value)).toBe(counter);
      const low = Number(BigInt.asUintN(32, value));
      const high = Number(BigInt.asUintN(64, value) >> 32n);
      expect(counterFromHalves(low, high)).toBe(counter);
      expect(signedFromHalves(low, high)).toBe(value);
    }
    expect(hexOf(-1n)).toBe('ffffffffffffffff');
    expect(hexOf(0x8a0a11c6194fc77n)).toBe('8a0a11c6194fc77');
  });
});

describe('requests', () => {
  it('a put is read as the generated decoder reads it', async () => {
    const anyPut = fc.record({
      key: smallBytes,
      value: smallBytes,
      lease: anyInt64,
      prevKv: fc.boolean(),
      ignoreValue: fc.boolean(),
      ignoreLease: fc.boolean(),
    });
    await fc.assert(
      fc.property(anyPut, (message) => {
        const bytes = bufferOver(PutRequest.encode(message).finish());
        const command = decodePut(bytes, 0, bytes.length);
        expect({ ...command, value: Buffer.from(command.value) }).toEqual({
          type: 'put',
          key: Buffer.from(message.key).toString('latin1'),
          value: Buffer.from(message.value),
          lease: message.lease,
          prevKv: message.prevKv,
          ignoreValue: message.ignoreValue,
          ignoreLease: message.ignoreLease,
        });
      }),
    );
  });

  it('a range is read as the generated decoder reads it', async () => {
    const anyRange = fc.record({
      key: fc.uint8Array({ minLength: 1, maxLength: 9 }),
      limit: anyInt64,
      revision: anyInt64,
      serializable: fc.boolean(),
      keysOnly: fc.boolean(),
      countOnly: fc.boolean(),
      minModRevision: anyInt64,
      maxModRevision: anyInt64,
      minCreateRevision: anyInt64,
      maxCreateRevision: anyInt64,
    });
    await fc.assert(
      fc.property(anyRange, (fields) => {
        const message = RangeRequest.create(fields);
        const bytes = bufferOver(RangeRequest.encode(message).finish());
        const command = decodeRange(bytes, 0, bytes.length);
        expect(command).toMatchObject({
          revision: counterFromInt64(fields.revision),
          serializable: fields.serializable,
          query: {
            range: { type: 'single', key: Buffer.from(fields.key).toString('latin1') },
            limit: counterFromInt64(fields.limit),
            keysOnly: fields.keysOnly,
            countOnly: fields.countOnly,
            minModRevision: counterFromInt64(fields.minModRevision),
            maxModRevision: counterFromInt64(fields.maxModRevision),
            minCreateRevision: counterFromInt64(fields.minCreateRevision),
            maxCreateRevision: counterFromInt64(fields.maxCreateRevision),
          },
        });
      }),
    );
  });

  it('any bytes are read, or refused as the generated decoder refuses them', async () => {
    const codecs = [
      [decodePut, PutRequest],
      [decodeRange, RangeRequest],
      [decodeTxn, TxnRequest],
    ] as const;
    const accepts = (decode: () => unknown): boolean => {
      try {
        decode();
        return true;
      } catch (error) {
        expect((error as Error).name).toMatch(/^(WireError|Error)$/);
        return false;
      }
    };
    // Favour bytes that are valid tags, lengths and group ends, so that many of the messages are nearly valid.
    const byte = fc.oneof(fc.nat({ max: 255 }), fc.nat({ max: 0x2f }), fc.constantFrom(0x80, 0xff));
    await fc.assert(
      fc.property(fc.array(byte, { maxLength: 40 }), (garbage) => {
        const bytes = Buffer.from(garbage);
        for (const [decode, codec] of codecs) {
          expect(accepts(() => decode(bytes, 0, bytes.length))).toBe(
            accepts(() => codec.decode(bytes)),
          );
        }
      }),
      { numRuns: 3000 },
    );
  });
});

describe('entries', () => {
  const ids = new RequestIds(0x8e9e05c52164694dn as MemberId, 1_700_000_000_000);

  it('are what etcd reads: header with the id, and the request as it came', async () => {
    await fc.assert(
      fc.property(smallBytes, smallBytes, (key, value) => {
        const request = PutRequest.encode(PutRequest.create({ key, value })).finish();
        const sequence = ids.next();
        const entry = spliceEntry(ids, sequence, RequestField.put, request);
        const read = InternalRaftRequest.decode(entry);
        expect(read.header?.ID).toBe(ids.full(sequence));
        expect(Buffer.from(read.put?.value ?? [])).toEqual(Buffer.from(value));
        expect(ownSequence(ids, entry)).toBe(sequence);
        expect(decodeCommand(entry)).toMatchObject({ type: 'put' });
      }),
    );
  });

  it('of another member, or with an id of the old kind, are told apart', () => {
    const other = new RequestIds(0x1234n as MemberId, 1_700_000_000_000);
    const entry = spliceEntry(other, other.next(), RequestField.put, new Uint8Array(0));
    expect(ownSequence(ids, entry)).toBeUndefined();
    const sequence = ids.next();
    const legacy = InternalRaftRequest.encode(
      InternalRaftRequest.create({ ID: ids.full(sequence), leaseRevoke: { ID: 7n } }),
    ).finish();
    expect(ownSequence(ids, bufferOver(legacy))).toBe(sequence);
    expect(decodeCommand(bufferOver(legacy))).toEqual({ type: 'leaseRevoke', id: 7n });
  });

  it('ids are etcd’s: 16 bits of the member, then a clock and a count', () => {
    const first = ids.full(ids.next());
    expect(first >> 48n).toBe(0x694dn);
    expect(ids.full(ids.next()) - first).toBe(1n);
    expect(ids.leaseId()).toBeGreaterThan(0n);
  });
});
