/** Goal: the editor and the plans show what a write will do, and ask before a surprise. Method: Chromium on a member, beside a second client. */
import { randomBytes } from 'node:crypto';
import { mkdtempDisposableSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { put, text } from '@kv/client';
import { needs } from '@kv/harness';
import { setField } from '@kv/ctl/kubernetes';
import { describe, expect, it } from 'vitest';
import { compressed, frame } from '../../ctl/test/kubernetes/frames.js';
import { stored } from '../../ctl/test/kubernetes/values.js';
import { needChromium } from '../../client/test/browser/chromium.js';
import { useBench } from './bench.js';

describe('the editor of the console', needs(needChromium()), () => {
  const bench = useBench();
  const write = async (key: string, value: string): Promise<number> =>
    (await bench.client.kv.put(key, Buffer.from(value, 'latin1'))).revision;
  const read = async (key: string): Promise<string | undefined> =>
    (await bench.client.withCodec(text).find(key))?.value;

  it('highlights, shows the changes before they are saved, and asks about broken JSON', async () => {
    await write('json', '{"replicas":3}');
    const tab = await bench.open('keys?key=json');
    await tab.press('Edit');
    await tab.fill('textarea', '{"replicas":5}');
    await tab.lists('.copy :is(.name, .literal)', ['"replicas"', '5']);
    await tab.sees(/- ?"replicas": 3 \+ ?"replicas": 5/, '.changes');
    await tab.fill('textarea', '{"replicas":5');
    await tab.sees('13 B', '.draft');
    await tab.pressControlEnter();
    await tab.sees('Not saved. This text is not valid JSON');
    await tab.pressControlEnter();
    expect(await read('json')).toBe('{"replicas":3}');
    await tab.press('Save anyway');
    await expect.poll(() => read('json')).toBe('{"replicas":5');
  });

  it('says that a lease has ended and asks, but keeps a lease that has outlived its key', async () => {
    const lease = await bench.client.lease.grant(600);
    await bench.client.kv.put('leased', 'running', { lease });
    const tab = await bench.open('keys?key=leased');
    const editAndSaveAfter = async (value: string, end: () => Promise<unknown>): Promise<void> => {
      await tab.press('Edit');
      await tab.fill('textarea', value);
      await tab.sees('The key keeps its lease.');
      await end();
      await tab.press('Save');
    };
    await editAndSaveAfter('deleted', () => bench.client.kv.delete('leased'));
    await tab.press('Overwrite');
    await tab.sees('deleted', '.pane > .code');
    expect((await bench.client.kv.find('leased'))?.lease).toBe(lease.id);

    await editAndSaveAfter('stopped', () => bench.client.lease.revoke(lease.id));
    await tab.sees('Not saved. The lease has ended');
    expect(await tab.text()).not.toContain('keeps its lease');
    expect(await read('leased')).toBeUndefined();
    await tab.press('Create without a lease');
    await expect.poll(() => read('leased')).toBe('stopped');
  });

  it('uploads a large binary file, edits one part of it, and saves it with a time to live', async () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), 'kv-console-'));
    const bytes = Buffer.from(Array.from({ length: 1_000_000 }, (_, at) => at % 251));
    writeFileSync(join(folder.path, 'upload'), bytes);
    const tab = await bench.open('keys');
    const devTools = await tab.page.createCDPSession();
    await devTools.send('Browser.setDownloadBehavior', {
      behavior: 'allow',
      downloadPath: folder.path,
    });
    await tab.press('New key');
    await tab.fill('dialog .field input', 'files/large');
    await (
      await tab.page.waitForSelector('input[type=file]')
    )?.uploadFile(join(folder.path, 'upload'));
    await tab.sees('1 MB', '.size');
    const shown = (): Promise<string> => tab.page.$eval('textarea', ({ value }) => value);
    // The time for a keystroke depends on the length of this text.
    expect((await shown()).length).toBeLessThan(30_000);
    await tab.page.select('dialog select', '8192');
    await expect.poll(shown).toMatch(/^a0 a1 /);
    await tab.fill('textarea', 'ff');
    await tab.sees('992 kB', '.size');
    const edited = Buffer.concat([
      bytes.subarray(0, 8192),
      Buffer.of(0xff),
      bytes.subarray(16_384),
    ]);
    await tab.press('Download this value');
    await expect.poll(() => readdirSync(folder.path).sort()).toEqual(['large', 'upload']);
    await expect.poll(() => readFileSync(join(folder.path, 'large')).equals(edited)).toBe(true);

    await tab.fill('.draft ~ .field input', 'soon');
    await tab.press('Create key');
    await tab.sees('Give the time to live in seconds');
    await tab.fill('.draft ~ .field input', '1h30m');
    await tab.press('Create key');
    await tab.sees('Created files/large.');
    const pair = await bench.client.kv.find('files/large');
    expect(edited.equals(pair?.value ?? Buffer.of())).toBe(true);
    expect((await bench.client.lease.find(pair?.lease ?? 0n))?.grantedSeconds).toBe(5400);
  });

  it('loads the decoder only for Kubernetes, and shows a Secret only after a click', async () => {
    await write('plain', 'text');
    const tab = await bench.open('keys?key=plain');
    await tab.sees('text', '.code');
    const scripts = (): Promise<number> =>
      tab.page.evaluate(
        () =>
          performance.getEntriesByType('resource').filter(({ name }) => name.endsWith('.js'))
            .length,
      );
    const before = await scripts();
    let revision = 0;
    for (const password of ['hunter-1', 'hunter-2']) {
      revision = await write(
        'secret',
        setField(stored('Secret'), ['data', 'token'], btoa(password)),
      );
    }
    await tab.go('keys?key=secret');
    await tab.sees('token: "(hidden, 8 bytes)"', '.code');
    await expect.poll(scripts).toBe(before + 1);
    await tab.press('History');
    await tab.sees('(hidden, 8 bytes, changed)', '.added');
    await tab.press(`Undo revision ${revision}`);
    await tab.sees('(hidden, 8 bytes, changed)', '.plan .added');
    expect(await tab.text()).not.toMatch(/hunter|aHVudGVy/);
    await tab.press('Show secret values');
    await tab.sees(btoa('hunter-1'), '.plan .added');
  });

  it('decodes a compressed value, shows an unknown frame as bytes, and edits neither', async () => {
    // This does not compress well, so that the frame is inflated in several pieces.
    const padding = randomBytes(4096).toString('base64');
    for (const level of ['quiet', 'verbose']) {
      const value = setField(stored('ConfigMap'), ['data'], { level, padding });
      await write('packed', compressed(value));
    }
    await write('unknown', frame(2, 'later'));
    const tab = await bench.open('keys?key=packed');
    const expectNoEdit = async (): Promise<void> => {
      await tab.sees('Delete…');
      expect(await tab.texts('button')).not.toContain('Edit');
    };
    await tab.sees('level: verbose', '.code');
    await tab.sees('Compressed by Kubernetes');
    await expectNoEdit();
    await tab.press('History');
    await tab.sees('level: quiet', '.removed');
    await tab.go('keys?key=unknown');
    await tab.sees('00 6b 38 73 02', '.code');
    await expectNoEdit();
  });

  it('writes only the ticked keys of a plan, and leaves the keys of a living lease alone', async () => {
    const lease = await bench.client.lease.grant(600);
    const { revision } = await bench.client.txn
      .then(put('tick/a', '1'), put('tick/a ', '2'), put('tick/lock', '3', { lease }))
      .commit();
    const tab = await bench.open('changes?prefix=tick/');
    await tab.press(`Undo revision ${revision}`);
    await tab.lists('.plan .key', ['tick/a', String.raw`tick/a\x20`, 'tick/lock']);
    await tab.sees('leaves alone 1 key with a living lease', 'dialog');
    await tab.sees('Delete 2 keys.', 'dialog');
    await tab.page.click('.plan li:nth-child(2) [type=checkbox]');
    await tab.sees('Delete 1 key.', 'dialog');
    await write('tick/a', '1');
    await tab.press('Write 1 key');
    await tab.press('Plan again');
    await tab.press('Take those later');
    await tab.press('Write 1 key');
    await tab.sees('Wrote 1 key: tick/a.');
    expect(await Promise.all(['tick/a', 'tick/a ', 'tick/lock'].map(read))).toEqual([
      undefined,
      '2',
      '3',
    ]);
  });

  it('lists the addresses of the members', async () => {
    const [member] = await bench.client.cluster.members();
    const tab = await bench.open('');
    for (const url of [member?.clientUrls[0], member?.peerUrls[0]]) {
      await tab.sees(url ?? 'an address', '[aria-label=Members]');
    }
  });
});
