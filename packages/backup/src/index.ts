/** `@kv/backup`: keeps a continuous backup of a cluster, and restores any revision or time from it. */
export { AgeError, parseRecipients } from '@kv/age';
export { Catalogue } from './catalogue.js';
export { historiesAfter, parseQuery } from './choose-history.js';
export type { RestoreQuery } from './choose-history.js';
export { ContinuousBackup } from './continuous-backup.js';
export type { BackupParts, BackupSettings } from './continuous-backup.js';
export { deleteHistory } from './delete-history.js';
export { describeGap, describeHistories, describeOrigin, describeSpans } from './describe.js';
export { withIdentities } from './encrypted-files.js';
export { encryptionSpansOf } from './encryption-state.js';
export { BackupError, LockedFile } from './errors.js';
export type { BackupErrorCode } from './errors.js';
export type { Moment } from './file-name.js';
export type { FoundingRestore } from './founding/restore-for-founding.js';
export { restoreAnyInThread } from './founding/run-in-thread.js';
export type { BackupHistory } from './history.js';
export { lineageFile, lineageOfRestore } from './lineage.js';
export { outlineFile } from './listing/saved-outlines.js';
export { storeIn } from './replay-run.js';
export {
  checkAlarms,
  checkFounderUrls,
  checkLaterUsers,
  checkRestoreSpace,
  checkRevisions,
  checkStorageVersion,
  highestRevision,
} from './restore-checks.js';
export { historyFor, restorePoint } from './restore-point.js';
export type { RestorePoint, RestoreRequest } from './restore-point.js';
export { readAllRevocations, writeRevocations } from './revocations.js';
export type { Revocations } from './revocations.js';
export type { Run } from './runs.js';
export { openPlace, openTarget } from './target/open-target.js';
export { parseBucket } from './target/s3.js';
export type { BackupTarget, StoredFile } from './target/target.js';
export { recordVerification } from './verification/record.js';
export { runTrial } from './verification/restore-and-hash.js';
export { attemptFile } from './verification/attempt-note.js';
export { listInThread, tryOutInThread } from './verification/run-in-thread.js';
export { checkHistory } from './check-files.js';
export {
  formatSupersession,
  parseSupersessions,
  readAllSupersessions,
  readSupersessions,
  supersedes,
  withSuccessors,
  writeSupersession,
} from './supersession.js';
export type { ClusterName, Supersession } from './supersession.js';
export { bumpAbove } from '@kv/base/revision-bump';
