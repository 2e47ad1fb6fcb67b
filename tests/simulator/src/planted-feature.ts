/** Planted defects in how features are enabled and disabled. */
import { Wal } from '@kv/wal';
import { FeatureMonitor, PrefixQuotas } from '@kv/member/internals';
import { replaced } from './sabotage.js';

/** A defect: a feature is enabled although some member has not announced support for it. */
export function featuresForAll(): () => void {
  return replaced(FeatureMonitor.prototype, 'lacking', () => () => []);
}

/** A defect: the use of quotas is stored only when a quota is added or deleted, so a restart goes back to an old use. */
export function useInMemoryOnly(): () => void {
  const stored = new WeakMap<PrefixQuotas, number>();
  return replaced(
    PrefixQuotas.prototype,
    'flush',
    (flush) =>
      function (this: PrefixQuotas, txn) {
        if (stored.get(this) !== this.all.length) flush.call(this, txn);
        stored.set(this, this.all.length);
      },
  );
}

/** A defect: members cut their logs only in memory, so a restart would replay the entries of a disabled feature. */
export function cutsInMemoryOnly(): () => void {
  return replaced(Wal.prototype, 'saveSnapshot', () => () => Promise.resolve());
}
