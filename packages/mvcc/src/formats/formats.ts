/**
 * Lists the data formats of a store, oldest first. A new store has format 1, and keeps its format until a log entry
 * raises it on all members. A release opens every format that it knows without migrating it. DESIGN.md explains how to
 * add a format; a new replicated table does not need one.
 */
import { invariant } from '@kv/wire';
import { MvccError } from '../errors.js';

export interface DataFormat {
  /** The number that is recorded in the store. Formats are numbered from 1 without gaps. */
  readonly number: number;
  /** The oldest release that can open a store of this format. */
  readonly release: string;
  /** A description of what the format adds to the previous one. */
  readonly what: string;
}

export const DATA_FORMATS: readonly DataFormat[] = [
  { number: 1, release: '0.1.0', what: 'records, rows of buckets, the state row' },
  { number: 2, release: '0.2.0', what: 'the times at which revisions were written' },
  { number: 3, release: '0.2.0', what: 'users and roles, and log entries that name their user' },
  {
    number: 4,
    release: '0.3.0',
    what: 'the stored set of features, replicated tables, and compressed values',
  },
  {
    number: 5,
    release: '0.4.0',
    what: 'values that are compressed with the dictionary for Kubernetes',
  },
];

/** The data format of a new store. */
export const firstFormat = 1;

/** The newest format that this release opens. */
export const newestFormat: number = DATA_FORMATS.length;

/** From this format on a store has the table of revision times. */
export const revisionTimesFormat = 2;

/** From this format on a store may have users and roles. Older releases would ignore them and serve every client. */
export const usersFormat = 3;

/**
 * From this format on a store records its set of features, and may have replicated tables. Older releases infer the
 * features from the format number.
 */
export const featureSetFormat = 4;

/** From this format on a value may be compressed with the dictionary. Older releases would report such a value as damage. */
export const dictionaryFormat = 5;

/** The oldest release that opens a store of this format. */
export function releaseOf(format: number): string {
  const known = DATA_FORMATS[format - 1];
  invariant(known !== undefined, 'a data format is in the list', { format });
  return known.release;
}

/**
 * The error for a store that a newer release has written. `release` is the oldest release that opens it, if the store
 * records that.
 */
export function newerFormatError(
  what: string,
  format: number,
  newest: number,
  release?: string,
): MvccError {
  const start =
    release === undefined ? 'Start the release that wrote it' : `Start release ${release} or newer`;
  return new MvccError(
    'newer-schema',
    `${what} has data format ${format}, and this release reads formats up to ${newest}. ${start}; nothing was changed`,
  );
}
