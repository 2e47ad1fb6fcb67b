/** Goal: any bytes are read or refused with a `WireError`, and no byte is looked at more than three times. */
import { fixedThenNewSeeds } from '@kv/harness/campaign';
import { expect, it } from 'vitest';
import { WireReader } from './reader.js';
import {
  countingReads,
  mutated,
  nestedMessage,
  randomBytes,
  randomFrom,
  randomMessage,
} from './testing.js';
import { WireError } from './wire-error.js';

const SEEDS = fixedThenNewSeeds(100, 300);

/** Reads as generated decoders do. The number of a field decides its type. */
function decode(reader: WireReader): void {
  while (!reader.done) {
    const tag = reader.fieldTag();
    const field = tag >>> 3;
    if (tag === 0x08) reader.counter();
    else if (tag === 0x10) reader.int64();
    else if ((tag & 7) !== 2 || field > 5) reader.skip(tag);
    else if (field === 5) reader.string();
    else {
      const outer = reader.enter();
      decode(reader);
      reader.leave(outer);
    }
  }
}

/** Returns whether the bytes were accepted. */
function check(bytes: Uint8Array, what: string): boolean {
  let reads = 0;
  const reader = new WireReader(countingReads(bytes, () => (reads += 1)));
  try {
    decode(reader);
    return true;
  } catch (error) {
    expect(error, what).toBeInstanceOf(WireError);
    return false;
  } finally {
    expect(reads, what).toBeLessThanOrEqual(3 * bytes.length);
    expect(reader.pos, what).toBeLessThanOrEqual(bytes.length);
  }
}

it('random and damaged messages', () => {
  const outcomes = new Set<boolean>();
  for (const seed of SEEDS) {
    const random = randomFrom(seed);
    const valid = randomMessage(random);
    for (const bytes of [valid, mutated(random, valid), randomBytes(random, random(40))]) {
      outcomes.add(check(bytes, `seed ${seed}`));
    }
  }
  expect(outcomes.size).toBe(2);
});

it.each([
  ['deep messages', nestedMessage([1], 20_000), false],
  ['messages as deep as is allowed', nestedMessage([1], 1000), true],
  ['groups that never end', new Uint8Array(50_000).fill(0x33), false],
  ['deep groups', new Uint8Array(20_000).fill(0x33, 0, 10_000).fill(0x34, 10_000), true],
  ['a number without end', new Uint8Array(50_000).fill(0x88), false],
  ['a length of 4 GiB', Uint8Array.of(0x0a, 0xff, 0xff, 0xff, 0xff, 0x0f), false],
])('%s', (what, bytes, isAccepted) => {
  expect(check(bytes, what)).toBe(isAccepted);
});
