import { expect, it } from 'vitest';
import { Housekeeping } from './housekeeping.js';

it('is due once a second in a quiet member, and at the next tick after many writes or when it is urgent', () => {
  const wal = { bytesWritten: 0 };
  let isUrgent = false;
  const housekeeping = new Housekeeping(wal, () => isUrgent);
  const ticks = Array.from({ length: 21 }, (_, n) => 100 * n);
  expect(ticks.filter((nowMs) => housekeeping.take(nowMs))).toEqual([0, 1000, 2000]);
  wal.bytesWritten += 100_000;
  expect([housekeeping.take(2100), housekeeping.take(2200)]).toEqual([true, false]);
  isUrgent = true;
  expect([housekeeping.take(2300), housekeeping.take(2400)]).toEqual([true, true]);
});
