/** Goal: a member that returns from a stall costs its leader about the entries that it lacks, however many heartbeats have waited for it. */
import { expect, it } from 'vitest';
import { id, TestCluster } from './support/cluster.js';

const MISSED_BYTES = 100_000;

it.each([
  ['arrives', false],
  ['is lost', true],
])(
  'a stalled member is not sent its backlog for each heartbeat, and catches up if the first probe %s',
  (_, isLost) => {
    const cluster = new TestCluster(3);
    const leader = cluster.elect(1);
    leader.node.reportUnreachable(id(3));
    cluster.propose(1, 'x'.repeat(MISSED_BYTES));
    leader.tick(500);
    const [probe, ...heartbeats] = leader.outbox.filter(({ to }) => to === id(3));
    expect(probe?.type).toBe('MsgApp');
    expect(heartbeats).toHaveLength(500);

    let sentBytes = 0;
    cluster.settle((message) => {
      if (message.type === 'MsgApp' && message.to === id(3))
        for (const { data } of message.entries) sentBytes += data.length;
      return isLost && message === probe;
    });
    expect(sentBytes).toBe(isLost ? 2 * MISSED_BYTES : MISSED_BYTES);
    expect(cluster.member(3).applied).toEqual(leader.applied);
  },
);

it('a member that responds to no commit announcement catches up after a lost probe', () => {
  const cluster = new TestCluster(3);
  const leader = cluster.elect(1);
  leader.node.reportUnreachable(id(3));
  cluster.propose(1, 'x'.repeat(MISSED_BYTES));
  cluster.settle(({ to }) => to === id(3));
  leader.tick(1);
  cluster.settle(
    (message) =>
      message.type === 'MsgApp' &&
      message.entries.length === 0 &&
      message.commit > cluster.member(3).node.commit,
  );
  expect(cluster.member(3).applied).toEqual(leader.applied);
});
