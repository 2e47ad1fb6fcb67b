/** Goal: the warm-up delays neither an election after a restart nor the first commits. Method: fake timers, and a warm-up that does nothing. */
import { silentLogger } from '@kv/base';
import type { MemberView } from '@kv/member';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { warmUpMember } from '../warm-up.js';
import { warmUpWhile } from './warm-up.js';

vi.mock('../warm-up.js', () => ({ warmUpMember: vi.fn(() => Promise.resolve(1)) }));

beforeEach(() => void vi.useFakeTimers());
afterEach(() => {
  vi.useRealTimers();
  vi.mocked(warmUpMember).mockClear();
});

function begin(isRestart: boolean) {
  let end: (outcome: unknown) => void = () => undefined;
  const waiting = new Promise((resolve) => (end = resolve));
  const view = { leaderId: 0n, isLearner: false };
  const member = { view: () => view as MemberView };
  const done = warmUpWhile(waiting, { member, logger: silentLogger, isRestart });
  const isInTheWay = () => vi.mocked(warmUpMember).mock.calls[0]?.[0].isInTheWay?.();
  return { end, view, done, isInTheWay };
}

it('begins at once on a new member, and ends when a voter has a leader', () => {
  const { view, isInTheWay } = begin(false);
  expect(isInTheWay()).toBe(false);
  Object.assign(view, { leaderId: 1n, isLearner: true });
  expect(isInTheWay()).toBe(false);
  view.isLearner = false;
  expect(isInTheWay()).toBe(true);
});

it('gives a restarted member time for its election', async () => {
  const { isInTheWay } = begin(true);
  await vi.advanceTimersByTimeAsync(399);
  expect(warmUpMember).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect(isInTheWay()).toBe(false);
});

it.each([
  ['makes only its first requests if the member is ready', undefined, true],
  ['does not begin if the member has failed', new Error('failed'), undefined],
])('%s within that time', async (_, outcome, expected) => {
  const { end, done, isInTheWay } = begin(true);
  end(outcome);
  await done;
  expect(isInTheWay()).toBe(expected);
});
