/**
 * Tests users and roles on complete in-memory members. Goal: a change made through one member takes effect on all, also
 * when members restart or join.
 * Promise: private
 */
import {
  authService,
  kvService,
  LeaseGrantRequest,
  leaseService,
  Permission_Type,
} from '@kv/proto';
import type { UnaryMethod } from '@kv/proto';
import { afterEach, describe, expect, it } from 'vitest';
import type { MemberConfig } from './ports/member-config.js';
import { MemoryCluster, MemoryMember } from './testing/index.js';
import { bytes, pairs, put, range } from './testing/requests.js';

let stop: () => Promise<void> = () => Promise.resolve();
afterEach(async () => {
  await stop();
});

async function openCluster(
  size: number,
  config: Partial<MemberConfig> = {},
): Promise<MemoryCluster> {
  const cluster = await MemoryCluster.open(size, config);
  stop = () => cluster.stop();
  return cluster;
}

type Metadata = Readonly<Record<string, string>>;

function call<Request, Response>(
  member: MemoryMember,
  method: UnaryMethod<Request, Response>,
  request: Partial<Request>,
  as: Metadata = {},
): Promise<Response> {
  return member.call(method, { ...method.request.decode(new Uint8Array(0)), ...request }, as);
}

/** `ann` may read and write keys that begin with `a`; root may do everything; nobody else may do anything. */
async function turnOn(member: MemoryMember): Promise<void> {
  await call(member, authService.roleAdd, { name: 'a' });
  const perm = { permType: Permission_Type.READWRITE, key: bytes('a'), rangeEnd: bytes('b') };
  await call(member, authService.roleGrantPermission, { name: 'a', perm });
  for (const [name, role] of [
    ['root', 'root'],
    ['ann', 'a'],
  ] as const) {
    await call(member, authService.userAdd, { name, password: `${name}'s` });
    await call(member, authService.userGrantRole, { user: name, role });
  }
  await call(member, authService.authEnable, {});
}

async function logIn(member: MemoryMember, name: string): Promise<Metadata> {
  const { token } = await call(member, authService.authenticate, { name, password: `${name}'s` });
  return { token };
}

const denied = { code: 7, message: 'etcdserver: permission denied' };

describe('a cluster on which access control is on', () => {
  it('knows users and their tokens on all members, also on one that restarts', async () => {
    const cluster = await openCluster(3);
    const [first] = cluster.members;
    if (first === undefined) throw new Error('there are three');
    await turnOn(first);
    const ann = await logIn(first, 'ann');
    for (const [n, member] of cluster.members.entries()) {
      await member.call(kvService.put, put(`a${n}`, 'v'), ann);
      await expect(member.call(kvService.put, put('b', 'v'), ann)).rejects.toMatchObject(denied);
      await expect(member.call(kvService.range, range('a', 'c'), ann)).rejects.toMatchObject(
        denied,
      );
      await expect(member.call(kvService.put, put('a', 'v'))).rejects.toMatchObject({
        message: 'etcdserver: user name is empty',
      });
    }
    await first.restart();
    await cluster.leader();
    await expect(first.call(kvService.range, range('a0'), ann)).rejects.toMatchObject({
      message: 'etcdserver: invalid auth token',
    });
    const again = await logIn(first, 'ann');
    const { kvs } = await first.call(kvService.range, range('a', 'b'), again);
    expect(pairs(kvs)).toEqual(['a0=v', 'a1=v', 'a2=v']);
  });
});

describe('a member that was away for longer than the log is kept', () => {
  it('knows users, roles and that they count, from a snapshot', async () => {
    const cluster = await openCluster(3, { snapshotCatchupEntries: 20, snapshotCount: 50 });
    const leader = await cluster.leader();
    const [away] = cluster.others(leader);
    if (away === undefined) throw new Error('there are three');
    await away.powerOff();
    await turnOn(leader);
    const root = await logIn(leader, 'root');
    for (let n = 0; n < 200; n++) await leader.call(kvService.put, put(`k${n % 5}`, 'v'), root);
    expect(away.backend.formats.current).toBe(1);

    await away.start();
    await cluster.until(() => away.backend.formats.current === 3, 'it has the store of the others');
    const ann = await logIn(away, 'ann');
    await expect(away.call(kvService.put, put('k', 'v'), ann)).rejects.toMatchObject(denied);
    await away.call(kvService.put, put('a', 'v'), ann);
  });
});

it('the first user can be added while a member is away that has never announced its features', async () => {
  const cluster = await openCluster(3);
  const [away, ...others] = cluster.members;
  if (away === undefined) throw new Error('there are three');
  await away.stop();
  for (const member of others) await member.restart();
  await turnOn(await cluster.leader(others));

  await away.start();
  const isOn = (): boolean => cluster.members.every((m) => m.backend.formats.current === 3);
  await cluster.until(isOn, 'all know the users');
  away.newestFormat = 2;
  await expect(away.restart()).rejects.toMatchObject({ code: 'newer-schema' });
  away.newestFormat = undefined;
  await away.start();
});

it('a lease that runs out is revoked with its keys, whoever may write them', async () => {
  const member = await MemoryMember.open();
  stop = () => member.stop();
  const lease = 7n;
  const ttlSeconds = 5;
  await turnOn(member);
  const root = await logIn(member, 'root');
  const grant = LeaseGrantRequest.create({ ID: lease, TTL: BigInt(ttlSeconds) });
  await member.call(leaseService.leaseGrant, grant, root);
  await member.call(kvService.put, put('z', '1', { lease }), root);
  await member.clock.advance(3 * ttlSeconds * 1000);
  const { kvs } = await member.call(kvService.range, range('z'), root);
  expect(kvs).toEqual([]);
});
