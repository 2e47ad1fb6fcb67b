/** Goal: any header block is decoded or refused with an `HpackError`, no byte is read more than three times, and the result is bounded. */
import { fixedThenNewSeeds } from '@kv/harness/campaign';
import { countingReads, mutated, randomBytes, randomFrom } from '@kv/wire/testing';
import { expect, it } from 'vitest';
import { HpackDecoder, HpackError } from './decoder.js';
import { fieldBytes } from './tables.js';

const SEEDS = fixedThenNewSeeds(100, 300);
const LIMITS = { tableBytesMax: 4096, listBytesMax: 16 * 1024 };
/** The requests of RFC 7541 C.4, which use Huffman codes and the dynamic table. */
const VALID = [
  '828684418cf1e3c2e5f23a6ba0ab90f4ff',
  '828684be5886a8eb10649cbf',
  '828785bf408825a849e95ba97d7f8925a849e95bb8e8b4bf',
].map((hex) => Buffer.from(hex, 'hex'));

function check(
  decoder: HpackDecoder,
  bytes: Uint8Array,
  what: string,
): 'fields' | 'too long' | 'refused' {
  let reads = 0;
  const block = countingReads(Buffer.from(bytes), () => (reads += 1));
  try {
    const fields = decoder.decode(block, 0, bytes.length);
    const listBytes = (fields ?? []).reduce(
      (sum, { name, value }) => sum + fieldBytes(name, value),
      0,
    );
    expect(listBytes, what).toBeLessThanOrEqual(LIMITS.listBytesMax);
    return fields === undefined ? 'too long' : 'fields';
  } catch (error) {
    expect(error, what).toBeInstanceOf(HpackError);
    return 'refused';
  } finally {
    expect(reads, what).toBeLessThanOrEqual(3 * bytes.length + 2);
  }
}

it('random and damaged blocks, one after the other', () => {
  const outcomes = new Set<string>();
  for (const seed of SEEDS) {
    const random = randomFrom(seed);
    const decoder = new HpackDecoder(LIMITS);
    for (const valid of VALID) {
      const block = [valid, mutated(random, valid), randomBytes(random, random(200))][random(3)];
      const outcome = check(decoder, block ?? valid, `seed ${seed}`);
      outcomes.add(outcome);
      if (outcome === 'refused') break;
    }
  }
  expect(outcomes).toContain('fields');
  expect(outcomes).toContain('refused');
});

const hex = (text: string, count = 1): Buffer => Buffer.from(text.repeat(count), 'hex');
/** Adds a field with a value of 3,967 bytes to the table. */
const LARGE_ENTRY = Buffer.concat([hex('4001617f801e'), Buffer.alloc(3967, 'v')]);

it.each([
  ['references to one large entry', Buffer.concat([LARGE_ENTRY, hex('be', 30_000)]), 'too long'],
  ['entries that evict each other', hex('400000', 10_000), 'too long'],
  ['changes of the size of the table', hex('203fe11f', 10_000), 'fields'],
  [
    'a long Huffman code',
    Buffer.concat([hex('000161ff89c301'), Buffer.alloc(25_095), hex('07')]),
    'too long',
  ],
  ['a string of 32 GiB', hex('007fffffffff7f'), 'refused'],
  ['a number without end', hex('ff', 30_000), 'refused'],
])('%s', (what, block, outcome) => {
  expect(check(new HpackDecoder(LIMITS), block, what)).toBe(outcome);
});
