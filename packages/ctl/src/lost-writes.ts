/** Internal entry point. The comparison of an old history with a cluster, which `kvctl salvage` shares with kvutl. */
export { findLostWrites } from './changes/lost-writes.js';
export { compareHistories } from './commands/history/compare-histories.js';

export type { History, Version } from './changes/fork.js';
