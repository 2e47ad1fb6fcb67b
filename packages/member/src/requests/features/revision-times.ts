/**
 * The feature `revision-times`: the leader logs the time of its clock, and every member records the revision that it has reached at
 * that entry. The times are not in a replicated table, because data format 2 has an SQL table for them.
 */
import { doubtfulTimesKey, releaseOf } from '@kv/mvcc/internal';
import { decodeNumber, encodeNumber } from '../feature-codec.js';
import { defineEntry, defineFeature, type Decoders } from './define.js';
import {
  doubtsAfter,
  readDoubtfulTimes,
  writeDoubtfulTimes,
  type RevisionMark,
} from './doubtful-times.js';
import type { FeatureEntry, SwitchableFeature } from '../feature.js';

const FORMAT = 2;

/** The fields of a mark. A stored mark may have only the first. */
const TIME_FIELD = 1;
const SHOWN_FIELD = 2;
const SINCE_FIELD = 3;
const JUMPED_FIELD = 4;

export const REVISION_MARK: FeatureEntry<RevisionMark> = defineEntry<RevisionMark>({
  field: 20_001,
  name: 'RevisionMark',
  encode({ timeMs, jump }) {
    if (jump === undefined) return encodeNumber(timeMs);
    return Buffer.concat([
      encodeNumber(timeMs),
      encodeNumber(jump.shownMs, SHOWN_FIELD),
      encodeNumber(jump.sinceMs, SINCE_FIELD),
      encodeNumber(1, JUMPED_FIELD),
    ]);
  },
  decode(bytes) {
    const timeMs = decodeNumber(bytes, TIME_FIELD);
    if (decodeNumber(bytes, JUMPED_FIELD) === 0) return { timeMs };
    const shownMs = decodeNumber(bytes, SHOWN_FIELD);
    return { timeMs, jump: { shownMs, sinceMs: decodeNumber(bytes, SINCE_FIELD) } };
  },
  apply(mark, { store, revision, meta }) {
    const doubts = doubtsAfter(readDoubtfulTimes(meta()), mark, revision, store.revisionTimes);
    if (doubts !== undefined) writeDoubtfulTimes(meta(), doubts);
    store.revisionTimes.record(revision, mark.timeMs);
    return undefined;
  },
});

export const revisionTimes: SwitchableFeature & Decoders = defineFeature({
  name: 'revision-times',
  release: releaseOf(FORMAT),
  flag: '--revision-times',
  isWanted: ({ revisionTimesIntervalMs = 0 }) => revisionTimesIntervalMs > 0,
  turnOnField: 20_000,
  entries: [REVISION_MARK],
  tables: [],
  // Disabling the feature deletes the recorded times. If they stayed, lookups would give wrong revisions for the period
  // in which the feature was off.
  turnOff: ({ store, meta }) => {
    store.clearRevisionTimes();
    meta().delete(doubtfulTimesKey);
  },
  legacy: {
    storeFormat: FORMAT,
    // Adding the first user raises the store's data format to 3 whether or not times are recorded. A store of that
    // format therefore uses this feature only if it holds a revision time.
    isImpliedBy: ({ format, hasRevisionTimes }) => format === FORMAT || hasRevisionTimes,
  },
});
