/** Internal entry point. What our other packages and tests need of `@kv/mvcc` beyond its supported exports. */
export { buildStore } from './copies/build-store.js';
export type { RecordCursor } from './copies/build-store.js';
export { isDiskFullError } from './backend/disk-full.js';
export type { CopyDatabase, StreamDatabase, StreamStep } from './backend/image-form.js';
export { bumpRecordKey } from './formats/bump-record.js';
export { doubtfulTimesKey } from './formats/doubtful-times.js';
export { decodeFeatureSet, encodeFeatureSet, featureSetKey } from './formats/feature-set.js';
export type { FeatureSet } from './formats/feature-set.js';
export {
  dictionaryFormat,
  featureSetFormat,
  firstFormat,
  releaseOf,
  usersFormat,
} from './formats/formats.js';
export { findIdentityRow, recordIdentityRow, type IdentityRow } from './state/cluster-identity.js';
export { emptyFingerprint, findFingerprint, recordFingerprint } from './state/fingerprint.js';
export { describeDamage } from './errors.js';
export { NO_ACCOUNT } from './api/key-use.js';
export { KvHashBuilder } from './copies/kv-hash-builder.js';
export type { BuiltHash } from './copies/kv-hash-builder.js';
export { rangeEnd, rangeStart } from './key-range.js';
export { defaultMvccLimits } from './api/limits.js';
export { orderChunk, RangeTask, readsKeysOnly, runRangeQuery } from './api/range-query.js';
export { runOfPairs } from './reads/pair-run.js';
export { RangeReader } from './reads/range-reader.js';
export type { ReaderMemory } from './reads/range-reader.js';
export { sortInSteps } from './api/sort-in-steps.js';
export { COST_US, finishSteps } from './api/work-meter.js';
export { LockFile } from './backend/sqlite/lock-file.js';
export { isTableName } from './api/tables.js';
export { verifyStore } from './state/verification.js';
export {
  COMPRESSION_FEATURE,
  DICTIONARY_FEATURE,
  followCompression,
  formatForFeatures,
} from './state/compression.js';
export { checkNodeVersion } from './backend/sqlite/engine-version.js';
