/** Internal entry point. `@kv/server/daemon`: the start and stop of a member with its listeners, which the program `etcd` and `@kv/embedded` share. */
export { consoleUrl } from '../config/console.js';
export { confirmingGauge } from './confirming-gauge.js';
export { Daemon } from './daemon.js';
export type { DaemonOptions } from './daemon.js';
export { budgetBytes, heapLimit, MEMORY_BYTES_MIN, nearestLimit } from './memory-limits.js';
export { provokeCollection } from '../threads/provoke-collection.js';
export { processMemoryLimit } from './process-memory.js';
export { logRefusedThreads } from './refused-threads.js';
export { codesOf, hintFor, StartError } from './start-error.js';
export { StoreReplaced } from './store-replaced.js';
export { isRepairable } from '@kv/member';
export { settingsAsVariables } from '../config/as-variables.js';
export { checkNamedFiles } from './named-files.js';
