/**
 * Goal: packing frees the buffers that a few surviving keys hold, and changes nothing that can be read. Method: two indexes get the same
 * seeded changes, and one is packed between them.
 */
import { effort, runSeed } from '@kv/harness/campaign';
import { expect, it } from 'vitest';
import { key } from '../../test/scratch.js';
import { seededRandom } from '../../test/seeded-random.js';
import type { Key } from '../model.js';
import { KeyIndex } from './key-index.js';

const KEYS = 20_000;
const MIB = 1024 * 1024;

function contentsOf(index: KeyIndex): string {
  const parts: unknown[] = [];
  index.walk(key(''), undefined, (entry) => {
    parts.push(index.key(entry).slice(0, 6), index.created(entry), index.version(entry));
    index.forEachRevision(entry, (main, seq) => parts.push(main, seq));
    return true;
  });
  return parts.join();
}

it.each(effort === 0 ? [50] : [1, 50])(
  'follows the live keys when %i in 100 survive',
  (percent) => {
    const random = seededRandom(runSeed + percent);
    const [packed, plain] = [new KeyIndex(), new KeyIndex()];
    const name = (n: number): Key =>
      key(
        String(n)
          .padStart(6, '0')
          .padEnd(900 + 200 * (n % 2), 'x'),
      );
    let seq = 0;
    const put = (n: number): void => {
      seq++;
      for (const index of [packed, plain]) index.put(name(n), seq, seq);
    };
    const drop = (n: number): void => {
      if (plain.liveSeq(name(n)) === 0) return;
      seq++;
      for (const index of [packed, plain]) {
        index.remove(name(n), seq, seq);
        index.compact(index.find(name(n)), seq + 1);
      }
    };
    for (let n = 0; n < 2 * KEYS; n++) put((n * 7919) % KEYS);
    expect(packed.packSlice()).toBe('done');
    const fullBytes = packed.byteLength;
    for (let n = 0; n < KEYS; n++) if (random(100) >= percent) drop(n);
    let [slices, last] = [0, KEYS];
    for (; packed.packSlice() === 'more'; slices++) {
      expect(packed.byteLength).toBeLessThan(fullBytes + 6 * MIB);
      // An append uses the path that the previous one has left.
      put(last++);
      put(random(KEYS));
      drop(random(KEYS));
      put(last++);
    }
    packed.verify();
    expect(contentsOf(packed) === contentsOf(plain)).toBe(true);
    expect(slices).toBeGreaterThan(1);
    expect(plain.byteLength).toBeGreaterThan(0.7 * fullBytes);
    expect(packed.byteLength).toBeLessThan((1.3 * fullBytes * percent) / 100 + MIB);
  },
  60_000,
);
