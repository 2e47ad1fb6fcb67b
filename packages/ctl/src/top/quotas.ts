/** The rows in which `quota list`, `top` and the console show quotas by prefix. */
import type { QuotaListResponse } from '@kv/proto/quotas';

/** A limit of 0 means that there is none. */
export interface QuotaRow {
  /** One character per byte. */
  readonly prefix: string;
  /** A quota is `full` if it has reached a limit, and `counting` until the leader has counted its keys. */
  readonly state: 'counting' | 'ok' | 'full';
  readonly usedBytes: number;
  readonly maxBytes: number;
  readonly marginBytes: number;
  readonly usedKeys: number;
  readonly maxKeys: number;
  readonly maxBytesPerSecond: number;
  /** The use as a part of the nearer limit. It can be above 1, and is 0 without limits. */
  readonly share: number;
}

export function quotaRows({ quotas }: QuotaListResponse): readonly QuotaRow[] {
  const part = (used: bigint, max: bigint): number => (max > 0n ? Number(used) / Number(max) : 0);
  return quotas.map((quota) => {
    const share = Math.max(
      part(quota.usedBytes, quota.maxBytes),
      part(quota.usedKeys, quota.maxKeys),
    );
    const state = share >= 1 ? 'full' : 'ok';
    return {
      prefix: Array.from(quota.prefix, (byte) => String.fromCharCode(byte)).join(''),
      state: quota.counting ? 'counting' : state,
      usedBytes: Number(quota.usedBytes),
      maxBytes: Number(quota.maxBytes),
      marginBytes: Number(quota.marginBytes),
      usedKeys: Number(quota.usedKeys),
      maxKeys: Number(quota.maxKeys),
      maxBytesPerSecond: Number(quota.maxBytesPerSecond),
      share,
    };
  });
}

export function fullestFirst(response: QuotaListResponse): readonly QuotaRow[] {
  return quotaRows(response).toSorted((a, b) => b.share - a.share);
}
