/** Goal: advice can be pasted where it is read. Method: examples, which pass through JSON as on a connection. */
import { need, needs } from '@kv/harness';
import { expect, it } from 'vitest';
import { failure, Hint } from '../../utility.js';
import { byPlace, onFolder, onMachine, onMember, say, wordFor, type Message } from './message.js';
import { ClusterError, problem, problemOf } from './problem.js';

const REMOTE = { dir: 'my prod', name: 'm1', isRemote: true };

it.each([
  [
    onMember('wipe', '/root/m1', '--set-aside-data'),
    '"kvutl cluster wipe /root/m1 --set-aside-data"',
    `"kvutl cluster wipe 'my prod' m1 --set-aside-data"`,
  ],
  [
    onMember('install', 'm1', '--set-aside-data'),
    '"kvutl cluster install m1 --set-aside-data"',
    `"kvutl cluster apply 'my prod' --set-aside-data"`,
  ],
  [onFolder('sync'), '"kvutl cluster sync DIR"', `"kvutl cluster sync 'my prod'"`],
  [onMachine('df -h'), '"df -h"', '"df -h" on that machine'],
  [byPlace('here', 'there'), 'here', 'there'],
])(
  'words %j for the machine and for the workstation',
  needs(need.posix()),
  (advice, here, there) => {
    const message = JSON.parse(JSON.stringify(say`${0}: ${say`run ${advice}`}.`)) as Message;
    expect([wordFor(message), wordFor(message, REMOTE)]).toEqual([
      `0: run ${here}.`,
      `0: run ${there}.`,
    ]);
  },
);

it('keeps the code and the hint of a problem, and takes no other failure for one', () => {
  const error = new ClusterError(problemOf(problem('exited', 'no', say`${onFolder('sync')}`)), {
    ...REMOTE,
    dir: 'prod',
  });
  expect(error).toMatchObject({
    problem: { code: 'exited' },
    cause: { message: '"kvutl cluster sync prod"' },
  });
  expect(problemOf(failure('m1 has exited.', new Hint('wait')))).toEqual({
    code: 'failed',
    message: ['m1 has exited.'],
    hint: ['wait'],
  });
});
