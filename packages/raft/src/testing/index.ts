/**
 * Internal entry point. Test support, also for other packages: the contract of log storage, and the replay of etcd-io/raft's scenario
 * scripts.
 */
export { logStorageContract } from './log-storage-contract.js';
export { skipCommitInTermCheck } from './planted.js';
export { replayScript, rewriteScript } from './replay.js';
export type { Difference } from './replay.js';
export { SafetyViolation } from './simulation/checker.js';
export { LivenessFailure, simulate } from './simulation/simulation.js';
