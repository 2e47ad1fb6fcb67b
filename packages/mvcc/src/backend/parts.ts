/** Internal entry point. The entry point `@kv/mvcc/backend`: the parts of the SQLite backend that backends on other storage engines reuse. */
export { copyNiceness } from './copy-priority.js';
export { isDiskFull } from './disk-full.js';
export { freeBytesOf } from './disk-space.js';
export { removeLeftoverCopies, SqliteCopies } from './sqlite/sqlite-copies.js';
export { writeCopy } from './sqlite/sqlite-image.js';
export type { CopyPlan } from './sqlite/sqlite-image.js';
export { syncDirectory } from '@kv/base/files';
export { StoreFile } from './sqlite/store-file.js';
export { corruptError } from '../errors.js';
export { newerFormatError, newestFormat, revisionTimesFormat } from '../formats/formats.js';
