/** Goal: no view is empty or partial without saying why, and no action claims more than the store has done. Method: Chromium on a member with users. */
import { prefix, put, text } from '@kv/client';
import { DaemonProcess, needs } from '@kv/harness';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { needChromium } from '../../client/test/browser/chromium.js';
import { PUTS, useBench, type Tab } from './bench.js';
import { KVCTL } from './programs.js';

describe('the console in an incident', needs(needChromium()), () => {
  const bench = useBench(['--revision-times=100ms', '--max-txn-ops=5000']);
  const write = async (key: string, value = ''): Promise<number> =>
    (await bench.client.kv.put(key, value)).revision;
  const read = async (key: string): Promise<string | undefined> =>
    (await bench.client.withCodec(text).find(key))?.value;
  const openAs = async (user: string, fragment: string): Promise<Tab> => {
    const tab = await bench.open(fragment);
    await tab.logIn(user);
    await tab.sees(user, '.account');
    return tab;
  };

  beforeAll(async () => {
    const { auth } = bench.client;
    for (const name of ['root', 'alice']) {
      await auth.users.add(name, name);
      await auth.roles.add(name);
      await auth.users.grantRole(name, name);
    }
    await auth.roles.grantPermission('alice', { keys: prefix('/app/'), access: 'readwrite' });
    await auth.roles.grantPermission('alice', { keys: prefix('/docs/'), access: 'read' });
    await auth.roles.grantPermission('alice', { keys: prefix('/drop/'), access: 'write' });
    await auth.enable();
  });

  it('tells a restricted user what the roles hide, and calls none of it live or empty', async () => {
    await write('/secret/a');
    const tab = await openAs('alice', 'changes?prefix=/secret/');
    await bench.client.kv.delete('/secret/a');
    await tab.sees(/Not live.*Your roles do not allow you to read these keys/, 'main');
    expect(await tab.texts('.empty, .live .ok')).toEqual([]);
    await tab.go('changes');
    await tab.sees(/Live changes, in part.*No changes among those that you may read/, 'main');
    await tab.go('queues?name=/secret/jobs');
    await tab.sees('Your roles do not allow you to read these keys', 'main');
    await using _ = await bench.client.lock('/secret/lock');
    await tab.go('locks');
    await tab.sees('No held locks among those that you may read');
  });

  it('pages through changes with their times, and finds and undoes a deletion by its time', async () => {
    await write('past/victim', 'precious');
    const { revision } = await bench.client.kv.delete('past/victim');
    const tab = await openAs('root', 'changes?prefix=past/');
    await tab.sees(/by \d\d:\d\d:\d\d deleted past\/victim/, '.feed');
    const time = await tab.page.$eval('.feed time', ({ dateTime }) => dateTime);
    await tab.go('leases');
    await expect.poll(() => Date.now()).toBeGreaterThan(Date.parse(time) + 200);
    await Promise.all(Array.from({ length: 700 }, (_, at) => write(`past/${at}`)));

    await tab.go('changes?prefix=past/');
    await tab.sees(`This list goes back to revision ${revision + 601}.`);
    expect(await tab.texts('.feed > li')).toHaveLength(100);
    await tab.press('Show older');
    await tab.sees(`This list goes back to revision ${revision + 501}.`);
    await tab.sees(new RegExp(`^Revision ${revision + 600} by \\d`), '.feed > :first-child');
    await tab.go('changes?prefix=past/victim');
    await tab.sees('No changes in the part that was read');
    await tab.press('Show older');
    await tab.sees('deleted past/victim', '.feed');

    await tab.go('changes?prefix=past/');
    await tab.fill('[aria-label="Up to a time or revision"]', time);
    await tab.sees('deleted past/victim', '.feed > :first-child');
    await tab.press(`Undo revision ${revision}`);
    await tab.press('Write 1 key');
    await tab.sees('Wrote 1 key: past/victim.');
    expect(await read('past/victim')).toBe('precious');
    await tab.press('Show live changes');
    await tab.sees('Live changes');
    await write('past/now');
    await tab.sees(/seen \d\d:\d\d:\d\d created past\/now/, '.feed');
  });

  it('finds text in any case and as the views show it, and keeps the search in the address', async () => {
    await write('land/Österreich');
    await write('land/escaped', String.raw`{"city":"M\u00fcnchen","size":3}`);
    const tab = await openAs('root', 'keys?prefix=land/');
    await tab.sees('escaped', 'a.row[href="#/keys?key=land/escaped"]');
    await tab.fill('[type=search]', 'österreich');
    await tab.lists('.matches mark', ['Österreich']);
    for (const [typed, stored] of [
      ['STRASSE', 'Straße'],
      ['istanbul', 'İstanbul'],
    ] as const) {
      await write(`land/${stored}`);
      await tab.fill('[type=search]', typed);
      await tab.lists('.matches mark', [stored]);
    }
    await tab.press('Values too');
    for (const shown of ['MÜNCHEN', '"size": 3']) {
      await tab.fill('[type=search]', 'no such text');
      await tab.sees('No key or value matches');
      await tab.fill('[type=search]', shown);
      await tab.lists('.matches a', ['land/escaped']);
    }
    await tab.press('land/escaped');
    await tab.sees('München', '.code');
    await tab.press('Leases');
    await tab.sees('Leases', 'h1');
    await tab.back();
    await tab.lists('.matches a', ['land/escaped']);
    expect(await tab.value('[type=search]')).toBe('"size": 3');
  });

  it('follows new users, and keeps every filter on Back', async () => {
    const tab = await openAs('root', 'users');
    await tab.sees('alice', '.named');
    await bench.client.auth.users.add('carol', 'carol');
    await tab.sees('carol No roles', '.named');
    for (const view of ['users', 'leases', 'locks', 'queues', 'changes']) {
      await tab.go(view);
      await tab.page.waitForSelector(`nav [aria-current][href="#/${view}"]`);
      await tab.fill('[type=search]', 'ab');
      await tab.go('missing');
      await tab.sees('Not found', 'h1');
      await tab.back();
      await expect.poll(() => tab.value('[type=search]'), { message: view }).toBe('ab');
    }
  });

  it('names the holders of semaphores, of nested locks and of kvctl lock', async () => {
    const { client, server } = bench;
    await using stack = new AsyncDisposableStack();
    for (const name of ['jobs', 'jobs/nightly', 'db', 'db/write'])
      stack.use(await client.lock(name));
    for (const _ of [1, 2]) {
      stack.use(await client.semaphore('pool', 2).acquire());
      stack.use(await client.readWriteLock('index').read());
    }
    // A Go program registers under the ID of its lease. A leader that announces its address is no such registration.
    const lease = stack.use(await client.lease.session(600));
    const registration = '{"Op":0,"Addr":"10.0.0.1:443","Metadata":null}';
    await client.kv.put(`payments/${lease.id.toString(16)}`, registration, { lease });
    stack.use(await client.lock('leader', { value: '{"Addr":"10.0.0.1:443"}' }));
    const stop = new AbortController();
    const { signal } = stop;
    const waiting = Promise.allSettled([
      client.semaphore('pool', 2).acquire({ signal }),
      client.readWriteLock('index').write({ signal }),
    ]);
    const args = [
      `--endpoints=${server.endpoint}`,
      '--user=root:root',
      '--dial-timeout=60s',
      'lock',
      'shell',
    ];
    const kvctl = new DaemonProcess({ program: KVCTL, args });
    onTestFinished(() => kvctl.end());
    const tab = await openAs('root', 'locks');
    await tab.lists('.queue .card-heading', [
      'db 1 holder, 0 waiters',
      'db/write 1 holder, 0 waiters',
      'index 2 holders, 1 waiter',
      'jobs 1 holder, 0 waiters',
      'jobs/nightly 1 holder, 0 waiters',
      'leader 1 holder, 0 waiters',
      'pool 2 permits: 2 holders, 1 waiter',
      'shell 1 holder, 0 waiters',
    ]);
    await tab.sees('All callers have stored the number 2', '.queue');
    await tab.sees(/kvctl lock on \S+, pid \d+/, '.queue');
    stop.abort();
    await waiting;
  });

  it('says "Saved" only after a write, and asks about broken JSON after a conflict too', async () => {
    await write('edited', '{"n":1}');
    const tab = await openAs('root', 'keys?key=edited');
    await tab.page.setViewport({ width: 1280, height: 800 });
    await tab.press('Edit');
    await tab.fill('textarea', '{"n":2}');
    await write('edited', '{"n":2}');
    await tab.sees('gave the key exactly this value');
    // The page cannot learn of the next write by polling.
    await tab.page.evaluate(() =>
      Object.defineProperty(document, 'hidden', { value: true, configurable: true }),
    );
    await write(
      'edited',
      JSON.stringify({ n: 3, lines: Array.from({ length: 30 }, (_, at) => at) }),
    );
    await tab.press('Save');
    await tab.sees('Not saved. Another client has changed this key');
    expect(await tab.cutOff('.editor form > .actions .button', 'in the window')).toEqual([]);
    await tab.fill('textarea', '{"n":');
    await tab.sees('5 B', '.draft');
    await tab.press('Overwrite their change');
    await tab.sees('Not saved. This text is not valid JSON');
    expect(await read('edited')).toContain('"n":3');
    await tab.press('Overwrite their change anyway');
    await tab.sees('Saved edited.');
    expect(await read('edited')).toBe('{"n":');
  });

  it('keeps the text of a new key on Back and at a lost login, and asks before a reload or a logout', async () => {
    const tab = await openAs('alice', 'leases');
    await tab.press('Keys');
    await tab.press('New key');
    await tab.fill('textarea', 'typed');
    await tab.back();
    await tab.sees('Leases', 'h1');
    expect(await tab.asksBeforeLeaving()).toBe(true);
    await tab.press('Log out');
    await tab.sees('You have unsaved text', 'dialog');
    await tab.press('Cancel');
    await bench.client.auth.users.changePassword('alice', 'second');
    await tab.logIn('alice', 'second');
    await tab.press('Keys');
    await expect.poll(() => tab.value('dialog textarea')).toBe('typed');
    await bench.client.auth.users.changePassword('alice', 'alice');
  });

  it('shows no list of changes, and calls none live, before it has reached the newest one', async () => {
    for (let batch = 0; batch < 4; batch++) {
      const then = Array.from({ length: 2500 }, (_, at) => put(`/bulk/${batch}/${at}`, ''));
      await bench.client.kv.transact({ then });
    }
    await write('/bulk/newest');
    // The newest change of the prefix is then not the store's last revision.
    await write('/elsewhere');
    const tab = await openAs('root', 'missing');
    await tab.page.evaluate(() => {
      new MutationObserver(() => {
        const isEarly =
          document.querySelector('.feed li, .live .ok') !== null &&
          !document.body.textContent.includes('/bulk/newest');
        if (isEarly) Reflect.set(globalThis, 'wasEarly', true);
      }).observe(document.body, { subtree: true, childList: true, attributes: true });
    });
    await tab.go('changes?prefix=/bulk/');
    await tab.sees(/Live changes.*\/bulk\/newest/, 'main');
    expect(await tab.page.evaluate(() => 'wasEarly' in globalThis)).toBe(false);
    await bench.client.kv.delete({ prefix: '/bulk/' });
  });

  it('becomes live under a flood of writes, although a quiet prefix is never confirmed', async () => {
    const tab = await openAs('alice', 'missing');
    // A member ignores these requests while one of the watches is behind.
    await tab.holdMessages(/progress/i);
    const then = Array.from({ length: 2500 }, (_, at) => put(`/app/flood/${at}`, ''));
    await bench.client.kv.transact({ then });
    await tab.go('changes');
    await expect
      .poll(() => bench.client.kv.transact({ then }).then(() => tab.text('main')), {
        interval: 500,
      })
      .toMatch(/Live changes.*\/app\/flood\//);
    await bench.client.kv.delete({ prefix: '/app/flood/' });
  });

  it('reports an undo that fails after Back, and asks before a reload or a logout until then', async () => {
    await write('/app/late', 'old');
    const revision = await write('/app/late', 'new');
    const tab = await openAs('alice', 'leases');
    await tab.go('changes?prefix=/app/late');
    await tab.press(`Undo revision ${revision}`);
    await tab.sees('Write 1 key', 'dialog');
    await write('/app/late', 'newer');
    await tab.holdMessages(PUTS);
    await tab.press('Write 1 key');
    await tab.back();
    await tab.sees('Leases', 'h1');
    expect(await tab.asksBeforeLeaving()).toBe(true);
    await tab.press('Log out');
    await tab.sees('The console is still writing', 'dialog');
    await tab.press('Cancel');
    await tab.releaseMessages();
    await tab.sees('The undo has failed. A key changed after the plan was made: /app/late.');
    expect(await tab.asksBeforeLeaving()).toBe(false);
  });

  it('reports a save that meets a conflict after Back', async () => {
    await write('/app/draft', 'old');
    const tab = await openAs('alice', 'leases');
    await tab.go('keys?key=/app/draft');
    await tab.press('Edit');
    await tab.fill('textarea', 'mine');
    await write('/app/draft', 'theirs');
    await tab.holdMessages(PUTS);
    await tab.press('Save');
    await tab.back();
    await tab.sees('Leases', 'h1');
    await tab.releaseMessages();
    await tab.sees('Saving /app/draft has failed. Another client has changed the key.');
    expect(await read('/app/draft')).toBe('theirs');
  });

  it('undoes a whole revision despite a filter, and is not blocked by a key without a tick', async () => {
    const change = async (value: string): Promise<number> =>
      (
        await bench.client.txn
          .then(...['/app/a/1', '/app/b/1', '/docs/1'].map((key) => put(key, value)))
          .commit()
      ).revision;
    await change('old');
    const revision = await change('new');
    const tab = await openAs('alice', 'changes?prefix=/app/a/');
    await tab.press(`Undo revision ${revision}`);
    await tab.sees(
      /keys that you may not read.*2 keys outside of your filter.*you may not write \/docs\/1/,
      'dialog',
    );
    await tab.page.click('[aria-label="Include /docs/1"]');
    await tab.press('Write 2 keys');
    await tab.sees('Wrote 2 keys: /app/a/1 and 1 more.');
    expect(await Promise.all(['/app/a/1', '/app/b/1', '/docs/1'].map(read))).toEqual([
      'old',
      'old',
      'new',
    ]);
  });

  it('leaves no lease for a refused key, and creates a key for a write-only role', async () => {
    const before = new Set(await bench.client.lease.list());
    const tab = await openAs('alice', 'keys');
    await tab.press('New key');
    await tab.fill('dialog .field input', '/docs/new');
    await tab.fill('textarea', 'report');
    await tab.fill('.draft ~ .field input', '1h');
    await tab.press('Create key');
    await tab.sees('Permission denied', 'dialog');
    expect((await bench.client.lease.list()).filter((id) => !before.has(id))).toEqual([]);
    await tab.fill('dialog .field input', '/drop/new');
    await tab.press('Create key');
    await tab.sees('Agree to replace the key if it exists', 'dialog');
    await tab.press('Replace the key');
    await tab.press('Create key');
    await tab.sees('Wrote /drop/new.');
    expect(await read('/drop/new')).toBe('report');
  });
});
