/**
 * Goal: once all members have stopped cleanly, the backup has every acknowledged write, or a member has logged what it lacks. Method: a
 * cluster in memory whose members stop as the daemon does, long before the next round is due.
 */
import { MemoryCluster, put, type MemoryMember } from '@kv/member/testing';
import { kvService } from '@kv/proto';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { backUp, removeFolders, until } from '../test/memory-backup.js';
import { catalogueOf, problemsOf, recordingLogger, restore } from '../test/scenes.js';
import { MemoryTarget } from './testing/memory-target.js';

afterAll(removeFolders);

const GRACE_MS = 500;

async function open() {
  const cluster = await MemoryCluster.open(3);
  onTestFinished(() => cluster.stop());
  const { clock, members } = cluster;
  const [leader, target] = [await cluster.leader(), new MemoryTarget()];
  const lines: string[] = [];
  const backups = new Map(
    members.map((each) => [each, backUp(each, target, clock, {}, recordingLogger(lines))]),
  );
  await until(clock, () => backups.get(leader)?.status().backup !== null, 'the first backup');
  return {
    cluster,
    target,
    leader,
    followers: members.filter((each) => each !== leader),
    warnings: () => lines.filter((line) => line.includes('before the backup is complete')),
    write: async (value: string) => (await cluster.leader()).call(kvService.put, put('k0', value)),
    stop: async (memory: MemoryMember): Promise<void> => {
      let isClosed = false;
      const close = async (): Promise<void> => {
        await backups.get(memory)?.flush(GRACE_MS);
        await memory.member.handOver(GRACE_MS);
        await backups.get(memory)?.close(GRACE_MS);
        isClosed = true;
      };
      await Promise.all([close(), until(clock, () => isClosed, 'the backup is closed')]);
      await cluster.kill(memory);
    },
  };
}

it.each([
  [0, 0],
  [1, 0],
  [2, 0],
  [2, 3000],
])(
  'the backup is complete if the leader stops after %i others and %i ms',
  async (place, pauseMs) => {
    const { cluster, target, leader, followers, write, stop, warnings } = await open();
    for (const [n, member] of followers.toSpliced(place, 0, leader).entries()) {
      await (n < 2 ? write(`${n}`) : cluster.clock.advance(pauseMs));
      await stop(member);
    }
    expect((await restore(target)).state).toBe('k0=1');
    expect([await problemsOf(target), warnings()]).toEqual([[], []]);
    expect((await catalogueOf(target)).histories).toHaveLength(1);
  },
);

it('a member that is cut off does not vouch for the time of its stop', async () => {
  const { cluster, target, leader, followers, write, stop } = await open();
  const [lonely = leader, other = leader] = followers;
  await write('old');
  await cluster.clock.advance(10);
  cluster.network.isolate(MemoryCluster.idOf(lonely));
  await write('new');
  await cluster.clock.advance(2000);
  await stop(lonely);
  const at = { timeMs: (await catalogueOf(target)).histories[0]?.untilMs ?? 0 };
  expect((await restore(target)).state).toBe('k0=old');
  await expect(restore(target, { at })).rejects.toThrow('cannot tell to a second');
  await stop(leader);
  await stop(other);
  expect((await restore(target, { at })).state).toBe('k0=new');
});

it.each([
  ['fails', () => Promise.reject(new Error('away'))],
  ['never responds', () => new Promise<void>(() => undefined)],
])('the last member logs what is missing if the target %s', async (_, obstacle) => {
  const { target, leader, followers, write, stop, warnings } = await open();
  await write('a');
  await write('b');
  const before = [...target.files.keys()];
  for (const member of followers) await stop(member);
  expect([...target.files.keys()]).toEqual(before);
  target.obstacle = obstacle;
  await stop(leader);
  expect(warnings()).toEqual([expect.stringContaining('"backup-revision":1,"member-revision":3')]);
});
