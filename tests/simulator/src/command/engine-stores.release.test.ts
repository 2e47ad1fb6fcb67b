/**
 * Goal: clusters on storage engines keep every promise, too, whatever is in memory when power fails. Method: the simulator, with all of
 * `@kv/engine` above an engine on the simulated disk; engines that break their contract must be found. More: `npm run sim -- --engine rocksdb`.
 */
import type { StorageEngine } from '@kv/engine';
import { fixedThenNewSeeds, scaled } from '@kv/harness/campaign';
import { simulate, Statistics, type FaultKind } from '../index.js';
import { expect, test } from 'vitest';
import { engineStores, SIMULATED_ENGINES, type ChangeEngine } from './engine-stores.js';

test.each(SIMULATED_ENGINES)(
  'clusters on %s keep every promise',
  { timeout: scaled(600_000) },
  async (engine) => {
    const total = new Statistics();
    for (const seed of fixedThenNewSeeds(5, 10)) {
      const { violation, lines, statistics } = await simulate(seed, {
        openStore: engineStores([engine]),
        always: new Map<FaultKind, number>([['powerCut', 1500]]),
      });
      expect(violation, `seed ${seed}\n${lines.join('\n')}`).toBeUndefined();
      total.add(statistics);
    }
    expect(total.transfers).toBeGreaterThan(0);
  },
);

/** An engine that is this one but for its writes. */
function writing(engine: StorageEngine, write: StorageEngine['write']): StorageEngine {
  return {
    get: (key) => engine.get(key),
    write,
    pairs: (from, to) => engine.pairs(from, to),
    keys: (from, to) => engine.keys(from, to),
    compact: () => engine.compact(),
    close: () => engine.close(),
  };
}

test.each<readonly [string, ChangeEngine]>([
  [
    'writes half of a batch first',
    (engine) =>
      writing(engine, async (changes) => {
        const half = changes.length >> 1;
        // A seed has only some dozens of writes, so the first half is repeated: the power must fail before the second.
        for (let n = 0; n <= 10; n++) await engine.write(changes.slice(0, half));
        await engine.write(changes.slice(half));
      }),
  ],
  [
    'says that a write is durable before it is',
    (engine) => {
      let last = Promise.resolve();
      return writing(engine, (changes) => {
        last = last.then(() => engine.write(changes));
        last.catch(() => undefined);
        return Promise.resolve();
      });
    },
  ],
])('an engine that %s is found', { timeout: 600_000 }, async (_, change) => {
  for (let seed = 1; seed <= 20; seed++) {
    const { violation } = await simulate(seed, {
      openStore: engineStores(SIMULATED_ENGINES, change),
      always: new Map<FaultKind, number>([['powerCut', 500]]),
    });
    if (violation === undefined) continue;
    expect(violation.kind).not.toBe('liveness');
    return;
  }
  expect.fail('20 seeds did not find it');
});
