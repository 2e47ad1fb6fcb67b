/** Goal: an application's mistake gets an error, and costs no watcher an event. Method: examples, and seeded wrong calls. */
import { makeMistakes, randomFrom } from '@kv/wire/testing';
import { beforeEach, expect, it, vi } from 'vitest';
import { key, rev, TestStore } from '../test/store.js';
import { AUTO_WATCH_ID, WatchHub, watchId, type WatchHubOptions } from './index.js';

const everything = {
  range: { type: 'all' },
  startRevision: rev(2),
  watchId: AUTO_WATCH_ID,
} as const;
const nothing = (): void => undefined;
const fail = (): never => {
  throw new Error('my mistake');
};

let store: TestStore;
beforeEach(() => {
  store = new TestStore();
});

const optionsOf = (onCatchUpNeeded = nothing): WatchHubOptions => ({
  history: store,
  revision: store.revision,
  envelopeBytes: () => 0,
  onCatchUpNeeded,
});

it('signals the streams when onCatchUpNeeded throws, and asks for the catch-up again', () => {
  store.write({ type: 'put', key: 'a' });
  const onCatchUpNeeded = vi.fn(nothing).mockImplementationOnce(fail);
  const onReady = vi.fn();
  const stream = new WatchHub(optionsOf(onCatchUpNeeded)).openStream({ onReady });
  expect(() => stream.create(everything)).toThrow('my mistake');
  expect(onReady).toHaveBeenCalledOnce();
  stream.tickProgress();
  expect(onCatchUpNeeded).toHaveBeenCalledTimes(2);
});

it('refuses an event whose pair is not encoded, and accepts the corrected revision', () => {
  const hub = new WatchHub(optionsOf());
  const events = store.write({ type: 'put', key: 'a' });
  const wrong = events.map((event) => ({ ...event, kv: { ...event.kv, encoded: 'a' as never } }));
  expect(() => hub.notify(store.revision, wrong)).toThrow('event.kv.encoded must be a Uint8Array');
  hub.notify(store.revision, events);
  expect(hub.revision).toBe(store.revision);
});

it.each([
  [2 ** 63, 'created'],
  [-(2 ** 63), 'refused'],
])('responds to the start revision %d, which a client can send', (revision, type) => {
  const stream = new WatchHub(optionsOf()).openStream({ onReady: nothing });
  stream.create({ ...everything, startRevision: rev(revision), watchId: watchId(-(2n ** 63n)) });
  expect(stream.take()?.type).toBe(type);
});

it.each([1, 2, 3, 4])('delivers every event once after the mistakes of seed %i', async (seed) => {
  const random = randomFrom(seed);
  const hub = new WatchHub(optionsOf());
  const witness = hub.openStream({ onReady: nothing });
  witness.create(everything);
  const anyId = () => watchId(BigInt(random(3)));
  let stream = hub.openStream({ onReady: nothing });
  const neverWorked = await makeMistakes(random, 1000, () => [hub.revision, hub.stats()], {
    construct: (maybe) => new WatchHub(maybe('options', optionsOf())),
    openStream: (maybe) => (stream = hub.openStream(maybe('options', { onReady: nothing }))),
    notify(maybe) {
      if (hub.revision === store.revision) store.write({ type: 'put', key: 'a' });
      hub.notify(
        maybe('revision', store.revision),
        maybe('event', store.ledger[store.revision] ?? []),
      );
    },
    notifyAgain: () => hub.notify(hub.revision, store.ledger[hub.revision] ?? []),
    notifyAhead: () => hub.notify(rev(hub.revision + 2), []),
    create: (maybe) =>
      stream.create(
        maybe('request|range', { ...everything, range: { type: 'single', key: key('a') } }),
      ),
    cancel: (maybe) => stream.cancel(maybe('id', anyId())),
    revoke: (maybe) => stream.revoke(maybe('id', anyId()), maybe('reason', 'denied')),
    revokeWhere: (maybe) => {
      stream.revokeWhere(maybe('reasonFor', () => undefined));
    },
    requestProgress: () => {
      stream.requestProgress();
    },
    take: () => stream.take(),
    close: () => {
      stream.close();
    },
    runCatchUp: () => hub.runCatchUp(),
  });
  expect(neverWorked).toEqual(['notifyAgain', 'notifyAhead']);
  const revisions: number[] = [];
  for (let response = witness.take(); response; response = witness.take()) {
    if (response.type === 'events')
      revisions.push(...response.batch.events.map(({ kv }) => kv.modRevision));
  }
  expect(revisions).toEqual(Array.from({ length: hub.revision - 1 }, (_, i) => i + 2));
});

it('lets the application reuse the range of a request', () => {
  store.write({ type: 'put', key: 'a' });
  const hub = new WatchHub(optionsOf());
  const stream = hub.openStream({ onReady: nothing });
  const range = { type: 'single' as const, key: key('a') };
  stream.create({ ...everything, range });
  range.key = key('b');
  while (hub.runCatchUp());
  expect([stream.take()?.type, stream.take()?.type]).toEqual(['created', 'events']);
  stream.close();
});
