/** Internal entry point. What our other packages and tests need of `@kv/raft` beyond its supported exports. */
export { entrySize, writeEntry } from './codec/entry.js';
export { messageSize, writeMessage } from './codec/message.js';
