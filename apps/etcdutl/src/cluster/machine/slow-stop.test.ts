/** Goal: a command says why it waits for a member that does not exit, and only then. Method: a simulated clock. */
import { FakeClock } from '@kv/member/testing';
import { expect, it, vi } from 'vitest';
import { explainingSlowStop } from './slow-stop.js';

it.each([
  [9000, []],
  [11_000, [[expect.stringMatching(/^m1 is still stopping\. .*stalled disk/)]]],
  [120_000, [[expect.stringContaining('still stopping')], [expect.stringContaining('was killed')]]],
])('a stop of %i ms prints %j', async (stopMs, lines) => {
  const [clock, print] = [new FakeClock(), vi.fn()];
  const stop = new Promise<void>((resolve) => clock.after(stopMs, resolve));
  const explained = explainingSlowStop('m1', stop, print, clock);
  await clock.advance(200_000);
  await explained;
  expect(print.mock.calls).toEqual(lines);
});
