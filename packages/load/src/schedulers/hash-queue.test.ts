/**
 * Goal: hosts and connections are served round-robin, and a full queue rejects a login of the connection that has the
 * most requests waiting.
 */
import { expect, it } from 'vitest';
import type { Peer } from '../identity.js';
import { HashQueue } from './hash-queue.js';

interface HashRequester {
  readonly peer: Peer;
  readonly signal?: AbortSignal;
}

/**
 * Queues one task for each requester behind a running task. Returns the requesters' addresses in the order in which
 * their tasks ran, and the addresses of those that were refused.
 */
async function run(requesters: readonly HashRequester[], meanwhile = (): void => undefined) {
  const queue = new HashQueue(1, () => new Error('too many'));
  const [ran, refused]: [string[], string[]] = [[], []];
  const running = queue.run(() => Promise.resolve());
  const tasks = requesters.map((requester) => {
    const { address } = requester.peer;
    return queue
      .run(() => Promise.resolve(ran.push(address)), requester.peer, requester.signal)
      .catch(() => refused.push(address));
  });
  meanwhile();
  await Promise.all([running, ...tasks]);
  return { ran, refused };
}

const from = (address: string, count = 1): HashRequester[] =>
  Array<HashRequester>(count).fill({ peer: { address } });

it('hosts take turns, and the connections of one host share its turns', async () => {
  const { ran } = await run([...from('a:1', 3), ...from('a:2', 2), ...from('b:1', 2)]);
  expect(ran).toEqual(['a:1', 'b:1', 'a:2', 'b:1', 'a:1', 'a:2', 'a:1']);
});

it('each connection has 64 places, also on a Unix socket', async () => {
  const { ran, refused } = await run([...from('unix', 70), ...from('unix')]);
  expect([ran.length, refused.length]).toEqual([65, 6]);
});

it('a full queue makes room at the cost of the longest connection of the largest host', async () => {
  const flood = Array.from({ length: 40 }, (_, n) => from(`a:${n}`, 64)).flat();
  const { ran, refused } = await run([...flood, ...from('a:99'), ...from('b:1')]);
  expect(ran).toHaveLength(1024);
  expect(ran.indexOf('b:1')).toBe(1);
  expect(ran.indexOf('a:99')).toBe(41);
  expect(refused).toHaveLength(flood.length + 2 - 1024);
});

it('the task of a requester that has left never runs', async () => {
  const leaving = new AbortController();
  const left = { peer: { address: 'a:1' }, signal: leaving.signal };
  const outcome = await run([left, ...from('b:1')], () => {
    leaving.abort();
  });
  expect(outcome).toEqual({ ran: ['b:1'], refused: ['a:1'] });
});
