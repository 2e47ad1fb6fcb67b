/** Reads the features of a store that no member has open, for the offline commands. */
import { StoreContents, type StoreSource } from '@kv/mvcc';
import { decodeFeatureSet, featureSetKey, firstFormat, type FeatureSet } from '@kv/mvcc/internal';
import { featureSet, impliedFeatures } from '../requests/features.js';

/** Throws MvccError `corrupt` if the store is damaged. */
export function featuresOf(store: StoreSource): FeatureSet {
  const { formats } = store;
  const format = formats?.current ?? firstFormat;
  if (format >= featureSet.storeFormat) {
    const rows = [...new StoreContents(store).rows('meta')];
    const [, row] = rows.find(([key]) => Buffer.compare(key, featureSetKey) === 0) ?? [];
    return decodeFeatureSet(row, store.name);
  }
  const hasRevisionTimes = format > firstFormat && formats?.scanTimes(-1, 1).length === 1;
  return { enabled: impliedFeatures({ format, hasRevisionTimes }), disabled: [], purgeIndex: 0 };
}
