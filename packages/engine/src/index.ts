/** `@kv/engine`: a store on a storage engine other than SQLite. */
export { convertStore } from './convert-store.js';
export type { Converted } from './convert-store.js';
export { cachedFilesMax, engineDescriptors } from './descriptors.js';
export { engineNames, isEngineName, loadEngine, StorageEngineError } from './engines.js';
export type { EngineName, LoadEngine, StorageEngineErrorCode } from './engines.js';
export { findEngine, openStore, reserveStore } from './member-store.js';
export { EngineBackend } from './engine-backend.js';
export { openEngineBackend } from './open-backend.js';
export type { Change, EngineModule, Listing, Pair, StorageEngine } from './port.js';
