/** Tests the pages below `/debug/` that etcd's operators use, with in-memory requests to a single-member cluster. */
import { expect, it } from 'vitest';
import { MemoryMember } from '@kv/member/testing';
import { debugVars } from './debug-vars.js';
import { profilesHandler } from './profiles.js';
import { answerInMemory } from './testing/memory-call.js';

it('/debug/vars shows Raft, memory and the command line under the names of etcd', async () => {
  const m = await MemoryMember.open();
  const { body, headers } = await answerInMemory(debugVars(m.member), '/debug/vars');
  const id = m.member.view().memberId.toString(16);
  expect(headers['content-type']).toBe('application/json; charset=utf-8');
  expect(JSON.parse(body)).toMatchObject({
    cmdline: expect.any(Array) as unknown,
    file_descriptor_limit: expect.any(Number) as unknown,
    memstats: { HeapAlloc: expect.any(Number) as unknown },
    'raft.status': {
      id,
      lead: id,
      raftState: 'StateLeader',
      leadtransferee: '0',
      progress: { [id]: { state: 'StateReplicate' } },
    },
  });
  await m.stop();
});

it('/debug/pprof/ serves the profiles that V8 supports, one at a time', async () => {
  const handler = profilesHandler();
  const ask = (path: string) => answerInMemory(handler, `/debug/pprof/${path}`);
  const { status, headers } = await answerInMemory(handler, '/debug/pprof');
  expect([status, headers['location']]).toEqual([307, '/debug/pprof/']);
  expect((await ask('')).body).toContain('/debug/pprof/profile?seconds=30');
  expect(await ask('goroutine')).toMatchObject({ status: 404, body: 'Unknown profile\n' });
  const [first, second] = await Promise.all([ask('profile?seconds=0.05'), ask('heap')]);
  expect(JSON.parse(first.body)).toHaveProperty('nodes');
  expect(second).toMatchObject({ status: 500 });
  expect(JSON.parse((await ask('heap?seconds=0.05')).body)).toHaveProperty('head');
});
