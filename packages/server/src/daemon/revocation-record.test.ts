/** Goal: the backup's target gets each list of revoked certificates once, also after an outage. Method: a target in memory, and a fake clock. */
import { setImmediate as settled } from 'node:timers/promises';
import { silentLogger } from '@kv/base';
import { FakeClock } from '@kv/member/testing';
import { expect, it } from 'vitest';
import { CHECK_MS, keepRecorded, RETRY_MS } from './revocation-record.js';

it('writes a list when it has changed, repeats a failed write, and ends with the member', async () => {
  const [clock, closing] = [new FakeClock(), new AbortController()];
  const state = { serials: [] as readonly string[], isDown: false };
  const written: (readonly string[])[] = [];
  const write = (serials: readonly string[]): Promise<void> =>
    state.isDown ? Promise.reject(new Error('down')) : Promise.resolve(void written.push(serials));
  keepRecorded(
    { revoked: () => state.serials, write, clock, logger: silentLogger },
    closing.signal,
  );
  const pass = async (ms: number, change: Partial<typeof state> = {}): Promise<void> => {
    await settled();
    Object.assign(state, change);
    await clock.advance(ms);
    await settled();
  };
  await pass(CHECK_MS);
  await pass(CHECK_MS, { serials: ['0a'] });
  await pass(CHECK_MS);
  await pass(CHECK_MS, { serials: ['0a', '0b'], isDown: true });
  expect(written).toEqual([['0a']]);
  await pass(RETRY_MS, { isDown: false });
  closing.abort();
  await pass(RETRY_MS, { serials: ['0c'] });
  expect(written).toEqual([['0a'], ['0a', '0b']]);
});
