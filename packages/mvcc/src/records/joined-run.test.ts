/**
 * Goal: verifying a buffer of consecutive records with one combined checksum gives the same result as verifying each
 * record. Method: damage each byte of a buffer in turn, and combine the checksums of random pieces.
 */
import { crc32c } from '@kv/wire/crc32c';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { HeadReader, RecordEncoder } from '../codec/record.js';
import { joinChecksums } from './join-checksums.js';
import { JoinedRun } from './joined-run.js';
import type { Key, LeaseId } from '../model.js';
import { RecordRun } from './record-run.js';

it('joins checksums to that of all pieces', async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 3000 }), fc.nat(3000), (bytes, at) => {
      const cut = Math.min(at, bytes.length);
      const [first, second] = [crc32c(bytes, 0, cut), crc32c(bytes, cut)];
      expect(joinChecksums(first, second, bytes.length - cut)).toBe(crc32c(bytes));
    }),
  );
});

const encoder = new RecordEncoder();
const records = Array.from({ length: 6 }, (_, i) => {
  const key = `key ${i}` as Key;
  return i === 3
    ? encoder.tombstone(10 + i, key, 300 + i, 0)
    : encoder.put(10 + i, key, new Uint8Array(7 * i), 300 + i, 0, 300, 1, BigInt(i) as LeaseId);
});

const walk = (run: JoinedRun | RecordRun): readonly number[] | string => {
  const seqs: number[] = [];
  try {
    while (run.next()) seqs.push(run.seq);
    return seqs;
  } catch (error) {
    return String(error);
  }
};

describe.each([
  ['with tails', true],
  ['of heads', false],
])('a run %s', (_, withTails) => {
  const bytes = Buffer.concat(
    records.flatMap(({ head, tail }) => (withTails ? [head, tail] : [head])),
  );
  const single = (damaged: Uint8Array): RecordRun =>
    withTails
      ? RecordRun.records(new HeadReader(), damaged, 9, 'here')
      : RecordRun.heads(new HeadReader(), damaged, 9, 'here');

  it('gives all records', () => {
    expect(walk(new JoinedRun(new HeadReader(), bytes, withTails, 9, 'here'))).toHaveLength(6);
  });

  it('names the damaged record', () => {
    for (let at = 0; at < bytes.length; at++) {
      const damaged = Buffer.from(bytes);
      damaged[at] = (damaged[at] ?? 0) ^ (1 << (at % 8));
      const found = walk(new JoinedRun(new HeadReader(), damaged, withTails, 9, 'here'));
      expect(found).toBe(walk(single(damaged)));
      expect(found).toContain('here');
    }
  });
});
