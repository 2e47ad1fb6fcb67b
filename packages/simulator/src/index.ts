/** `@kv/simulator` runs a whole cluster in one thread. A seed determines everything that happens. */
export { Chance } from './chance.js';
export { defects, findDefect } from './defects.js';
export type { Defect } from './defects.js';
export { findingIn } from './findings.js';
export { damageKinds, faultKinds } from './options.js';
export type { DamageKind, FaultKind, SimulationOptions } from './options.js';
export { sumOfCounts } from './retries/counts.js';
export type { RetryCounts } from './retries/counts.js';
export { retryDefects } from './retries/defects.js';
export type { RetryDefect } from './retries/defects.js';
export { simulateRetries } from './retries/simulation.js';
export type { RetryResult, RetrySettings } from './retries/simulation.js';
export { simulate } from './simulation.js';
export type { SimulationResult, SimulationSettings } from './simulation.js';
export { Statistics } from './statistics.js';
export { exitCodes, Violation } from './violation.js';
export type { Check, ViolationKind } from './violation.js';
export type { OpenSimulatedStore, SimulatedStore, StoreParts } from './stores.js';
