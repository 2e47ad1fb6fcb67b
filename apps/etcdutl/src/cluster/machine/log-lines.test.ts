/** Goal: the exit of a removed member is recognized in the log of any release. Method: the lines that releases have written. */
import { expect, it } from 'vitest';
import { exitReason } from './log-lines.js';

it.each([
  ['the member has been permanently removed from the cluster', true],
  ['autopilot does not repair a member that was removed', true],
  ['this member was removed from its cluster 5a, which is still running', true],
  ['this member was removed from its cluster, so it joins as a new member', false],
])('tells whether "%s" means a removal', (msg, isRemoved) => {
  expect(exitReason([JSON.stringify({ level: 'warn', msg })]).isRemoved).toBe(isRemoved);
});
