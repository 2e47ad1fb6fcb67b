/**
 * Goal: while access control is on, the peer port promotes a learner only for an administrator, and an administrator can promote through
 * any member. Method: three members and a learner in memory.
 */
import { authService, clusterService, MemberAddRequest } from '@kv/proto';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { FakeUnaryCall } from '../testing/fake-calls.js';
import { MemoryCluster, type MemoryMember } from '../testing/index.js';
import { answerPeer } from './answer-peer.js';

let cluster: MemoryCluster;
let leader: MemoryMember;
let follower: MemoryMember;
let learner: bigint;

beforeEach(async () => {
  cluster = await MemoryCluster.open(3, { clientCertAuth: true });
  await cluster.clock.advance(6000);
  leader = await cluster.leader();
  follower = cluster.others(leader)[0] ?? leader;
  const request = MemberAddRequest.create({
    peerURLs: [MemoryCluster.peerUrl('d')],
    isLearner: true,
  });
  learner = (await leader.call(clusterService.memberAdd, request)).member?.ID ?? 0n;
  await cluster.joiner('d', ['a', 'b', 'c']).start();
  await cluster.clock.advance(6000);
  for (const name of ['root', 'ann']) {
    const user = { name, password: name, hashedPassword: '', options: undefined };
    await leader.call(authService.userAdd, user);
  }
  await leader.call(authService.userGrantRole, { user: 'root', role: 'root' });
  await leader.call(authService.authEnable, {});
  await cluster.clock.advance(500);
});
afterEach(async () => {
  await cluster.stop();
});

const tokenOf = async (name: string): Promise<string> =>
  (await leader.call(authService.authenticate, { name, password: name })).token;

const isLearner = (): boolean =>
  leader.member.peerApi.members().some((it) => it.id === learner && it.isLearner);

async function ask(of: MemoryMember, headers: Record<string, string>, body = ''): Promise<number> {
  const question = {
    method: 'POST',
    path: `/members/promote/${learner}`,
    headers,
    body: Buffer.from(body),
  };
  const answer = answerPeer(of.member.peerApi, question, new AbortController().signal);
  await cluster.clock.advance(500);
  return (await answer).status;
}

it('the peer port refuses everybody but an administrator', async () => {
  const sender = MemoryCluster.idOf(follower).toString(16);
  for (const member of [leader, follower]) {
    expect(await ask(member, {})).toBe(401);
    expect(await ask(member, { 'x-server-from': sender })).toBe(401);
    expect(await ask(member, { authorization: 'invented.1' })).toBe(401);
    expect(await ask(member, { authorization: await tokenOf('ann') })).toBe(403);
    expect(await ask(member, {}, 'propose-here')).toBe(member === leader ? 202 : 500);
  }
  expect(isLearner()).toBe(true);
  expect(await ask(follower, { authorization: await tokenOf('root') })).toBe(200);
  expect(isLearner()).toBe(false);
});

const request = (): Uint8Array => clusterService.memberPromote.request.encode({ ID: learner });

it('a follower passes on the token of its client', async () => {
  const call = follower.begin(clusterService.memberPromote, request(), {
    token: await tokenOf('root'),
  });
  await cluster.until(() => call.end !== undefined, 'the promotion ends');
  expect([call.end, isLearner()]).toEqual([{ type: 'ok' }, false]);
});

it('a client learns that the leader does not know its token, so that it can log in again', async () => {
  const token = await tokenOf('root');
  cluster.network.answers = () =>
    Promise.resolve({ status: 401, body: Buffer.from('etcdserver: invalid auth token\n') });
  const call = follower.begin(clusterService.memberPromote, request(), { token });
  await cluster.until(() => call.end !== undefined, 'the promotion ends');
  expect(call.end).toMatchObject({ error: { message: 'etcdserver: invalid auth token' } });
});

it('an administrator with a certificate promotes through a follower', async () => {
  const call = new FakeUnaryCall(request());
  Object.assign(call, { peer: { address: '10.0.0.1:1', commonName: 'root' } });
  const service = follower.member.services.find(({ name }) => name === 'etcdserverpb.Cluster');
  const method = service?.methods['MemberPromote'];
  if (method?.type === 'unary') method.handler(call);
  await cluster.until(() => call.end !== undefined, 'the promotion ends');
  await cluster.clock.advance(500);
  expect([call.end, isLearner()]).toEqual([{ type: 'ok' }, false]);
});
