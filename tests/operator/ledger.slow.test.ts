/** The campaign is only as good as its judge, so these tests feed the ledger histories whose verdict is known. */
import { expect, test } from 'vitest';
import { Ledger } from './ledger.js';

/** Acknowledges one write after another at these revisions, and returns them as a store. */
function write(
  ledger: Ledger,
  revisions: readonly number[],
  origin = 'first',
): Map<string, number> {
  return new Map(
    revisions.map((revision) => {
      const key = ledger.newKey();
      ledger.record({ by: 'response', machine: 'm1', key, origin, revision });
      return [key, revision];
    }),
  );
}

const upTo = (store: ReadonlyMap<string, number>, last: number): [string, number][] =>
  [...store].filter(([, revision]) => revision <= last);

test('finds a write that is missing, or has another revision', () => {
  const ledger = new Ledger();
  const store = write(ledger, [2, 3, 4]);
  expect(ledger.verify('m1', store, ledger.size)).toBe(0);
  expect(() => ledger.verify('m1', new Map(upTo(store, 3)), ledger.size)).toThrow(/is lost.*w\/3/);
  expect(() => ledger.verify('m1', store.set('w/2', 5), ledger.size)).toThrow(/is lost.*w\/2/);
});

test('an excuse covers only earlier writes above its revision', () => {
  const ledger = new Ledger();
  const before = write(ledger, [2, 3, 4]);
  ledger.excuse(3);
  const after = write(ledger, [4, 5]);
  const verify = (...store: [string, number][]): number =>
    ledger.verify('m1', new Map(store), ledger.size);
  expect(verify(...upTo(before, 3), ...after)).toBe(1);
  expect(() => verify(...upTo(before, 2), ...after)).toThrow(/is lost.*w\/2/);
  expect(() => verify(...upTo(before, 3), ...upTo(after, 4))).toThrow(/is lost.*w\/5/);
});

test('finds a revision that goes back, but accepts concurrent writes in any order', () => {
  const ledger = new Ledger();
  const [first, second] = [ledger.newKey(), ledger.newKey()];
  ledger.record({ by: 'response', machine: 'm1', key: first, origin: 'first', revision: 5 });
  ledger.record({ by: 'response', machine: 'm2', key: second, origin: 'first', revision: 4 });
  const store = new Map([[first, 5], [second, 4], ...write(ledger, [3])]);
  expect(ledger.verify('m1', store, 2)).toBe(0);
  expect(() => ledger.verify('m1', store, 3)).toThrow(/revisions do not go back/);
});

test('a second founding needs a known gap, which ends when the cluster is healthy', () => {
  const ledger = new Ledger();
  const store = write(ledger, [2, 3]);
  ledger.allowFounding();
  write(ledger, [2], 'second');
  ledger.assertNothingReported();
  expect(ledger.verify('m1', store, ledger.size)).toBe(1);
  ledger.settleOn('first');
  write(ledger, [2], 'third');
  expect(() => {
    ledger.assertNothingReported();
  }).toThrow(/no second founding/);
});

test('keeping a second founding does not excuse the writes of the first', () => {
  const ledger = new Ledger();
  write(ledger, [2, 3]);
  ledger.allowFounding();
  const store = write(ledger, [2], 'second');
  ledger.settleOn('second');
  expect(() => ledger.verify('m1', store, ledger.size)).toThrow(/is lost.*w\/1/);
});
