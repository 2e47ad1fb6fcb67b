/** Goal: a refused membership change is not logged as an error of the member, which would come with a stack trace. */
import { expect, it } from 'vitest';
import type { Logger } from '@kv/base';
import type { ClusterId, MemberId } from '../../ports/ids.js';
import { logMembershipChange } from './change-log.js';

it.each([
  ['tooManyLearners', 'info'],
  ['peerUrlExists', 'warn'],
] as const)('logs the refusal %s at the level %s', (problem, expected) => {
  const levels: string[] = [];
  const logger: Logger = { enabled: () => true, log: (level) => void levels.push(level) };
  const identity = { clusterId: 1n as ClusterId, memberId: 2n as MemberId };
  const effect = {
    type: 'membershipChanged',
    change: 'added',
    memberId: 3n as MemberId,
    changeId: 0n,
    problem,
  } as const;
  logMembershipChange(logger, identity, effect, undefined, []);
  expect(levels).toEqual([expected]);
});
