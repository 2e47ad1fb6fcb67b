/** `@kv/threads`: starts worker threads and talks to them. The code that runs inside a thread imports `@kv/threads/worker`. */
export { decodeError } from './error-codec.js';
export type { EncodedError } from './error-codec.js';
export { forkHelper } from './launch.js';
export { isRefusedThread, onRefusedThread } from './refusal.js';
export { RequestThread } from './request-thread.js';
export type { RequestThreadOptions } from './request-thread.js';
export { runJob } from './run-job.js';
export { ThreadError } from './thread-error.js';
export type { ThreadErrorCode } from './thread-error.js';
