/** Keeps a backend's compression of values in step with the store's set of features. */
import type { Backend } from '../backend/backend.js';
import { HAS_ZSTD, hasZstdDictionaries } from '../backend/sqlite/zstd.js';
import { HeadReader } from '../codec/record.js';
import { MvccError } from '../errors.js';
import { RecordRun } from '../records/record-run.js';
import { Bucket } from './bucket.js';
import { decodeFeatureSet, featureSetKey } from '../formats/feature-set.js';
import { dictionaryFormat, featureSetFormat, firstFormat } from '../formats/formats.js';

export const COMPRESSION_FEATURE = 'compression';
export const DICTIONARY_FEATURE = 'compression-dictionary';

/** Call it before a transaction that appends records. Returns whether the backend compresses them. */
export function followCompression(backend: Backend): boolean {
  const format = backend.formats?.current ?? firstFormat;
  if (backend.compressValues === undefined || format < featureSetFormat) return false;
  const row = new Bucket({ backend, guard: () => undefined }, 'meta').get(featureSetKey);
  const enabled = row === undefined ? [] : decodeFeatureSet(row, backend.name).enabled;
  const isOn = enabled.includes(COMPRESSION_FEATURE);
  backend.compressValues(isOn, format >= dictionaryFormat && enabled.includes(DICTIONARY_FEATURE));
  return isOn;
}

/** Returns the data format of a new store whose set of features is `row`. */
export function formatForFeatures(row: Uint8Array, where: string): number {
  const { enabled } = decodeFeatureSet(row, where);
  return enabled.includes(DICTIONARY_FEATURE) ? dictionaryFormat : featureSetFormat;
}

const SCAN_RECORDS = 1024;
const SCAN_BYTES = 1024 * 1024;

/**
 * Returns the MvccError `old-engine` that a read would throw, if the store has a value that this version of Node cannot expand. The set of
 * features cannot tell, because compressed values stay after compression is disabled. So an old Node reads the records until it meets one.
 */
export function findUnreadableCompression(backend: Backend): MvccError | undefined {
  const format = backend.formats?.current ?? firstFormat;
  if (backend.compressValues === undefined || format < featureSetFormat) return undefined;
  if (HAS_ZSTD && (format < dictionaryFormat || hasZstdDictionaries())) return undefined;
  try {
    for (let last = -1; ;) {
      const records = backend.scanRecords(last + 1, SCAN_RECORDS, SCAN_BYTES);
      if (records.length === 0) return undefined;
      const run = RecordRun.records(new HeadReader(), records, last, backend.name);
      while (run.next()) last = run.seq;
    }
  } catch (error) {
    // Damage is left to the checks that report and repair it on every version of Node.
    return error instanceof MvccError && error.code === 'old-engine' ? error : undefined;
  }
}
