/**
 * Goal: faults of the console of release 0.3.0 stay fixed. Method: Chromium on a member. Each test uses only controls that this release
 * had too, so with `KV_RELEASE` it fails at its own fault.
 */
import { text } from '@kv/client';
import { needs } from '@kv/harness';
import { setField } from '@kv/ctl/kubernetes';
import { describe, expect, it } from 'vitest';
import { stored } from '../../ctl/test/kubernetes/values.js';
import { needChromium } from '../../client/test/browser/chromium.js';
import { useBench } from './bench.js';

/** The passwords start with `hunter`, which this finds as text, in base64, and in a hexadecimal dump of either. */
const PASSWORD = /hunter|aHVudGVy|68 75 6e|74 65 72 2d|61 48 56|64 47 56 79/;
const APPLIED = ['metadata', 'annotations', 'kubectl.kubernetes.io/last-applied-configuration'];

const secretWith = (password: string): string =>
  setField(stored('Secret'), ['data', 'token'], btoa(password));

describe('the console', needs(needChromium()), () => {
  const bench = useBench(['--revision-times=1s']);
  const write = async (key: string, value: string): Promise<number> =>
    (await bench.client.kv.put(key, Buffer.from(value, 'latin1'))).revision;
  const read = async (key: string): Promise<string | undefined> =>
    (await bench.client.withCodec(text).find(key))?.value;

  it('hides a password in the history if the new one has the same length', async () => {
    for (const password of ['hunter-1', 'hunter-2']) await write('same', secretWith(password));
    const tab = await bench.open('keys?key=same&tab=history');
    await tab.sees(/./, '.versions > :first-child .added');
    expect(await tab.text()).not.toMatch(PASSWORD);
  });

  it.each([
    ['annotated', setField(stored('Secret'), APPLIED, '{"stringData":{"token":"hunter-1"}}')],
    ['json', `{"apiVersion":"v1","data":{"token":"${btoa('hunter-1')}"},"kind":"Secret"}`],
  ])('hides the password of a Secret (%s)', async (key, value) => {
    await write(key, value);
    const tab = await bench.open(`keys?key=${key}`);
    await tab.sees(/kind"?: "?Secret/, '.code');
    expect(await tab.text()).not.toMatch(PASSWORD);
  });

  it('marks a password as changed in a plan that also changes a label', async () => {
    const version = (number: string): string =>
      setField(secretWith(`hunter-${number}`), ['metadata', 'labels', 'version'], `v${number}`);
    await write('planned', version('1'));
    const revision = await write('planned', version('2'));
    const tab = await bench.open('keys?key=planned&tab=history');
    await tab.press(`Undo revision ${revision}`);
    await tab.sees('version: v1', '.plan .added');
    expect(await tab.text('.plan .added')).toContain('token:');
    expect(await tab.text()).not.toMatch(PASSWORD);
  });

  it('shows a time with its zone, and rolls back to the time that it shows', async () => {
    const revision = await write('timed/a', 'old');
    const tab = await bench.open('');
    await tab.page.emulateTimezone('Asia/Kolkata');
    await tab.page.reload();
    // The history has the time only once the member has recorded it, and is read again when it is opened.
    const shownTime = async (): Promise<string | undefined> => {
      await tab.go('leases');
      await tab.sees('Leases', 'h1');
      await tab.go('keys?key=timed/a&tab=history');
      await tab.sees(`Revision ${revision}`, '.versions');
      return /no later than (.*)/.exec(await tab.text('.versions .detail'))?.[1];
    };
    await expect.poll(shownTime).toBeDefined();
    const time = (await shownTime()) ?? '';
    expect.soft(time).toMatch(/\+05:30$/);
    await write('timed/a', 'new');
    await tab.go('keys?prefix=timed/');
    await tab.press('Roll back');
    await tab.fill('dialog input', time);
    await tab.press('Show plan');
    await tab.sees(`Roll back to revision ${revision}`, 'dialog');
  });

  it('tells apart keys that differ by a trailing space', async () => {
    for (const key of ['spaced/twin', 'spaced/twin ']) await write(key, '');
    const tab = await bench.open('keys?key=spaced/twin');
    const twins = async (): Promise<string[]> =>
      (await tab.texts('.row .label')).filter((label) => label.startsWith('twin'));
    await expect.poll(twins).toHaveLength(2);
    expect(await twins()).toEqual(['twin', String.raw`twin\x20`]);
  });

  it('cuts off no change of a long difference without saying so', async () => {
    const lines = (word: string): string =>
      Array.from({ length: 30 }, (_, at) => `${word} ${at}`).join('\n');
    for (const word of ['old', 'new']) await write('long', lines(word));
    const tab = await bench.open('keys?key=long&tab=history');
    const newest = '.versions > :first-child';
    const clippedPixels = (): Promise<number> =>
      tab.page.$eval(`${newest} .diff`, (box) => box.scrollHeight - box.clientHeight);
    await tab.sees('old 0', `${newest} .removed`);
    expect(await clippedPixels(), 'the pixels that are cut off').toBe(0);
    await tab.sees('20 more changed lines below.', newest);
    await tab.press('Show more');
    await tab.sees('new 29', '.added');
    expect(await clippedPixels()).toBe(0);
  });

  it('does not save broken JSON on Ctrl+Enter', async () => {
    await write('broken', '{"replicas":3}');
    const tab = await bench.open('keys?key=broken');
    await tab.press('Edit');
    await tab.fill('textarea', '{"replicas":5');
    await tab.sees('13 B', '.draft');
    await tab.pressControlEnter();
    await tab.sees(/Saved[. ]|Not saved\./);
    expect(await read('broken')).toBe('{"replicas":3}');
  });

  it('puts only a part of a large binary value into the editor, because each keystroke costs in proportion', async () => {
    await bench.client.kv.put('large', Buffer.alloc(1_000_000, 0xfe));
    const tab = await bench.open('keys?key=large');
    await tab.press('Edit');
    const length = (): Promise<number> =>
      tab.page.evaluate(() => document.querySelector('textarea')?.value.length ?? 0);
    await expect.poll(length).toBeGreaterThan(0);
    expect(await length()).toBeLessThan(30_000);
  });
});
