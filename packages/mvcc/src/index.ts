/** `@kv/mvcc`: a multi-version key-value store on one SQLite file. */
export type {
  BucketName,
  BucketReader,
  BucketWriter,
  HistoryBatch,
  HistoryCursor,
  HistoryQuery,
  PausableTxn,
  Pin,
  ReadView,
  RequestResult,
  RevisionTimes,
  WriteTxn,
} from './api.js';
export type {
  Backend,
  BackendImage,
  BackendRow,
  BackendSize,
  RowAddress,
} from './backend/backend.js';
export { buildStore } from './build-store.js';
export type { NewContents, RecordCursor } from './build-store.js';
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
export { doubtfulTimesKey } from './formats/doubtful-times.js';
export { decodeFeatureSet, encodeFeatureSet, featureSetKey } from './formats/feature-set.js';
export type { FeatureSet } from './formats/feature-set.js';
export { featureSetFormat, firstFormat, releaseOf, usersFormat } from './formats/formats.js';
export { findIdentityRow, recordIdentityRow, type IdentityRow } from './cluster-identity.js';
export { emptyFingerprint, findFingerprint, recordFingerprint } from './fingerprint.js';
export { describeDamage, MvccError } from './errors.js';
export type { MvccErrorCode } from './errors.js';
export { InvariantError } from '@kv/wire';
export { keyFromBytes, keyToBytes } from './key.js';
export { KvHashBuilder } from './kv-hash-builder.js';
export type { BuiltHash } from './kv-hash-builder.js';
export { rangeEnd, rangeStart } from './key-range.js';
export { defaultMvccLimits } from './limits.js';
export type { MvccLimits } from './limits.js';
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
} from './options.js';
export type { PreparedStore } from './prepared-store.js';
export type {
  RangeCursor,
  RangeQuery,
  RangeQueryResult,
  RangeSource,
  SortOrder,
  SortTarget,
} from './range-query.js';
export { orderChunk, RangeTask, readsKeysOnly, runRangeQuery } from './range-query.js';
export type { FixedView } from './fixed-view.js';
export { RangeReader } from './range-reader.js';
export type { ReaderMemory } from './range-reader.js';
export { sortInSteps } from './sort-in-steps.js';
export { COST_US, finishSteps, WorkMeter } from './work-meter.js';
export type { Steps } from './work-meter.js';
export { LockFile } from './backend/sqlite/lock-file.js';
export { SqliteBackend } from './backend/sqlite/sqlite-backend.js';
export type { SqliteBackendOptions } from './backend/sqlite/sqlite-backend.js';
export type { CompactProgress } from './compaction.js';
export type { ContentSummary } from './content-digest.js';
export type { ScrubPass } from './scrub.js';
export { StoreContents } from './store-contents.js';
export type { StoredRecords, StorePosition } from './store-contents.js';
export { MvccStore } from './store.js';
export { isTableName } from './tables.js';
export type { RowReplacer, RowStamp, TableName, TableReader, TableWriter } from './tables.js';
export { verifyStore } from './verification.js';
export { valueOf } from './codec/record.js';
export { HAS_ZSTD } from './backend/sqlite/zstd.js';
export { COMPRESSION_FEATURE, followCompression } from './compression.js';
