/** Keeps a backend's compression of values in step with the store's set of features. */
import type { Backend } from '../backend/backend.js';
import { Bucket } from './bucket.js';
import { decodeFeatureSet, featureSetKey } from '../formats/feature-set.js';
import { featureSetFormat, firstFormat } from '../formats/formats.js';

export const COMPRESSION_FEATURE = 'compression';

/** Call it before a transaction that appends records. Returns whether the backend compresses them. */
export function followCompression(backend: Backend): boolean {
  const format = backend.formats?.current ?? firstFormat;
  if (backend.compressValues === undefined || format < featureSetFormat) return false;
  const row = new Bucket({ backend, guard: () => undefined }, 'meta').get(featureSetKey);
  const isOn =
    row !== undefined && decodeFeatureSet(row, backend.name).enabled.includes(COMPRESSION_FEATURE);
  backend.compressValues(isOn);
  return isOn;
}
