/**
 * Goal: near its quota, a member refuses no rewrite, and keeps at least half of the history that fits. Method: a real member with a quota of
 * 64 MiB. Its protected history is shortened to 2 s, so that rewrites of twice the quota need a minute instead of hours.
 */
import { randomBytes } from 'node:crypto';
import { setTimeout as wait } from 'node:timers/promises';
import { Member } from '@kv/harness';
import { expect, it } from 'vitest';

const QUOTA = 64 * 1024 * 1024;
const VALUE_BYTES = 30_000;

it.each([10, 70])(
  'with keys that take %i %% of the quota',
  { timeout: 900_000 },
  async (livePercent) => {
    await using member = await Member.start({
      args: [`--quota-backend-bytes=${QUOTA}`, '--autopilot-protected-history=2s'],
    });
    const keys = Math.floor((QUOTA * livePercent) / 100 / VALUE_BYTES);
    const value = randomBytes(VALUE_BYTES / 2).toString('hex');
    const fits = QUOTA / VALUE_BYTES - keys;
    const gauge = (page: string, name: string): number =>
      Number(new RegExp(`^etcd_debugging_mvcc_${name} (\\S+)$`, 'm').exec(page)?.[1]);
    let fewest = Infinity;
    for (let n = 0; n * VALUE_BYTES < 2 * QUOTA; n++) {
      await member.client.put(`k/${n % keys}`, value);
      if (n % 10 !== 0) continue;
      // At most 3 MB a second are written, so the protected history takes less than a tenth of the quota.
      await wait(100);
      const page = await (await fetch(`${member.clientUrl}/metrics`)).text();
      const compacted = gauge(page, 'compact_revision');
      if (compacted > 0) fewest = Math.min(fewest, gauge(page, 'current_revision') - compacted);
    }
    expect(fewest).toBeGreaterThan(fits / 2);
    expect(fewest).toBeLessThan(fits);
  },
);
