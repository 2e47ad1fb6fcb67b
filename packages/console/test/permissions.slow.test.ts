/** Goal: a user sees, searches, counts and undoes only what the roles allow. Method: Chromium on a member with authentication. */
import { prefix, put, text } from '@kv/client';
import { needs } from '@kv/harness';
import { beforeAll, describe, expect, it } from 'vitest';
import { needChromium } from '../../client/test/browser/chromium.js';
import { useBench, type Tab } from './bench.js';

describe('a user of the console', needs(needChromium()), () => {
  const bench = useBench();
  const read = async (key: string): Promise<string | undefined> =>
    (await bench.client.withCodec(text).find(key))?.value;
  const openAs = async (user: string, fragment: string): Promise<Tab> => {
    const tab = await bench.open(fragment);
    await tab.logIn(user);
    await tab.sees(user, '.account');
    return tab;
  };

  beforeAll(async () => {
    const { auth, kv, lease } = bench.client;
    for (const key of [
      '/app/a',
      '/app/b',
      '/docs/a',
      '/secret/a',
      '/secret/b',
      '/mixed/open',
      '/mixed/secret',
    ])
      await kv.put(key, 'old');
    for (const key of ['/app/leased', '/secret/leased'])
      await kv.put(key, '', { lease: await lease.grant(600) });
    for (const name of ['root', 'alice', 'bob']) {
      await auth.users.add(name, name);
      await auth.roles.add(name);
      await auth.users.grantRole(name, name);
    }
    await auth.roles.grantPermission('alice', { keys: prefix('/app/'), access: 'readwrite' });
    await auth.roles.grantPermission('alice', { keys: prefix('/docs/'), access: 'read' });
    await auth.roles.grantPermission('alice', { keys: '/mixed/open', access: 'read' });
    await auth.enable();
  });

  it('logs in only with the right password, and leaves nothing behind on logging out', async () => {
    const tab = await bench.open('users');
    await tab.logIn('root', 'wrong');
    await tab.sees('The user name or the password is wrong.');
    expect(await tab.violations()).toEqual([]);
    await tab.logIn('root');
    await tab.sees(/alice alice bob bob root \(you\) root.*read, write the prefix \/app\//);
    expect(
      await tab.page.evaluate(
        () => localStorage.length + sessionStorage.length + document.cookie.length,
      ),
    ).toBe(0);
    await tab.press('Log out');
    await tab.logIn('alice');
    await tab.sees('alice (you)');
    expect(await tab.text()).not.toContain('bob');
  });

  it('sees, counts and searches only readable keys', async () => {
    const tab = await openAs('alice', '');
    await tab.sees('Keys you may read 5');
    await tab.go('keys');
    await tab.lists('.row', ['/ 5 keys', 'app/ 3 keys', 'docs/ 1 key', 'mixed/ 1 key']);
    await tab.sees('/mixed/open', '.feed');
    expect(await tab.text()).not.toContain('secret');
    await tab.fill('[type=search]', 'OLD');
    await tab.press('Values too');
    await tab.lists('.matches a', ['/app/a', '/app/b', '/docs/a', '/mixed/open']);
    // The search in values stays on when the text changes.
    await tab.fill('[type=search]', 'no such text');
    await tab.sees('No key or value matches among those that you may read');
    await tab.fill('[type=search]', 'old');
    await tab.sees('4 keys', '.browser');
    await tab.go('top');
    await tab.sees(/Only the keys that you may read are counted.*Space .*\/app\/ 3 /);
    expect(await tab.text()).not.toContain('secret');
    await tab.go('leases');
    await tab.lists('.lease-keys', ['/app/leased']);
  });

  it('is denied other keys, their history, and writes beyond the roles', async () => {
    const tab = await openAs('alice', 'keys?key=/secret/a&tab=history');
    await tab.sees('Permission denied', '.pane');
    await tab.go('keys?key=/docs/a');
    await tab.lists('.pane-heading .actions', ['Read-only']);
    await tab.press('New key');
    await tab.fill('dialog .field input', '/docs/new');
    await tab.press('Create key');
    await tab.sees('Permission denied', 'dialog');
    expect(await read('/docs/new')).toBeUndefined();
  });

  it('undoes only keys that the roles allow', async () => {
    const change = async (other: string): Promise<number> =>
      (await bench.client.txn.then(put('/app/a', 'new'), put(other, 'new')).commit()).revision;
    const tab = await openAs('alice', 'changes');
    await tab.press(`Undo revision ${await change('/secret/a')}`);
    await tab.press('Write 1 key');
    await tab.sees('Wrote 1 key: /app/a.');
    expect([await read('/app/a'), await read('/secret/a')]).toEqual(['old', 'new']);
    await tab.press(`Undo revision ${await change('/docs/a')}`);
    await tab.sees('you may not write /docs/a');
    await tab.lists('dialog [aria-disabled=true]', ['Write 2 keys']);
  });

  it('gets an unsaved edit back after logging in again, and another user does not', async () => {
    const tab = await openAs('alice', 'keys?key=/app/b');
    await tab.press('Edit');
    await tab.fill('textarea', 'draft');
    await bench.client.auth.users.changePassword('alice', 'second');
    await tab.logIn('alice', 'second');
    await tab.sees('alice', '.account');
    await tab.page.waitForSelector('textarea');
    expect(await tab.page.$eval('textarea', ({ value }) => value)).toBe('draft');
    await bench.client.auth.users.changePassword('alice', 'alice');
    await tab.logIn('root');
    await tab.sees('root', '.account');
    await tab.page.waitForSelector('.code');
    expect(await tab.texts('textarea')).toEqual([]);
  });

  it('follows changes of the roles, outlasts a restart, and is logged out when the password changes', async () => {
    const tab = await openAs('bob', '');
    await tab.sees('Keys you may read 0');
    await bench.client.auth.roles.grantPermission('bob', {
      keys: prefix('/mixed/'),
      access: 'read',
    });
    await tab.sees('Keys you may read 2');
    await bench.server.kill();
    await tab.sees('The member does not respond.');
    await bench.server.start();
    await tab.go('keys?key=/mixed/secret');
    await tab.sees('old', '.code');
    await bench.client.auth.users.changePassword('bob', 'another');
    await tab.sees('The member no longer accepts your session.');
  });
});
