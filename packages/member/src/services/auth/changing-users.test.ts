/**
 * Tests how changes of users and roles affect existing requests, tokens and watchers.
 * Promise: private
 */
import {
  authService,
  kvService,
  Permission_Type,
  WatchCreateRequest,
  WatchRequest,
  watchService,
} from '@kv/proto';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { openWithUsers, type MemberWithUsers } from '../../../test/members-with-users.js';
import { bytes, pairs, put, range } from '../../testing/requests.js';

let world: MemberWithUsers;
beforeEach(async () => {
  world = await openWithUsers({ ab: ['rw a-c'], x: ['rw x'] }, { ann: ['ab', 'x'], bob: ['ab'] });
});
afterEach(async () => {
  await world.member.stop();
});

const badToken = { message: 'etcdserver: invalid auth token' };
const revoke = (name: string, role: string) =>
  world.member.call(authService.userRevokeRole, { name, role }, world.as('root'));

describe('a call under way', () => {
  it('is made again for its user as that is now', async () => {
    const { member, as } = world;
    const writing = member.begin(
      authService.userRevokeRole,
      authService.userRevokeRole.request.encode({ name: 'ann', role: 'x' }),
      as('root'),
    );
    const begin = (key: string) =>
      member.begin(kvService.put, kvService.put.request.encode(put(key, '1')), as('ann'));
    // The change of users is proposed after the next read-index round. This read waits for the same round, so a write
    // that is sent after the read lands in the log right behind that change.
    const reading = member.begin(
      kvService.range,
      kvService.range.request.encode(range('a')),
      as('root'),
    );
    const written = reading.done().then(() => {
      expect(writing.end).toBeUndefined();
      return [begin('a'), begin('x')] as const;
    });
    await member.clock.settle();
    const [allowed, denied] = await written;
    expect(writing.end).toEqual({ type: 'ok' });
    expect(allowed.end).toEqual({ type: 'ok' });
    expect(denied.end).toMatchObject({ error: { message: 'etcdserver: permission denied' } });
    const all = await member.call(kvService.range, range('\0', '\0'), as('root'));
    expect(pairs(all.kvs)).toEqual(['a=1']);
  });
});

describe('a token ends', () => {
  const read = (user: string) => world.member.call(kvService.range, range('a'), world.as(user));

  it('with the password, and that of others does not', async () => {
    const request = { name: 'ann', password: 'new', hashedPassword: '' };
    await world.member.call(authService.userChangePassword, request, world.as('root'));
    await expect(read('ann')).rejects.toMatchObject(badToken);
    await read('bob');
    const login = { name: 'ann', password: 'new' };
    const { token } = await world.member.call(authService.authenticate, login);
    await world.member.call(kvService.range, range('a'), { token });
  });

  it('with the user', async () => {
    await world.member.call(authService.userDelete, { name: 'ann' }, world.as('root'));
    await expect(read('ann')).rejects.toMatchObject(badToken);
  });

  it('with access control, and is not good again after it', async () => {
    await world.member.call(authService.authDisable, {}, world.as('root'));
    await world.member.call(kvService.range, range('a'));
    await world.member.call(authService.authEnable, {});
    await expect(read('ann')).rejects.toMatchObject(badToken);
  });
});

describe('a watcher', () => {
  const denied = 'rpc error: code = PermissionDenied desc = etcdserver: permission denied';
  const watch = async (user: string | undefined, ...keys: string[]) => {
    const stream = world.member.stream(
      watchService.watch,
      user === undefined ? {} : world.as(user),
    );
    for (const key of keys) {
      const value = WatchCreateRequest.create({ key: bytes(key) });
      await stream.send(WatchRequest.create({ requestUnion: { $case: 'createRequest', value } }));
    }
    await stream.received();
    return stream;
  };

  it('ends when its user may no longer read its keys, and others go on', async () => {
    const { member, as } = world;
    const ann = await watch('ann', 'a', 'x');
    const root = await watch('root', 'x');
    await revoke('ann', 'x');
    expect(await ann.received()).toMatchObject([
      { watchId: 1n, canceled: true, created: false, cancelReason: denied },
    ]);
    await member.call(kvService.put, put('x', '1'), as('root'));
    await member.call(kvService.put, put('a', '1'), as('root'));
    expect(await ann.received()).toMatchObject([{ watchId: 0n, events: [{}] }]);
    expect(await root.received()).toMatchObject([{ watchId: 0n, events: [{}] }]);
  });

  it('outlives its token and changes of other users, but not its user', async () => {
    const ann = await watch('ann', 'a');
    await revoke('bob', 'ab');
    expect(await ann.received()).toEqual([]);
    await world.member.call(authService.userDelete, { name: 'ann' }, world.as('root'));
    expect(await ann.received()).toMatchObject([{ watchId: 0n, cancelReason: denied }]);
  });

  it('ends with the password for which its token was issued', async () => {
    const ann = await watch('ann', 'a');
    const request = { name: 'ann', password: 'new', hashedPassword: '' };
    await world.member.call(authService.userChangePassword, request, world.as('root'));
    expect(ann.call.finished).toMatchObject({ error: badToken });
  });

  it('of nobody ends when access control is turned on', async () => {
    const { member, as } = world;
    await member.call(authService.authDisable, {}, as('root'));
    const stream = await watch(undefined, 'a');
    const read = { permType: Permission_Type.READ, key: bytes('b'), rangeEnd: bytes('') };
    await member.call(authService.roleGrantPermission, { name: 'ab', perm: read });
    expect(await stream.received()).toEqual([]);
    await member.call(authService.authEnable, {});
    const cancelReason = 'rpc error: code = InvalidArgument desc = etcdserver: user name is empty';
    expect(await stream.received()).toMatchObject([{ watchId: 0n, canceled: true, cancelReason }]);
  });
});
