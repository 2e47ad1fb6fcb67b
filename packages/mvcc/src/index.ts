/** `@kv/mvcc`: a multi-version key-value store on one SQLite file. */
export type {
  BucketName,
  BucketReader,
  BucketWriter,
  HistoryBatch,
  HistoryCursor,
  HistoryQuery,
  Pin,
  ReadView,
  RequestResult,
  RevisionTimes,
  WriteTxn,
} from './api/api.js';
export type { Changes } from './writes/changes.js';
export type { PausableTxn } from './writes/write-txn.js';
export type {
  Backend,
  BackendImage,
  BackendRow,
  BackendSize,
  RowAddress,
} from './backend/backend.js';
export { buildStore } from './copies/build-store.js';
export type { NewContents, RecordCursor } from './copies/build-store.js';
export { isDiskFullError } from './backend/disk-full.js';
export type { FreeBytes } from './backend/disk-space.js';
export type {
  CopyDatabase,
  StreamDatabase,
  StreamStep,
  ImageCheck,
  ImageForm,
  StoreSource,
  VerifiableSource,
} from './backend/image-form.js';
export { SqliteSource } from './backend/sqlite/sqlite-source.js';
export type { BackendFormats, RevisionTime } from './backend/format-port.js';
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
export { describeDamage, MvccError } from './errors.js';
export type { MvccErrorCode } from './errors.js';
export { InvariantError, keyFromText, keyToText } from '@kv/wire';
export { keyFromBytes, keyToBytes } from './api/key.js';
export { NO_ACCOUNT, type UseTracker } from './api/key-use.js';
export { KvHashBuilder } from './copies/kv-hash-builder.js';
export type { BuiltHash } from './copies/kv-hash-builder.js';
export { rangeEnd, rangeStart } from './key-range.js';
export { defaultMvccLimits } from './api/limits.js';
export type { MvccLimits } from './api/limits.js';
export type { Key, KeyRange, LeaseId, Revision, StoredKeyValue, StoreEvent } from './model.js';
export type {
  CompactOutcome,
  ConsistentIndex,
  KeyValueHash,
  MvccOptions,
  RevisionProblem,
  SlicedTask,
  StoreCounts,
  StoreImage,
  StoreWork,
} from './api/options.js';
export type { PreparedStore } from './copies/prepared-store.js';
export type {
  RangeCursor,
  RangeQuery,
  RangeQueryResult,
  RangeSource,
  SortOrder,
  SortTarget,
} from './api/range-query.js';
export { orderChunk, RangeTask, readsKeysOnly, runRangeQuery } from './api/range-query.js';
export type { FixedView } from './reads/fixed-view.js';
export { runOfPairs, type PairRun } from './reads/pair-run.js';
export { RangeReader } from './reads/range-reader.js';
export type { ReaderMemory } from './reads/range-reader.js';
export { sortInSteps } from './api/sort-in-steps.js';
export { COST_US, finishSteps, WorkMeter } from './api/work-meter.js';
export type { Steps } from './api/work-meter.js';
export { LockFile } from './backend/sqlite/lock-file.js';
export { SqliteBackend } from './backend/sqlite/sqlite-backend.js';
export type { SqliteBackendOptions } from './backend/sqlite/sqlite-backend.js';
export type { CompactProgress } from './maintenance/compaction.js';
export type { ContentSummary } from './state/content-digest.js';
export type { ScrubPass } from './maintenance/scrub.js';
export { StoreContents } from './state/store-contents.js';
export type { StoredRecords, StorePosition } from './state/store-contents.js';
export { MvccStore } from './store.js';
export { isTableName } from './api/tables.js';
export type { RowReplacer, RowStamp, TableName, TableReader, TableWriter } from './api/tables.js';
export { verifyStore } from './state/verification.js';
export { borrowValue, valueOf } from './codec/record.js';
export {
  COMPRESSION_FEATURE,
  DICTIONARY_FEATURE,
  followCompression,
  formatForFeatures,
} from './state/compression.js';
