/** `@kv/engine`: a store on a storage engine other than SQLite. */
export { convertStore } from './convert-store.js';
export type { Converted, ConvertOptions } from './convert-store.js';
export { engineNames, isEngineName, loadEngine, StorageEngineError } from './engines.js';
export type { EngineName, LoadEngine, StorageEngineErrorCode } from './engines.js';
export { findEngine, openStore, reserveStore } from './member-store.js';
export type { OpenStoreOptions } from './member-store.js';
export type { Copies, ReadSnapshot, ReceivedStore } from './copies.js';
export { EngineBackend } from './engine-backend.js';
export type { EngineParts } from './engine-backend.js';
export { openEngineBackend } from './open-backend.js';
export type { EngineBackendOptions } from './open-backend.js';
export type { Change, EngineModule, Listing, Pair, StorageEngine } from './port.js';
