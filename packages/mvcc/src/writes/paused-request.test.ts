/**
 * A large request that pauses to let other code run is invisible until it ends, and a crash keeps all of it or nothing.
 * A seed chooses what happens in each pause: reads, compaction, checkpoints, and copies of the files as a killed
 * process would leave them.
 */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { runSeed, scaled } from '@kv/harness/campaign';
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  bytes,
  copyDatabase,
  EVERYTHING,
  finish,
  key,
  NO_LEASE,
  pairsOf,
  request,
  rev,
  scratch,
} from '../../test/scratch.js';
import { SqliteBackend } from '../backend/sqlite/sqlite-backend.js';
import { MvccStore } from '../store.js';
import { MemoryBackend } from '../testing/index.js';
import { WorkMeter } from '../api/work-meter.js';

const { path } = scratch();
const KEYS = 1500;

function fill(store: MvccStore): void {
  const txn = store.begin();
  for (const value of ['old', 'new']) {
    request(txn, () => {
      for (let n = 0; n < KEYS; n++) txn.put(key(`k${n}`), bytes(value), NO_LEASE);
    });
  }
  txn.compact(store.revision);
  txn.end();
}

const actions = fc.array(fc.constantFrom('read', 'maintain', 'checkpoint', 'copy', 'kill'), {
  minLength: 5,
  maxLength: 5,
});

it(`a paused deletion is all or nothing for readers, copies and crashes (KV_SEED=${runSeed})`, async () => {
  const property = fc.property(actions, fc.boolean(), async (chosen, isAborted) => {
    const file = path();
    await using store = await MvccStore.open(await SqliteBackend.open(file));
    fill(store);
    const hash = finish(store.hashKv());
    await store.checkpoint();
    const waiting: Promise<unknown>[] = [];
    const txn = store.begin();
    txn.beginRequest();
    txn.put(key('a'), bytes('added'), NO_LEASE);
    const steps = txn.deleteInSteps({ type: 'from', start: key('k') }, new WorkMeter(0));
    let events = 0;
    for (const action of chosen) {
      expect(steps.next().done).toBe(false);
      events += txn.pause().length;
      const view = store.readNewest();
      expect([
        store.revision,
        view.count(EVERYTHING),
        view.has(key('k0')),
        view.get(key('a')),
      ]).toEqual([3, KEYS, true, undefined]);
      if (action === 'read') {
        expect(pairsOf(view)).toHaveLength(KEYS);
        expect(finish(store.hashKv())).toEqual(hash);
        expect(store.read(rev(4)).type).toBe('future');
      } else if (action === 'maintain') {
        expect([store.compactSlice(), store.reclaimSlice()]).toEqual(['waiting', 'more']);
      } else if (action === 'checkpoint')
        waiting.push(store.checkpoint().then(() => store.revision));
      else if (action === 'copy') {
        waiting.push(store.exportImage().then((image) => image.close().then(() => image.revision)));
      } else {
        const copy = path();
        copyDatabase(file, copy);
        await using killed = await MvccStore.open(await SqliteBackend.open(copy));
        expect([killed.revision, killed.counts.liveKeys]).toEqual([3, KEYS]);
      }
      await nextTurn();
      txn.resume();
    }
    if (isAborted) txn.abort(new Error('stopped'));
    else {
      while (steps.next().done !== true);
      expect(events + txn.endRequest().events.length).toBe(KEYS + 1);
      txn.end();
    }
    for (const result of await Promise.allSettled(waiting)) {
      expect(result).toMatchObject(isAborted ? { status: 'rejected' } : { value: 4 });
    }
    await store.close();
    await using reopened = await MvccStore.open(await SqliteBackend.open(file));
    expect([reopened.revision, reopened.counts.liveKeys]).toEqual(isAborted ? [3, KEYS] : [4, 1]);
  });
  await fc.assert(property, { seed: runSeed, numRuns: scaled(2, 3), endOnFailure: true });
});

it('nothing can be written while a request is paused', async () => {
  await using store = await MvccStore.open(new MemoryBackend());
  const txn = store.begin();
  txn.beginRequest();
  txn.pause();
  expect(() => txn.put(key('a'), bytes('1'), NO_LEASE)).toThrow(/in a request/);
  expect(() => store.begin()).toThrow(/do not nest/);
  txn.resume();
  expect(txn.endRequest()).toEqual({ revision: 1, events: [] });
  txn.end();
});
