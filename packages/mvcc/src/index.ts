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
export type { FreeBytes } from './backend/disk-space.js';
export type { ImageCheck, ImageForm, StoreSource, VerifiableSource } from './backend/image-form.js';
export type { BackendFormats, RevisionTime } from './backend/format-port.js';
export { MvccError } from './errors.js';
export type { MvccErrorCode } from './errors.js';
export { keyFromText, keyToText } from '@kv/wire';
export { keyFromBytes, keyToBytes } from './api/key.js';
export type { UseTracker } from './api/key-use.js';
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
export type { FixedView } from './reads/fixed-view.js';
export type { PairRun } from './reads/pair-run.js';
export { WorkMeter } from './api/work-meter.js';
export type { Steps } from './api/work-meter.js';
export { SqliteBackend } from './backend/sqlite/sqlite-backend.js';
export type { SqliteBackendOptions } from './backend/sqlite/sqlite-backend.js';
export type { CompactProgress } from './maintenance/compaction.js';
export type { ContentSummary } from './state/content-digest.js';
export type { ScrubPass } from './maintenance/scrub.js';
export { StoreContents } from './state/store-contents.js';
export type { StoredRecords, StorePosition } from './state/store-contents.js';
export { MvccStore } from './store.js';
export type { RowReplacer, RowStamp, TableName, TableReader, TableWriter } from './api/tables.js';
export { borrowValue, valueOf } from './codec/record.js';
