/**
 * Tests revision marks, the log entries that record when revisions were written. The cluster's data format was raised
 * by adding users, although not every member supports marks. A mark would crash an etcd member.
 */
import { bufferOver, silentLogger } from '@kv/base';
import type { Revision } from '@kv/mvcc';
import { toTerm } from '@kv/raft';
import { expect, it } from 'vitest';
import type { RequestSequence } from '../../ports/ids.js';
import { featuresUsedIn } from '../../requests/features.js';
import { FakeClock } from '../../testing/time/fake-clock.js';
import { RevisionMarks } from './revision-marks.js';

const INTERVAL_MS = 100;

/** Builds a fake store. `marked` is the newest revision whose time it has recorded. */
const storeOf = (format: number, marked?: number) => ({
  format,
  revision: 9 as Revision,
  bucket: () => ({ get: () => undefined, entries: () => [].values() }),
  revisionTimes: { record: () => undefined, revisionAt: () => marked as Revision | undefined },
});

it('are made once all members know them', async () => {
  const clock = new FakeClock();
  let areKnown = false;
  let proposed = 0;
  const marks = new RevisionMarks({
    store: storeOf(3),
    clock,
    logger: silentLogger,
    intervalMs: INTERVAL_MS,
    areKnown: () => areKnown,
    leaderTerm: () => toTerm(1),
    proposer: {
      draft: (_, request) => ({
        sequence: 1 as RequestSequence,
        data: bufferOver(request),
        caller: undefined,
        command: { type: 'noEffect' },
      }),
      propose: () => {
        proposed += 1;
      },
    },
  });
  marks.start();
  await clock.advance(5 * INTERVAL_MS);
  expect(proposed).toBe(0);
  areKnown = true;
  await clock.advance(5 * INTERVAL_MS);
  expect(proposed).toBe(1);
  marks.close();
});

it('are asked of members only where there are any', () => {
  expect(featuresUsedIn(storeOf(1))).toEqual([]);
  expect(featuresUsedIn(storeOf(2))).toEqual(['revision-times']);
  expect(featuresUsedIn(storeOf(3))).toEqual(['users-and-roles']);
  expect(featuresUsedIn(storeOf(3, 8))).toEqual(['revision-times', 'users-and-roles']);
});
