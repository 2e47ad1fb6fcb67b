/** Keeps a backend's compression of values in step with the store's set of features. */
import type { Backend } from '../backend/backend.js';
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
