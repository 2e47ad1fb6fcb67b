/** What every storage engine must do, as cases for any test runner. */
import { deepStrictEqual, strictEqual } from 'node:assert/strict';
import { bytesOf, textOf } from '../keys.js';
import { partsOf } from '../listing.js';
import type { Listing, Pair, StorageEngine } from '../port.js';

export interface EngineHarness {
  open(): Promise<StorageEngine>;
  /** Simulates a crash now, and opens what it has left. */
  crash(engine: StorageEngine): Promise<StorageEngine>;
}

export interface EngineCase {
  readonly name: string;
  run(harness: EngineHarness): Promise<void>;
}

const change = (key: string, value?: string): Parameters<StorageEngine['write']>[0][number] => ({
  key: bytesOf(key),
  value: value === undefined ? undefined : bytesOf(value),
});

const valueOf = (engine: StorageEngine, key: string): string | undefined => {
  const value = engine.get(bytesOf(key));
  return value && textOf(value);
};

async function listed(listing: Listing<Pair>): Promise<string[]> {
  const found: string[] = [];
  for await (const part of partsOf(listing)) {
    for (const { key, value } of part) found.push(`${textOf(key)}=${textOf(value)}`);
  }
  return found;
}

export const engineContract: readonly EngineCase[] = [
  {
    name: 'reads what was written last, in the turn in which it is asked',
    async run(harness) {
      const engine = await harness.open();
      await engine.write([change('a', '1'), change('b', ''), change('a', '2'), change('c', '3')]);
      await engine.write([change('c'), change('none')]);
      const found = ['a', 'b', 'c', 'none'].map((key) => valueOf(engine, key));
      deepStrictEqual(found, ['2', '', undefined, undefined]);
      await engine.close();
    },
  },
  {
    name: 'returns bytes that belong to the caller',
    async run(harness) {
      const engine = await harness.open();
      await engine.write([change('a', '1'), change('b', '2')]);
      const first = engine.get(bytesOf('a'));
      strictEqual(valueOf(engine, 'b'), '2');
      strictEqual(first && textOf(first), '1');
      first?.fill(0);
      strictEqual(valueOf(engine, 'a'), '1');
      await engine.close();
    },
  },
  {
    name: 'lists pairs and keys in the order of their bytes, from one up to another',
    async run(harness) {
      const engine = await harness.open();
      const keys = ['\0', '\0\0', 'a', 'a\0', 'a\x7f', 'a\x80', 'a\xff', 'b', '\xff'];
      await engine.write(keys.toReversed().map((key) => change(key, key)));
      const all = await listed(engine.pairs(bytesOf('\0'), bytesOf('\xff\xff')));
      deepStrictEqual(
        all,
        keys.map((key) => `${key}=${key}`),
      );
      const found: string[] = [];
      for await (const part of partsOf(engine.keys(bytesOf('a'), bytesOf('b')))) {
        found.push(...part.map(textOf));
      }
      deepStrictEqual(found, ['a', 'a\0', 'a\x7f', 'a\x80', 'a\xff']);
      await engine.close();
    },
  },
  {
    name: 'lists pairs as they were at the call, whatever is written before they are read',
    async run(harness) {
      const engine = await harness.open();
      const old = Array.from({ length: 5000 }, (_, i) => `k${String(i).padStart(4, '0')}`);
      await engine.write(old.map((key) => change(key, 'old')));
      const pairs = engine.pairs(bytesOf('k'), bytesOf('l'));
      await engine.write([change('k0000', 'new'), change('k4999'), change('k9', 'new')]);
      deepStrictEqual(
        await listed(pairs),
        old.map((key) => `${key}=old`),
      );
      await engine.close();
    },
  },
  {
    name: 'a crash leaves every write that has resolved, whole',
    async run(harness) {
      const engine = await harness.open();
      const value = '.'.repeat(100_000);
      for (let i = 0; i < 30; i++) {
        await engine.write([
          change(`a${i}`, value),
          change('last', String(i)),
          change(`b${i}`, 'b'),
        ]);
      }
      const survivor = await harness.crash(engine);
      strictEqual(valueOf(survivor, 'last'), '29');
      for (let i = 0; i < 30; i++) {
        deepStrictEqual(
          [valueOf(survivor, `a${i}`)?.length, valueOf(survivor, `b${i}`)],
          [1e5, 'b'],
        );
      }
      await survivor.compact();
      strictEqual(valueOf(survivor, 'a7')?.length, 1e5);
      await survivor.close();
    },
  },
];
