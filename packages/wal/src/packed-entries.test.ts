// Goal: packed entries come back as they were put in, whatever is truncated or released. Method: a naive array beside them.
import { runSeed, scaled } from '@kv/harness/campaign';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { toIndex, type Entry, type EntryType } from '@kv/raft';
import { entry } from '../test/support.js';
import { PackedEntries } from './packed-entries.js';

const types: readonly EntryType[] = ['normal', 'confChange', 'confChangeV2'];
const SIZES: readonly number[] = [0, 1, 300, 9000, 100_000, 300_000];

const command = fc.record({
  kind: fc.constantFrom('push', 'push', 'push', 'truncate', 'release'),
  amount: fc.nat(20),
  bytes: fc.constantFrom(...SIZES),
});

describe('packed entries', () => {
  it('equal a naive array under pushes, truncations and releases', async () => {
    console.log(`packed entries: KV_SEED=${runSeed}`);
    await fc.assert(
      fc.property(fc.array(command, { maxLength: 30 }), (commands) => {
        const packed = new PackedEntries(toIndex(7));
        let model: Entry[] = [];
        let next = 7;
        for (const [round, { kind, amount, bytes }] of commands.entries()) {
          if (kind === 'push') {
            const data = new Uint8Array(bytes).fill(round + 1);
            const added = entry(next, round + 1, data, types[round % 3]);
            packed.push(added);
            model.push({ ...added, data: data.slice() });
            if (bytes < 10_000) data.fill(0);
            next++;
          } else if (kind === 'truncate') {
            const from = Math.max(next - amount, model[0]?.index ?? next);
            packed.truncate(toIndex(from));
            model = model.filter(({ index }) => index < from);
            next = from;
          } else {
            const through = (model[0]?.index ?? next) + amount - 1;
            packed.releaseThrough(toIndex(Math.min(through, next - 1)));
            model = model.filter(({ index }) => index > through);
          }
          expect(packed.next).toBe(next);
          for (const one of model) {
            expect(packed.term(one.index)).toBe(one.term);
            expect(packed.get(one.index)).toEqual(one);
          }
          expect(packed.get(toIndex(next))).toBeUndefined();
        }
      }),
      { seed: runSeed, numRuns: scaled(15, 60) },
    );
  });

  it.each([
    ['keep a large one as it is', new Uint8Array(20_000), true],
    ['copy a small one', new Uint8Array(10_000), false],
    ['copy a part of larger memory', new Uint8Array(64_000).subarray(0, 20_000), false],
  ])('%s', (_, data, isKept) => {
    const packed = new PackedEntries(toIndex(1));
    packed.push(entry(1, 1, data));
    expect(packed.get(toIndex(1))?.data.buffer === data.buffer).toBe(isKept);
  });

  it('what was given out keeps its bytes when its place is taken by another entry', () => {
    const packed = new PackedEntries(toIndex(1));
    packed.push(entry(1, 1, 'kept'));
    packed.push(entry(2, 1, 'lost'));
    const lost = packed.get(toIndex(2));
    packed.truncate(toIndex(2));
    packed.push(entry(2, 2, 'new!'));
    expect([lost?.data, packed.get(toIndex(2))?.data]).toEqual([
      new TextEncoder().encode('lost'),
      new TextEncoder().encode('new!'),
    ]);
  });
});
