/**
 * Tests when watchers are notified: at once for small changes, in a later event-loop iteration for large ones, and
 * never of changes from before their creation.
 */
import {
  MvccStore,
  type Key,
  type KeyRange,
  type LeaseId,
  type RequestResult,
  type Revision,
} from '@kv/mvcc';
import { MemoryBackend } from '@kv/mvcc/testing';
import { toTerm } from '@kv/raft';
import { AUTO_WATCH_ID, type WatchStream } from '@kv/watch';
import { beforeEach, describe, expect, it } from 'vitest';
import { ResponseHeaders } from '../../context/header.js';
import type { ClusterId, MemberId } from '../../ports/ids.js';
import { FakeClock } from '../../testing/index.js';
import { WatchEngine } from './watch-engine.js';

let clock: FakeClock;
let store: MvccStore;
let engine: WatchEngine;
let failures: unknown[];

beforeEach(async () => {
  clock = new FakeClock();
  failures = [];
  store = await MvccStore.open(new MemoryBackend());
  const headers = new ResponseHeaders(1n as ClusterId, 2n as MemberId, { term: toTerm(1) });
  engine = new WatchEngine(store, headers, clock, {
    fragmentBytesMax: 1024 * 1024,
    revisionBytesMax: Infinity,
    throttleMsMax: 50,
    onError: (error) => {
      failures.push(error);
    },
  });
});

/** A value size that is too large for watchers to be notified together with the response to the writer. */
const muchBytes = 64 * 1024;

function put(key: string, bytes = 1): RequestResult {
  const txn = store.begin();
  txn.beginRequest();
  txn.put(key as Key, new Uint8Array(bytes), 0n as LeaseId);
  const result = txn.endRequest();
  txn.end();
  return result;
}

function watch(prevKv = false, range: KeyRange = { type: 'all' }, mayCombine = false): WatchStream {
  engine.flush();
  const stream = engine.openStream(() => undefined, undefined, mayCombine);
  stream.create({ range, startRevision: 0 as Revision, watchId: AUTO_WATCH_ID, prevKv });
  stream.take();
  return stream;
}

/** Takes all responses from the stream, and returns the revisions of the events in each. */
function delivered(stream: WatchStream): readonly (readonly number[])[] {
  const found: number[][] = [];
  for (let next = stream.take(); next !== undefined; next = stream.take()) {
    if (next.type === 'events') found.push(next.batch.events.map(({ kv }) => kv.modRevision));
  }
  return found;
}

describe('what was written', () => {
  it('is told at once while it is little, so that it leaves with the answers', () => {
    const streams = [watch(), watch()];
    engine.notify([put('a')]);
    expect(streams.map(delivered)).toEqual([[[2]], [[2]]]);
  });

  it('is told in the next turn if it is much: who wrote does not wait for those who watch', async () => {
    const stream = watch();
    engine.notify([put('a', muchBytes)]);
    expect(delivered(stream)).toEqual([]);
    await clock.settle();
    expect(delivered(stream)).toEqual([[2]]);
  });

  it('is much as soon as many watch, or many small changes come together', () => {
    const first = watch();
    engine.notify(Array.from({ length: 1000 }, () => put('a')));
    expect(delivered(first)).toEqual([]);
    const others = Array.from({ length: 1000 }, () => watch());
    expect(delivered(first)).toHaveLength(1000);
    engine.notify([put('a')]);
    expect([first, ...others].flatMap(delivered)).toEqual([]);
  });

  it('in several batches before that turn is told in one response only to a client that has asked for that', async () => {
    const streams = [watch(), watch(false, { type: 'all' }, true)];
    engine.notify([put('a', muchBytes / 2), put('b')]);
    engine.notify([put('c')]);
    await clock.settle();
    expect(streams.map(delivered)).toEqual([[[2], [3], [4]], [[2, 3, 4]]]);
  });

  it('before a watch was asked for is not told to it, though nobody was told yet', async () => {
    const early = watch();
    engine.notify([put('a', muchBytes)]);
    const late = watch();
    await clock.settle();
    expect([delivered(early), delivered(late)]).toEqual([[[2]], []]);
  });

  it('when the store was replaced is read from its history, once', async () => {
    const stream = watch();
    engine.notify([put('a', muchBytes)]);
    engine.restore(store.revision);
    await clock.settle();
    expect(delivered(stream)).toEqual([[2]]);
  });

  it('that cannot be told, as the pairs before cannot be read, stops the member', async () => {
    watch(true);
    engine.notify([put('a', muchBytes), put('a')]);
    const damaged = new Error('damaged page');
    store.previousOfEach = () => {
      throw damaged;
    };
    // The error must be thrown neither at a client whose request flushes the changes, nor in the event-loop iteration
    // that was scheduled to deliver them.
    expect(() => {
      engine.flush();
    }).not.toThrow();
    expect(failures).toEqual([damaged]);
    await clock.settle();
    expect(failures).toHaveLength(1);
  });

  it('after few were told, is told in the next turn; after many, when they have rested', async () => {
    const few = Array.from({ length: 256 }, () => watch());
    engine.notify([put('a')]);
    await clock.settle();
    engine.notify([put('a')]);
    await clock.settle();
    expect(few.map(delivered)).toEqual(few.map(() => [[2], [3]]));

    const many = [...few, ...Array.from({ length: 64 }, () => watch())];
    engine.notify([put('a')]);
    await clock.settle();
    expect(many.map(delivered)).toEqual(many.map(() => [[4]]));
    engine.notify([put('a')]);
    await clock.advance(3);
    engine.notify([put('a')]);
    expect(many.map(delivered)).toEqual(many.map(() => []));
    await clock.advance(1);
    expect(many.map(delivered)).toEqual(many.map(() => [[5], [6]]));
  });

  it('is told in the next turn to watchers of a key each, however many they are', async () => {
    const keys = Array.from({ length: 600 }, (_, i) => `key-${i}`);
    const streams = keys.map((key) => watch(false, { type: 'single', key: key as Key }));
    for (let round = 0; round < 2; round++) {
      engine.notify(keys.map((key) => put(key)));
      await clock.settle();
      expect(streams.flatMap(delivered)).toHaveLength(keys.length);
    }
  });

  it('is not kept back for longer than the bound, however many watch', async () => {
    const many = Array.from({ length: 2000 }, () => watch());
    engine.notify([put('a')]);
    await clock.settle();
    engine.notify([put('a')]);
    await clock.advance(49);
    expect(many.map(delivered)).toEqual(many.map(() => [[2]]));
    await clock.advance(1);
    expect(many.map(delivered)).toEqual(many.map(() => [[3]]));
  });

  it('while they rest is told to a client that asks its stream for something', async () => {
    const many = Array.from({ length: 303 }, () => watch());
    engine.notify([put('a')]);
    await clock.settle();
    engine.notify([put('a')]);
    const late = watch();
    expect([many.map(delivered), delivered(late)]).toEqual([many.map(() => [[2], [3]]), []]);
    engine.notify([put('a')]);
    await clock.advance(2);
    expect([many.map(delivered), delivered(late)]).toEqual([many.map(() => [[4]]), [[4]]]);
  });

  it('is told to nobody after the end', async () => {
    const stream = watch();
    engine.notify([put('a', muchBytes)]);
    engine.close();
    engine.notify([put('b')]);
    await clock.settle();
    expect(delivered(stream)).toEqual([]);
  });
});

it("lets one stream have as many watchers as etcd's Go client puts on it", () => {
  const stream = watch();
  for (let n = 0; n < 10_000; n++) {
    const range: KeyRange = { type: 'single', key: `key-${n}` as Key };
    stream.create({ range, startRevision: 0 as Revision, watchId: AUTO_WATCH_ID });
    stream.take();
  }
  engine.notify([put('key-9999')]);
  engine.flush();
  expect(delivered(stream)).toEqual([[2], [2]]);
});
