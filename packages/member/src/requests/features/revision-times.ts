/**
 * The feature `revision-times`: the leader logs the time of its clock, and every member records the revision that it has reached at
 * that entry. The times are not in a replicated table, because release 0.2.0 stores them in an SQL table of data format 2.
 */
import { releaseOf } from '@kv/mvcc';
import { decodeNumber, encodeNumber } from '../feature-codec.js';
import { defineEntry, defineFeature } from './define.js';
import type { FeatureEntry, SwitchableFeature } from './feature.js';

const FORMAT = 2;

/** The request is the leader's wall-clock time, in milliseconds since the Unix epoch. */
export const REVISION_MARK: FeatureEntry<number> = defineEntry({
  field: 20_001,
  name: 'RevisionMark',
  encode: encodeNumber,
  decode: (bytes) => decodeNumber(bytes),
  apply(timeMs, { store, revision }) {
    store.revisionTimes.record(revision, timeMs);
    return undefined;
  },
});

export const revisionTimes: SwitchableFeature = defineFeature({
  name: 'revision-times',
  release: releaseOf(FORMAT),
  flag: '--revision-times',
  isWanted: ({ revisionTimesIntervalMs = 0 }) => revisionTimesIntervalMs > 0,
  turnOnField: 20_000,
  entries: [REVISION_MARK],
  tables: [],
  // Disabling the feature deletes the recorded times. If they stayed, lookups would give wrong revisions for the period
  // in which the feature was off.
  turnOff: ({ store }) => {
    store.clearRevisionTimes();
  },
  legacy: {
    storeFormat: FORMAT,
    // Adding the first user raises the store's data format to 3 whether or not times are recorded. A store of that
    // format therefore uses this feature only if it holds a revision time.
    isImpliedBy: ({ format, hasRevisionTimes }) => format === FORMAT || hasRevisionTimes,
  },
});
