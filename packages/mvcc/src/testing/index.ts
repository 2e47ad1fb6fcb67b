/**
 * Internal entry point. `@kv/mvcc/testing`: test support for this package and its dependents, including an in-memory backend, the contract
 * tests for backends, and a naive model of the store.
 */
export { backendContract } from './backend-contract.js';
export type { BackendHarness } from './backend-harness.js';
export { alterStore, damageKinds, damageStore, fillStore } from './damage.js';
export { formatContract } from './format-contract.js';
export { surviveKills, writeForEver } from './killed-store.js';
export { applyEntries } from './workload.js';
export { MemoryBackend } from './memory-backend.js';
export type { BackendOperation } from './memory-backend.js';
export { shrinkThroughCrashes } from './shrink-contract.js';
