/**
 * The rules of quotas by prefix, for the checkers. They decide about a write by counting all keys before and after it. So they share neither
 * the bookkeeping nor the shortcuts of a member, and ignore the numbers that the leader has counted.
 */
import {
  COUNT_QUOTA,
  DELETE_QUOTA,
  SET_QUOTA,
  type QuotaCount,
  type QuotaLimits,
  type SetQuota,
} from '@kv/member/internals';

export type KeySizes = ReadonlyMap<string, { readonly valueBytes: number }>;

interface Quota extends QuotaLimits {
  /** The revision at which it was created, or undefined once it is in effect. */
  readonly since: number | undefined;
}

export type Quotas = ReadonlyMap<string, Quota>;

/** How often each case of the rules has occurred. */
export class RuleCounts {
  quotasSet = 0;
  quotasDeleted = 0;
  countedAfterWrites = 0;
  refusedForKeys = 0;
  refusedForBytes = 0;
  fittedByDeleting = 0;
  grownIntoMargin = 0;
}

const NO_LIMITS: QuotaLimits = { bytes: 0, marginBytes: 0, keys: 0, bytesPerSecond: 0 };

export function useOf(keys: KeySizes, prefix: string): { bytes: number; keys: number } {
  const own = [...keys].filter(([key]) => key.startsWith(prefix));
  const bytes = own.reduce((sum, [key, { valueBytes }]) => sum + key.length + valueBytes, 0);
  return { bytes, keys: own.length };
}

/** Returns the quotas after one of the feature's own log entries. */
export function changeQuotas(
  state: { readonly quotas: Quotas; readonly revision: number },
  { entry, request }: { readonly entry: unknown; readonly request: unknown },
  counts: RuleCounts,
): Quotas {
  const quotas = new Map(state.quotas);
  if (entry === SET_QUOTA) {
    const { prefix, limits } = request as SetQuota;
    const known = quotas.get(prefix) ?? { ...NO_LIMITS, since: state.revision };
    quotas.set(prefix, { ...known, ...limits });
    counts.quotasSet++;
  } else if (entry === DELETE_QUOTA) {
    if (quotas.delete(request as string)) counts.quotasDeleted++;
  } else if (entry === COUNT_QUOTA) {
    const { prefix, since } = request as QuotaCount;
    const quota = quotas.get(prefix);
    if (quota?.since !== since) return quotas;
    quotas.set(prefix, { ...quota, since: undefined });
    if (state.revision > since) counts.countedAfterWrites++;
  }
  return quotas;
}

/**
 * The promise itself: a write may raise the use only up to the limit, or up to its margin if it creates no key. `keys` are those that the
 * write would leave, and `putKeys` are those that it puts.
 */
export function fits(
  state: { readonly quotas: Quotas; readonly keys: KeySizes },
  keys: KeySizes,
  putKeys: readonly string[],
  counts: RuleCounts,
): boolean {
  for (const [prefix, quota] of state.quotas) {
    if (quota.since !== undefined) continue;
    const [before, after] = [useOf(state.keys, prefix), useOf(keys, prefix)];
    const creates = putKeys.some((k) => k.startsWith(prefix) && keys.has(k) && !state.keys.has(k));
    if (quota.keys > 0 && after.keys > Math.max(before.keys, quota.keys)) {
      counts.refusedForKeys++;
      return false;
    }
    if (quota.bytes === 0 || after.bytes <= quota.bytes) continue;
    if (after.bytes <= before.bytes) counts.fittedByDeleting += Number(creates);
    else if (!creates && after.bytes <= 1.1 * quota.bytes) counts.grownIntoMargin++;
    else {
      counts.refusedForBytes++;
      return false;
    }
  }
  return true;
}
