/** Internal entry point. What our other packages and tests need of `@kv/wal` beyond its supported exports. */
export { SEGMENT_BYTES } from './options.js';
export { volatileFileSystem } from './volatile-file-system.js';
