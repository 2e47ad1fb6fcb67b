/** Goal: a revocation ends all certificates of its holder, and never costs the quorum or root's access. Method: examples, in memory. */
import { expect, it } from 'vitest';
import { applied } from '../../testing/cluster-examples.js';
import { revokedIn, serialOf } from '../../testing/cluster-links.js';
import type { Command, World } from '../../testing/cluster-world.js';
import { issue } from './issue.js';
import { remove, replace } from './membership.js';
import { revoke } from './revoke.js';
import { sync } from './sync.js';

const APP = 'users/app/client.crt';
const issueApp: Command = (draft) => issue(draft, 'app', { prefixes: ['/app/'] });
const listOf = (world: World): string[] => revokedIn(world.read('m1/revoked.crl'));

it('revokes the earlier certificates of a user too, also without their files', async () => {
  const world = await applied();
  const serials: string[] = [];
  for (const days of [30, 60]) {
    await world.run((draft) => issue(draft, 'app', { days }));
    serials.push(serialOf(world.read(APP)));
  }
  for (const path of world.state.files.keys())
    if (path.startsWith('retired/')) world.state.files.delete(path);
  expect(await world.run((draft) => revoke(draft, 'app'))).toMatch(
    /NOTHING IS REVOKED until.*backup\.key/s,
  );
  expect(listOf(world)).toEqual(serials);
  expect(world.read('users/app/client.key')).toBe('');
});

it('creates a deleted user again only once all members refuse its old key', async () => {
  const world = await applied();
  await world.run(issueApp);
  const leaked = world.read('users/app/client.key');
  world.state.users = [];
  await expect(world.run(issueApp)).rejects.toThrow('earlier certificates would work again');
  await world.run((draft) => revoke(draft, 'app'));
  await world.run(world.apply({ names: ['m1', 'm2'] }));
  await expect(world.run(issueApp)).rejects.toThrow('not every member has their revocation');
  await world.run(world.apply({ names: ['m3'] }));
  expect(world.printed[0]).toContain('keeps running');
  await world.run(issueApp);
  expect(world.read('users/app/client.key')).not.toBe(leaked);
  expect(listOf(world)).not.toContain(serialOf(world.read(APP)));
});

it('gives root a new certificate with its revocation', async () => {
  const world = await applied();
  const serial = (): string => serialOf(world.read('users/root/client.crt'));
  const old = serial();
  await world.run((draft) => revoke(draft, 'root'));
  expect(listOf(world)).toEqual([old]);
  expect(serial()).not.toBe(old);
});

it.each([remove, replace])('revokes the key of a member that leaves (%#)', async (command) => {
  const world = await applied();
  const old = serialOf(world.read('m3/member.crt'));
  world.stop('m3');
  await world.run((draft) => command(draft, 'm3'));
  expect(listOf(world)).toEqual([old]);
});

it('revokes one running member at a time, and installs that one first', async () => {
  const world = await applied();
  await world.run((draft) => revoke(draft, 'm3'));
  await expect(world.run((draft) => revoke(draft, 'm2'))).rejects.toThrow(
    'm2 and m3 would present revoked',
  );
  await world.run(world.apply());
  expect(world.printed[0]).toMatch(/^m3 /);
  await world.run((draft) => revoke(draft, 'm2'));
  expect(listOf(world)).toHaveLength(2);
});

it('advises a new CA for certificates that it cannot know, and takes their numbers', async () => {
  const world = await applied();
  await expect(world.run((draft) => revoke(draft, 'stranger'))).rejects.toHaveProperty(
    'cause.message',
    expect.stringContaining('replace-ca'),
  );
  await world.run((draft) => revoke(draft, undefined, ['serial=00:8A:01', '0xF']));
  expect(listOf(world)).toEqual(['8a01', '0f']);
  await world.run(sync);
  expect(await world.run((draft) => revoke(draft, 'root'))).toContain(
    'certificates that this folder does not know',
  );
});

it('does not install a copy that would make a certificate valid again', async () => {
  const world = await applied();
  const files = new Map(world.state.files);
  await world.run((draft) => revoke(draft, undefined, ['ab']));
  await world.run(world.apply({ names: ['m1'] }));
  world.state = { ...world.state, files };
  await world.run(sync);
  await expect(world.run(world.apply())).rejects.toThrow('kvutl cluster revoke prod --serial ab');
});
