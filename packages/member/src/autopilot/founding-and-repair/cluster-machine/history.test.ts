/** Goal: repairs of one member are limited, also across its changes of id. Method: the pure functions of the replicated state. */
import { expect, it } from 'vitest';
import type { MemberId } from '../../../ports/ids.js';
import { NO_REPAIRS, type RepairState } from '../../../requests/features/repair.js';
import { exceededLimit, withRepair } from './history.js';

const HOUR_MS = 3_600_000;
const FIRST = 7n as MemberId;

function begin(state: RepairState, id: MemberId, nowMs: number, isLearner = false) {
  const member = { id, isLearner, name: 'a', peerUrls: ['http://a:2380'], clientUrls: [] };
  return {
    ...withRepair(state, member, { lost: 'log', ticket: 't' }, nowMs),
    version: state.version + 1,
  };
}

it('allows three repairs within a day, each under an id that was never used', () => {
  let state = NO_REPAIRS;
  const ids = [FIRST];
  for (let n = 0; n < 3; n++) {
    const id = ids.at(-1) ?? FIRST;
    expect(exceededLimit(state, id, n * HOUR_MS)).toBeUndefined();
    const begun = begin(state, id, n * HOUR_MS);
    ids.push(begun.current.memberId);
    state = { ...begun, current: undefined };
  }
  expect(new Set(ids).size).toBe(4);
  const last = ids.at(-1) ?? FIRST;
  expect(exceededLimit(state, last, 23 * HOUR_MS)).toBe('it was repaired 3 times within a day');
  expect(exceededLimit(state, last, 24 * HOUR_MS)).toBeUndefined();
  expect(exceededLimit(state, 8n as MemberId, 0)).toBeUndefined();
});

it('lets one repair begin ten times, and remembers that the learner was a voter', () => {
  let state = begin(NO_REPAIRS, FIRST, 0);
  for (let attempts = 1; attempts < 10; attempts++) {
    expect(exceededLimit(state, state.current.memberId, 0)).toBeUndefined();
    state = begin(state, state.current.memberId, 0, true);
  }
  expect(state.current.promotes).toBe(true);
  expect(exceededLimit(state, state.current.memberId, 0)).toBe('its repair has begun 10 times');
});

it('does not promote a member that was a learner', () => {
  expect(begin(NO_REPAIRS, FIRST, 0, true).current.promotes).toBe(false);
});
