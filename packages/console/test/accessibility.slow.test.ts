/** Goal: every view can be used with a screen reader, in both colour schemes and in a narrow window. Method: axe-core, on Kubernetes' objects. */
import { prefix } from '@kv/client';
import { needs } from '@kv/harness';
import { beforeAll, describe, expect, it } from 'vitest';
import { needChromium } from '../../client/test/browser/chromium.js';
import { useBench } from './bench.js';
import { KUBERNETES_OBJECTS } from '../../ctl/test/kubernetes/stored-objects.js';

/** A fragment, the controls to press, and an element that shows that the view is complete. */
const VIEWS: readonly (readonly [string, readonly string[], string])[] = [
  ['', ['Checks'], '.checks'],
  ['keys', [], '.keys:has(.row .label):has(.feed li)'],
  ['keys?key=/registry/configmaps/shop/settings', [], '.code'],
  ['keys?key=/registry/secrets/shop/payments&tab=history', [], '.secret'],
  ['keys?key=/app/config&tab=history', [], '.removed'],
  ['keys?key=/app/config', ['Edit'], 'textarea'],
  ['keys', ['New key'], 'dialog textarea'],
  ['changes?prefix=/app/', ['Undo revision'], '.plan .diff'],
  ['changes?until=3', [], '.feed li'],
  ['top', [], 'main:has(.ranked):not(:has(.loading))'],
  ['leases', [], '.leases'],
  ['locks', [], '.queue'],
  ['queues', [], '[aria-label=Schedules]'],
  ['queues?name=mails', [], '.reason'],
  ['queues?name=mails&id=other', [], '.empty'],
  ['users', [], '.permissions'],
];

describe('axe-core', needs(needChromium()), () => {
  const bench = useBench();

  beforeAll(async () => {
    const { kv, auth } = bench.client;
    for (const { key, value } of KUBERNETES_OBJECTS) await kv.put(key, value);
    for (const replicas of [3, 5])
      await kv.put('/app/config', JSON.stringify({ replicas, name: String(replicas) }));
    await bench.client.lock('/locks/job', { ttlSeconds: 600 });
    const mails = bench.client.queue('mails');
    await mails.add('welcome');
    await (await mails.take({ attemptsMax: 1 })).fail('the mailbox is full');
    await mails.schedule('digest', { cron: '@yearly', value: '' });
    await auth.users.add('alice', 'alice');
    await auth.roles.add('app');
    await auth.users.grantRole('alice', 'app');
    await auth.roles.grantPermission('app', { keys: prefix('/app/'), access: 'readwrite' });
  });

  // One tab serves all views, because opening one costs more than checking it.
  it('finds no violation in any view, although it notices a button without a name', async () => {
    const tab = await bench.open('');
    for (const [fragment, controls, complete] of VIEWS) {
      await tab.go(fragment);
      for (const name of controls) await tab.press(name);
      await tab.page.waitForSelector(complete, { timeout: 60_000 });
      for (const [scheme, width] of [
        ['dark', 360],
        ['light', 1280],
      ] as const) {
        await tab.page.emulateMediaFeatures([{ name: 'prefers-color-scheme', value: scheme }]);
        await tab.page.setViewport({ width, height: 900 });
        await tab.page.waitForSelector(`[data-theme=${scheme}]`);
        const where = `#/${fragment}, ${scheme}`;
        expect.soft(await tab.violations(), where).toEqual([]);
        expect
          .soft(await tab.cutOff('main :is(a, button, input), dialog button'), where)
          .toEqual([]);
        const overflowing = await tab.page.$$eval('.tile', (tiles) =>
          tiles
            .filter((tile) => tile.scrollWidth > tile.clientWidth)
            .map((tile) => tile.textContent),
        );
        expect.soft(overflowing, where).toEqual([]);
        const pageWidth = (): Promise<number> =>
          tab.page.evaluate(() => document.documentElement.scrollWidth);
        await expect.poll(pageWidth, { message: where }).toBeLessThanOrEqual(width);
      }
      await tab.page.keyboard.press('Escape');
    }
    await tab.page.$eval('main', (main) => {
      main.append(document.createElement('button'));
    });
    expect((await tab.violations()).join()).toContain('button-name');
  }, 600_000);
});
