/** Defects for the quota simulation. Each breaks one rule of "Quotas by prefix" in `member/src/requests/features/DESIGN.md`. */
import { PrefixQuotas } from '@kv/member/internals';
import type { PlainDefect } from '../plain-cluster.js';
import { replaced } from '../sabotage.js';

export const quotaDefects: readonly PlainDefect[] = [
  {
    // The count replaces the use, so the writes between the two entries of a new quota are forgotten.
    name: 'count-ignores-later-writes',
    install: () =>
      replaced(
        PrefixQuotas.prototype,
        'counted',
        (counted) =>
          function (this: PrefixQuotas, table, count) {
            const quota = this.get(count.prefix);
            const bytes = count.bytes - (quota?.bytes ?? 0);
            counted.call(this, table, { ...count, bytes, keys: count.keys - (quota?.keys ?? 0) });
          },
      ),
  },
  {
    // A running member that installs a snapshot keeps the use that it had before.
    name: 'use-kept-at-snapshot',
    install: () =>
      replaced(
        PrefixQuotas.prototype,
        'load',
        (load) =>
          function (this: PrefixQuotas) {
            const before = this.all;
            load.call(this);
            for (const { prefix, bytes } of before) {
              const quota = this.get(prefix);
              if (quota === undefined) continue;
              this.accounts.changed(quota.account, quota.bytes, bytes);
            }
          },
      ),
  },
  {
    name: 'margin-without-end',
    install: () =>
      replaced(
        PrefixQuotas.prototype,
        'set',
        (set) =>
          function (this: PrefixQuotas, table, { prefix, limits }, revision) {
            const request = { prefix, limits: { ...limits, marginBytes: 1_000_000 } };
            return set.call(this, table, request, revision);
          },
      ),
  },
];
