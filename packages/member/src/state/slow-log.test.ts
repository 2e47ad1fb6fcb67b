/** Goal: a flood of slow requests costs few log lines, and loses no count. Method: warn on a clock that the test moves. */
import { expect, it } from 'vitest';
import { SlowLog } from './slow-log.js';

function setUp() {
  const clock = { nowMs: 0, monotonicMs: () => clock.nowMs };
  const lines: unknown[] = [];
  const logger = {
    enabled: () => true,
    log: (_level: string, _message: string, fields: unknown) => lines.push(fields),
  };
  const log = new SlowLog(clock, logger, 'slow');
  const flood = () => {
    for (let n = 0; n < 100; n++) log.warn(() => ({ n }));
  };
  return { clock, lines, flood };
}

it('logs a burst, and then one line a second that counts the omitted ones', () => {
  const { clock, lines, flood } = setUp();
  flood();
  expect(lines).toEqual(Array.from({ length: 20 }, (_, n) => ({ n })));
  clock.nowMs += 1000;
  flood();
  expect(lines.slice(20)).toEqual([{ n: 0, omitted: 80 }]);
});

it('allows one burst again after a quiet time, however long that was', () => {
  const { clock, lines, flood } = setUp();
  flood();
  clock.nowMs += 3_600_000;
  flood();
  expect(lines).toHaveLength(40);
  expect(lines[20]).toEqual({ n: 0, omitted: 80, 'omitted-ago': '3600s' });
});
