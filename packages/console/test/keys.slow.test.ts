/** Goal: keys can be browsed, edited and taken back without losing another client's write. Method: Chromium on a member, beside a second client. */
import { mkdtempDisposableSync, readdirSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { prefix, put, text } from '@kv/client';
import { needs, succeed } from '@kv/harness';
import { describe, expect, it } from 'vitest';
import { needChromium } from '../../client/test/browser/chromium.js';
import { useBench } from './bench.js';
import { KVCTL } from './programs.js';
import { KUBERNETES_OBJECTS } from '../../ctl/test/kubernetes/stored-objects.js';

describe('the keys in the console', needs(needChromium()), () => {
  const bench = useBench(['--revision-times=1s']);
  const write = async (key: string, value: string | Uint8Array): Promise<number> =>
    (await bench.client.kv.put(key, value)).revision;
  const read = async (key: string): Promise<string | undefined> =>
    (await bench.client.withCodec(text).find(key))?.value;
  const count = (start: string): Promise<number> => bench.client.kv.count(prefix(start));

  it('can be walked, opened and edited by keyboard alone', async () => {
    for (const key of ['a/b/one', 'a/b/two', 'a/c']) await write(key, key);
    const tab = await bench.open('keys');
    await tab.lists('.row .label', ['a/', 'b/', 'c']);
    const { keyboard } = tab.page;
    await tab.page.focus('[type=search]');
    for (const key of ['Tab', 'Tab', 'ArrowDown', 'ArrowRight'] as const) await keyboard.press(key);
    await tab.lists('.row .label', ['a/', 'b/', 'one', 'two', 'c']);
    for (const key of ['End', 'ArrowUp', 'Enter'] as const) await keyboard.press(key);
    await tab.sees('a/b/two', '.code');
    while ((await tab.text(':focus')) !== 'Edit') await keyboard.press('Tab');
    await keyboard.press('Enter');
    await tab.page.waitForSelector('textarea:focus');
    await keyboard.type('new ');
    await keyboard.press('Tab');
    await keyboard.press('Enter');
    await tab.sees('new a/b/two', '.code');
    expect(await read('a/b/two')).toBe('new a/b/two');
  });

  it('show JSON without rounding it, and Kubernetes objects by their fields', async () => {
    await write('json', '{"id":12345678901234567890,"on":["x"]}');
    const tab = await bench.open('keys?key=json');
    await tab.sees('{ "id": 12345678901234567890, "on": [ "x" ] }', '.code');
    await tab.press('YAML');
    await tab.sees('id: 12345678901234567890 "on": - x', '.code');
    await tab.press('Hex');
    await tab.sees('000000 7b 22 69 64', '.code');
    for (const { key, value } of KUBERNETES_OBJECTS) await write(key, value);
    await tab.go('keys?key=/registry/deployments/shop/checkout');
    await tab.sees(
      /kind: Deployment metadata: .* name: checkout namespace: shop .* replicas: 5/,
      '.code',
    );
  });

  it('refuse an edit that conflicts, keep the text, and overwrite only the version that was shown', async () => {
    const lease = await bench.client.lease.grant(600);
    await write('shared', 'first');
    const tab = await bench.open('keys?key=shared');
    await tab.press('Edit');
    await tab.fill('textarea', 'mine');
    await write('shared', 'second');
    await tab.sees('Another client has changed this key since you began');
    await tab.press('Save');
    await tab.sees(/- ?first \+ ?second/, '.diff');
    expect(await read('shared')).toBe('second');

    await bench.client.kv.put('shared', 'third', { lease });
    await tab.press('Overwrite');
    await tab.sees('third', '.diff');
    expect(await read('shared')).toBe('third');
    await tab.press('Overwrite');
    await tab.sees('Saved shared.');
    expect(await read('shared')).toBe('mine');
    expect((await bench.client.kv.find('shared'))?.lease).toBe(lease.id);
  });

  it('are not overwritten by the second click of a double click on Save', async () => {
    await write('twice', 'base');
    const tab = await bench.open('keys?key=twice');
    await tab.press('Edit');
    await tab.fill('textarea', 'mine');
    await write('twice', 'theirs');
    await tab.press('Save');
    await tab.sees('Overwrite their change');
    await tab.page.$eval('.editor .danger', (button) =>
      button.dispatchEvent(new MouseEvent('click', { detail: 2, bubbles: true })),
    );
    await tab.sees('That was the end of a double click.');
    await tab.press('Discard mine');
    await tab.press('Discard text');
    await tab.sees('theirs', '.code');
    expect(await read('twice')).toBe('theirs');
  });

  it('cannot be edited or cancelled while a save is pending, which the editor says', async () => {
    await write('slow', '1');
    const tab = await bench.open('keys?key=slow');
    await tab.press('Edit');
    await tab.fill('textarea', '2');
    bench.server.pause();
    try {
      await tab.press('Save');
      await tab.sees('It may still be written');
      await tab.lists('.editor form > .actions [aria-disabled=true]', ['Save', 'Cancel']);
      expect(await tab.texts('textarea[readonly]')).toHaveLength(1);
    } finally {
      bench.server.resume();
    }
    await tab.sees('2', '.code');
  });

  it('keep a new value when Escape is pressed', async () => {
    const tab = await bench.open('keys');
    await tab.press('New key');
    await tab.fill('textarea', 'typed');
    await tab.sees('5 B', 'dialog');
    await tab.page.keyboard.press('Escape');
    await tab.sees('Discard what you have typed?');
  });

  it('keep an unsaved edit while another view is open', async () => {
    const tab = await bench.open('keys?key=unsaved');
    await tab.press('Create');
    await tab.fill('textarea', 'draft');
    await tab.press('Leases');
    await tab.sees('Leases', 'h1');
    await tab.go('keys?key=unsaved');
    await tab.press('Save');
    await expect.poll(() => read('unsaved')).toBe('draft');
  });

  it('are created with any bytes, but never over a key that exists', async () => {
    await write('taken', 'old');
    const tab = await bench.open('keys');
    await tab.press('New key');
    await tab.fill('dialog .field input', 'taken');
    await tab.press('Create key');
    await tab.sees('The key taken exists already');
    await tab.fill('dialog .field input', String.raw`bin\xff\x00`);
    await tab.press('Hex');
    await tab.fill('textarea', '00 fe');
    await tab.press('Create key');
    await tab.sees('000000 00 fe', '.code');
    const stored = await bench.client.kv.find(Buffer.from('bin\xff\0', 'latin1'));
    expect([...(stored?.value ?? [])]).toEqual([0, 0xfe]);
    expect(await read('taken')).toBe('old');
  });

  it('follow changes live: in the feed, in the tree and in the open key', async () => {
    await write('live/a', '1');
    const tab = await bench.open('keys?prefix=live/');
    await tab.sees('created live/a 1', '.feed');
    await write('live/b', '2');
    await bench.client.kv.delete('live/a');
    await write('elsewhere', '');
    for (const value of ['3', '4']) await write('live/b', value);
    await tab.lists('.feed ul', [
      'changed live/b 2 times 4',
      'deleted live/a',
      'created live/b 2',
      'created live/a 1',
    ]);
    await tab.go('keys?key=live/b');
    await tab.sees('4', '.code');
    await write('live/b', 'five');
    await write('live/sibling', '');
    await tab.sees('five', '.code');
    await tab.sees('sibling', '[role=tree]');
  });

  it('are restored from their history after a deletion', async () => {
    const first = await write('past', 'one');
    await write('past', 'two');
    const tab = await bench.open('keys?key=past');
    await tab.press('Delete');
    await tab.press('Delete key');
    await tab.sees('This key does not exist');
    await tab.press('History');
    await tab.sees(/Deleted .*- ?two .*- ?one \+ ?two/, '.versions');
    await tab.press(`Restore revision ${first}`);
    await tab.press('Write 1 key');
    await expect.poll(() => read('past')).toBe('one');
  });

  it('are undone only as the plan showed, and only after the user has decided about later changes and gone leases', async () => {
    const lease = await bench.client.lease.grant(600);
    await bench.client.kv.put('undo/leased', 'held', { lease });
    await write('undo/plain', 'old');
    const { revision } = await bench.client.kv.delete(prefix('undo/'));
    await bench.client.lease.revoke(lease.id);
    await write('undo/plain', 'later');
    const tab = await bench.open('changes?prefix=undo/');
    await tab.press(`Undo revision ${revision}`);
    await tab.sees('leaves out 1 key whose lease is gone');
    await tab.lists('dialog [aria-disabled=true]', ['Write 1 key']);
    await tab.press('Take those later');
    await write('undo/plain', 'concurrent');
    await tab.press('Write 1 key');
    await tab.sees('A key changed after the plan was made: undo/plain. Nothing was written.');
    await tab.sees('Choose Plan again', '.verdict');
    expect(await tab.text('dialog')).not.toContain('Download');
    expect(await read('undo/plain')).toBe('concurrent');

    await tab.press('Plan again');
    await tab.sees('concurrent', '.plan');
    await tab.press('Take those later');
    await tab.press('Write such keys');
    await tab.press('Write 2 keys');
    await tab.sees('Wrote 2 keys:');
    expect([await read('undo/plain'), await read('undo/leased')]).toEqual(['old', 'held']);
  });

  it('of Kubernetes are deleted and restored in a revision each, and a held lock is left alone', async () => {
    const { kv, lease } = bench.client;
    let good = 0;
    for (const name of ['a', 'b', 'c']) good = await write(`/registry/widgets/${name}`, '{}');
    const tab = await bench.open('keys?prefix=/registry/widgets/');
    await tab.press('Delete');
    await tab.sees('3 keys', 'dialog');
    await tab.press('Delete keys');
    await tab.sees('Deleted 3 keys below /registry/widgets/.');
    const held = await kv.put('/registry/widgets/lock', '', { lease: await lease.grant(600) });
    expect(held.revision).toBe(good + 4);

    const devTools = await tab.page.createCDPSession();
    await devTools.send('Browser.setDownloadBehavior', { behavior: 'deny' });
    await tab.press('Roll back');
    await tab.fill('dialog input', String(good));
    await tab.press('Show plan');
    await tab.sees('leaves alone 1 key with a living lease');
    await tab.sees('Kubernetes needs a revision for each object');
    await tab.press('Download plan');
    await tab.press('Write 3 keys');
    await tab.sees('Wrote 3 keys:');
    expect(await count('/registry/widgets/')).toBe(4);
    expect((await kv.delete(prefix('/registry/widgets/'))).revision).toBe(held.revision + 4);
  });

  it('come back after a folder was deleted, by a plan that kvctl can read too', async () => {
    let revision = 0;
    for (const part of [0, 1, 2]) {
      const puts = Array.from({ length: 100 }, (_, at) => put(`many/${part}-${at}`, 'é'));
      ({ revision } = await bench.client.txn.then(...puts).commit());
    }
    using folder = mkdtempDisposableSync(join(tmpdir(), 'kv-console-'));
    const tab = await bench.open('keys?prefix=many/');
    const devTools = await tab.page.createCDPSession();
    await devTools.send('Browser.setDownloadBehavior', {
      behavior: 'allow',
      downloadPath: folder.path,
    });
    await tab.press('Delete');
    await tab.sees('300 keys', 'dialog');
    await write('many/unseen', '');
    await tab.press('Delete keys');
    await tab.sees('Nothing was deleted.');
    await tab.sees('301 keys', 'dialog');
    await tab.press('Delete keys');
    await tab.sees('Deleted 301 keys below many/.');
    expect(await count('many/')).toBe(0);

    await tab.press('Roll back');
    await tab.fill('dialog input', String(revision));
    await tab.press('Show plan');
    await tab.sees('This plan is not atomic.');
    await tab.lists('dialog [aria-disabled=true]', ['Write 300 keys']);
    await tab.press('Download plan');
    await expect.poll(() => readdirSync(folder.path).join()).toMatch(/^kvctl-\d+\.plan$/);
    const plan = join(folder.path, readdirSync(folder.path).join());
    expect(readFileSync(plan, 'utf8')).toContain('"é"');
    const args = [
      `--endpoints=${bench.server.endpoint}`,
      '--command-timeout=60s',
      '--dial-timeout=60s',
      'undo',
      '--resume',
      plan,
      '--dry-run',
    ];
    expect(await succeed(KVCTL, args)).toContain('Plan: create 300,');
    await write('many/1-7', 'theirs');
    await tab.press('Write 300 keys');
    await tab.sees('Only 299 of 300 keys were written. many/1-7 changed after the plan was made.');
    await tab.lists('dialog .with-meter', ['299 of 300 keys']);
    expect([await count('many/'), await read('many/1-7'), await read('many/2-9')]).toEqual([
      300,
      'theirs',
      'é',
    ]);
  });

  it('stay text in every view, whatever they contain', async () => {
    const markup = '<img src=x onerror="document.title=1"><script>document.title=1</script>';
    const shown = markup.slice(0, 38);
    const key = `evil/${shown}\x1b[2J\u202e`;
    await write(key, 'before');
    await write(key, JSON.stringify({ [markup]: markup }));
    await using lock = await bench.client.lock(shown);
    await bench.client.auth.users.add(shown, 'x');
    await bench.client.auth.roles.add(shown);
    const link = `keys?key=${encodeURIComponent(key)}`;
    const tab = await bench.open(link);
    await tab.sees(String.raw`evil/${shown}\x1b[2J\xe2\x80\xae`, '.pane h2');
    for (const [fragment, selector] of [
      [link, '[role=tree]'],
      [link, '.code'],
      [`${link}&tab=history`, '.diff'],
      ['changes', '.feed'],
      [`top?prefix=${encodeURIComponent(shown)}`, '.ranked'],
      ['leases', '.leases'],
      ['locks', '.queues'],
      ['users', '.named'],
    ] as const) {
      await tab.go(fragment);
      await tab.sees('<img src=x onerror=', selector);
      expect(await tab.texts('body img, body script'), fragment).toEqual([]);
      expect(await tab.text(), fragment).not.toMatch(/[^\P{C}\n]/u);
    }
    expect(lock.key).toContain(shown);
    const origins = await tab.page.evaluate(() =>
      performance.getEntriesByType('resource').map(({ name }) => new URL(name).host),
    );
    expect(new Set(origins)).toEqual(new Set([bench.server.endpoint]));
  });

  it('keep the history that survives a compaction', async () => {
    await write('kept', 'one');
    await write('kept', 'two');
    const revision = await write('elsewhere', '');
    await write('kept', 'three');
    await bench.client.kv.compact(revision);
    const tab = await bench.open('keys?key=kept&tab=history');
    await tab.sees(
      /- ?two \+ ?three .*whole value is shown.*History before revision \d+ was compacted/,
      '.pane',
    );
    await tab.go('changes');
    await tab.sees('changed kept three', '.feed');
    await tab.press('Roll back');
    await tab.fill('dialog input', '2');
    await tab.press('Show plan');
    await tab.sees('That revision has been compacted');
  });
});
