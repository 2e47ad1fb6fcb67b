/** Turns revisions into watch events that are ordered, unique, atomic and resumable, with bounded memory per stream. */
export type { WatchCreateRequest } from './create-request.js';
export { WatchError } from './errors.js';
export type { WatchErrorCode } from './errors.js';
export { EventBatch } from './event-batch.js';
export type { PreviousKeyValues } from './event-batch.js';
export type { HistoryBatch, HistoryReader, HistoryRequest } from './history-reader.js';
export type { WatchLimits } from './limits.js';
export type { WatchResponse } from './response.js';
export { AUTO_WATCH_ID, watchId } from './watch-id.js';
export type { WatchId } from './watch-id.js';
export type { StreamMemory } from './stream-memory.js';
export { WatchHub } from './hub.js';
export type { WatchHubOptions, WatchStats } from './hub.js';
export type { StreamOptions, WatchStream } from './watch-stream.js';
