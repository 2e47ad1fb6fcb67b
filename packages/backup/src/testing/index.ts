/** `@kv/backup/testing`: an in-memory backup target, and the test suite that every target must pass. */
export { MemoryTarget } from './memory-target.js';
export { targetContract } from './target-contract.js';
export type { TestFunctions } from './target-contract.js';
