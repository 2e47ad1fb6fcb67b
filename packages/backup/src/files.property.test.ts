/**
 * Goal: any log file or file name is either parsed or refused as damaged, even if its digest matches, and the size of
 * the result is linear in the size of the input.
 */
import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { newSeeds } from '@kv/harness/campaign';
import { toIndex, toTerm, type Entry } from '@kv/raft';
import {
  lengthField,
  mutated,
  nestedMessage,
  randomBytes,
  randomFrom,
  randomMessage,
} from '@kv/wire/testing';
import { expect, it } from 'vitest';
import { DamagedFile } from './errors.js';
import { historyFolder, logName, parseName, type BackupFile } from './file-name.js';
import { encodeEntries, encodeTrailer, readLogFile } from './log-file.js';
import type { BackupTarget } from './target/target.js';

const SEEDS = newSeeds(50, 200);
const MOMENT = { index: 3, term: 1, checksum: 7, revision: 2, timeMs: 1000 };
const NAME = logName(historyFolder(0, 1), MOMENT, 0, 1);
const FILE = parseName(NAME, 0) as BackupFile;
const ENTRIES = [1, 2, 3].map((index): Entry => ({
  index: toIndex(index),
  term: toTerm(1),
  type: 'normal',
  data: Buffer.from('entry'),
}));
const VALID = Buffer.concat([
  encodeEntries(ENTRIES),
  encodeTrailer([{ ...MOMENT, untilMs: 0 }], MOMENT),
]);

const signed = (content: Uint8Array): Buffer =>
  Buffer.concat([content, createHash('sha256').update(content).digest()]);

/** Returns whether the file was accepted. */
async function check(bytes: Uint8Array, what: string, cut = 0): Promise<boolean> {
  const read = (): Readable => Readable.from([bytes.subarray(0, cut), bytes.subarray(cut)]);
  try {
    const { entries, marks } = await readLogFile({ read } as unknown as BackupTarget, FILE);
    expect(
      entries.map(({ index }) => index),
      what,
    ).toEqual([1, 2, 3]);
    expect(marks.length, what).toBeLessThanOrEqual(bytes.length / 2);
    return true;
  } catch (error) {
    expect(error, what).toBeInstanceOf(DamagedFile);
    return false;
  }
}

it('random and damaged log files', async () => {
  for (const seed of SEEDS) {
    const random = randomFrom(seed);
    const what = `seed ${seed}`;
    expect(await check(signed(VALID), what, random(VALID.length + 32))).toBe(true);
    const damaged = mutated(random, signed(VALID));
    expect(await check(damaged, what), what).toBe(signed(VALID).equals(damaged));
    for (const content of [
      mutated(random, VALID),
      randomMessage(random),
      randomBytes(random, 30),
    ]) {
      await check(signed(content), what);
    }
  }
});

it.each([
  ['many marks', Buffer.from('1200'.repeat(20_000), 'hex'), true],
  ['many entries', Buffer.from('0a00'.repeat(20_000), 'hex'), false],
  ['a deep mark', nestedMessage([2], 20_000), true],
  ['groups that never end', Buffer.alloc(20_000, 0x4b), false],
  [
    'a mark with a number of 64 bits',
    lengthField(2, Buffer.from('08ffffffffffffffffff01', 'hex')),
    false,
  ],
  ['an entry of 4 GiB', Buffer.from('0affffffff0f', 'hex'), false],
])('%s', async (what, more, isAccepted) => {
  expect(await check(signed(Buffer.concat([VALID, more])), what)).toBe(isAccepted);
});

it('a damaged name is ignored, or gives exact numbers', () => {
  const names = [
    NAME.replace('-1-', `-${'9'.repeat(400)}-`),
    NAME.replace('0000000000000003', '9'.repeat(16)),
  ];
  for (const seed of SEEDS) {
    names.push(Buffer.from(mutated(randomFrom(seed), Buffer.from(NAME))).toString());
  }
  for (const name of names) {
    const numbers = Object.values(parseName(name, 0) ?? {}).filter(
      (value) => typeof value === 'number',
    );
    expect(
      numbers.filter((value) => !Number.isSafeInteger(value)),
      name,
    ).toEqual([]);
  }
});
