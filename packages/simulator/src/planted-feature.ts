/** Planted defects in how features are enabled and disabled. */
import { Wal } from '@kv/wal';
import { FeatureMonitor } from '@kv/member/internals';
import { replaced } from './sabotage.js';

/** A defect: a feature is enabled although some member has not announced support for it. */
export function featuresForAll(): () => void {
  return replaced(FeatureMonitor.prototype, 'lacking', () => () => []);
}

/** A defect: members cut their logs only in memory, so a restart would replay the entries of a disabled feature. */
export function cutsInMemoryOnly(): () => void {
  return replaced(Wal.prototype, 'saveSnapshot', () => () => Promise.resolve());
}
