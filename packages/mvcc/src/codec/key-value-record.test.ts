/**
 * Goal: a KeyValue message from another store becomes the same record that this store would have written. Method:
 * compare the two, for canonical messages and for equivalent ones in another encoding.
 */
import { Buffer } from 'node:buffer';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { key } from '../../test/scratch.js';
import type { LeaseId } from '../model.js';
import { KeyValueRecord } from './key-value-record.js';
import { RecordEncoder, type EncodedRecord } from './record.js';

const encoder = new RecordEncoder();
const record = new KeyValueRecord();
const seq = 300;
const main = 7000;
const sub = 3;

/** Converts a message that lies in the middle of a larger buffer into a record. */
function made(message: Uint8Array, isTombstone: boolean): unknown {
  const bytes = Buffer.concat([Buffer.alloc(5, 0xff), message, Buffer.alloc(5, 0xff)]);
  record.read(seq, { main, sub, isTombstone, bytes, start: 5, end: bytes.length - 5 });
  const into = new Uint8Array(record.headBytes + record.tailBytes + 9);
  const checksum = record.write(into, 9);
  const head = Buffer.from(into.subarray(9, 9 + record.headBytes)).toString('hex');
  return { head, tail: Buffer.from(into.subarray(9 + record.headBytes)).toString('hex'), checksum };
}

const expected = ({ head, tail, checksum }: EncodedRecord): unknown => ({
  head: Buffer.from(head).toString('hex'),
  tail: Buffer.from(tail).toString('hex'),
  checksum,
});

const name = fc
  .uint8Array({ minLength: 1, maxLength: 300 })
  .map((bytes) => key(Buffer.from(bytes).toString('latin1')));
const lease = fc.oneof(fc.constant(0n), fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }));

it('a put is the same record, with or without value and lease', async () => {
  await fc.assert(
    fc.property(
      name,
      fc.uint8Array({ maxLength: 300 }),
      fc.integer({ min: 1, max: main }),
      fc.integer({ min: 1, max: 2 ** 40 }),
      lease,
      (of, value, created, version, id) => {
        const put = encoder.put(seq, of, value, main, sub, created, version, id as LeaseId);
        expect(made(put.keyValue, false)).toEqual(expected(put));
        // The result must be the same if the message has an unknown field, or if its value comes first.
        const unknown = Uint8Array.of(0x7a, 1, 9);
        expect(made(Buffer.concat([put.keyValue, unknown]), false)).toEqual(expected(put));
        const early = Buffer.concat([Uint8Array.of(0x2a, 1, 9), put.keyValue]);
        if (value.length > 0) expect(made(early, false)).toEqual(expected(put));
      },
    ),
    { seed: 5 },
  );
});

it('a tombstone is the same record, whatever else the message says', async () => {
  await fc.assert(
    fc.property(name, (of) => {
      const tombstone = encoder.tombstone(seq, of, main, sub);
      expect(made(tombstone.keyValue, true)).toEqual(expected(tombstone));
      const more = Buffer.concat([tombstone.keyValue, Uint8Array.of(0x18, 7)]);
      expect(made(more, true)).toEqual(expected(tombstone));
    }),
    { seed: 5 },
  );
});

it('a number that is longer than it has to be is written anew', () => {
  const put = encoder.put(seq, key('k'), Uint8Array.of(1), main, sub, 5, 6, 0n as LeaseId);
  const at = put.keyValue.indexOf(0x10) + 1;
  const long = [...put.keyValue];
  long.splice(at, 1, 0x85, 0x00);
  expect(made(Uint8Array.from(long), false)).toEqual(expected(put));
});

it('what is no message is refused', () => {
  expect(() => made(Uint8Array.of(0x0a, 9, 1), false)).toThrow('the end');
});
