/** Test support for engines and their users: the contract of an engine, and an engine in memory. */
export { compareStores } from './compare-stores.js';
export { engineContract } from './engine-contract.js';
export { fileHarness } from './file-harness.js';
export { keysOf, listPairs } from './map-listing.js';
export { MemoryCopies } from './memory-copies.js';
export { quietHour } from './quiet-hour.js';
export { storeHarness } from './store-harness.js';
export { Names } from '../keys.js';
