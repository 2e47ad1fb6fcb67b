/** The metrics of quotas by prefix. They are read at each scrape, and have no series while there is no quota. */
import type { Metrics } from '@kv/base';
import { prefixText } from '@kv/proto/quota-errors';
import type { PrefixQuota, PrefixQuotas } from '../../state/prefix-quotas.js';

/** A quota for which this returns undefined has no series. */
type Read = (quota: PrefixQuota) => number | undefined;

const unlessZero = (limit: number): number | undefined => (limit === 0 ? undefined : limit);

const METRICS: readonly (readonly [name: string, help: string, read: Read])[] = [
  [
    'kv_prefix_quota_used_bytes',
    'Bytes of the current keys and values with this prefix. Absent while a new quota is being counted.',
    ({ isCounting, bytes }) => (isCounting ? undefined : bytes),
  ],
  [
    'kv_prefix_quota_used_keys',
    'Number of keys with this prefix. Absent while a new quota is being counted.',
    ({ isCounting, keys }) => (isCounting ? undefined : keys),
  ],
  [
    'kv_prefix_quota_limit_bytes',
    'The limit on kv_prefix_quota_used_bytes, without its margin. Absent if there is none.',
    ({ limits }) => unlessZero(limits.bytes),
  ],
  [
    'kv_prefix_quota_limit_keys',
    'The limit on kv_prefix_quota_used_keys. Absent if there is none.',
    ({ limits }) => unlessZero(limits.keys),
  ],
  [
    'kv_prefix_quota_limit_bytes_per_second',
    'The limit on the write rate of this prefix through each member. Absent if there is none.',
    ({ limits }) => unlessZero(limits.bytesPerSecond),
  ],
  [
    'kv_prefix_quota_written_bytes_total',
    'Bytes of the keys and values that were put with this prefix, through any member.',
    ({ writtenBytes }) => writtenBytes,
  ],
  [
    'kv_prefix_quota_refused_writes_total',
    'Writes that the quota refused: through any member for its size, and through this member for its rate.',
    ({ refusedWrites }) => refusedWrites,
  ],
  [
    'kv_prefix_quota_delayed_writes_total',
    'Writes that this member delayed for the rate of the quota. Absent if it has none.',
    ({ limits, delayedWrites }) => (limits.bytesPerSecond === 0 ? undefined : delayedWrites),
  ],
];

export function describeQuotas(metrics: Metrics, quotas: PrefixQuotas): void {
  for (const [name, help, read] of METRICS) {
    const type = name.endsWith('_total') ? 'counter' : 'gauge';
    metrics.seriesOf?.(type, name, help, 'prefix', function* () {
      for (const quota of quotas.all) {
        const value = read(quota);
        if (value !== undefined) yield [prefixText(quota.prefix), value];
      }
    });
  }
}
