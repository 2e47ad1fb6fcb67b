/** Goal: every view can be used with a screen reader, in both colour schemes and in a narrow window. Method: axe-core, on Kubernetes' objects. */
import { prefix } from '@kv/client';
import { beforeAll, describe, expect, it } from 'vitest';
import { lacksChromium, useBench } from './bench.js';
import { KUBERNETES_OBJECTS } from './kubernetes-objects.js';

/** A fragment, the controls to press, and an element that shows that the view is complete. */
const VIEWS: readonly (readonly [string, readonly string[], string])[] = [
  ['', ['Checks'], '.checks'],
  ['keys', [], '.keys:has(.row .label):has(.feed li)'],
  ['keys?key=/registry/configmaps/shop/settings', [], '.code'],
  ['keys?key=/app/config&tab=history', [], '.removed'],
  ['keys?key=/app/config', ['Edit'], 'textarea'],
  ['keys', ['New key'], 'dialog textarea'],
  ['changes?prefix=/app/', ['Undo revision'], '.plan .diff'],
  ['top', [], 'main:has(.ranked):not(:has(.loading))'],
  ['leases', [], '.leases'],
  ['locks', [], '.queue'],
  ['users', [], '.permissions'],
];

describe.skipIf(lacksChromium)('axe-core', () => {
  const bench = useBench();

  beforeAll(async () => {
    const { kv, auth } = bench.client;
    for (const { key, value } of KUBERNETES_OBJECTS) await kv.put(key, value);
    for (const replicas of [3, 5])
      await kv.put('/app/config', JSON.stringify({ replicas, name: String(replicas) }));
    await bench.client.lock('/locks/job', { ttlSeconds: 600 });
    await auth.users.add('alice', 'alice');
    await auth.roles.add('app');
    await auth.users.grantRole('alice', 'app');
    await auth.roles.grantPermission('app', { keys: prefix('/app/'), access: 'readwrite' });
  });

  it('notices a button without a name', async () => {
    const tab = await bench.open('locks');
    await tab.sees('Locks', 'h1');
    await tab.page.$eval('main', (main) => {
      main.append(document.createElement('button'));
    });
    expect((await tab.violations()).join()).toContain('button-name');
  });

  it.each(VIEWS)('finds no violation in #/%s after %j', async (fragment, controls, complete) => {
    const tab = await bench.open(fragment);
    for (const name of controls) await tab.press(name);
    await tab.page.waitForSelector(complete, { timeout: 60_000 });
    for (const [scheme, width] of [
      ['light', 1400],
      ['dark', 390],
    ] as const) {
      await tab.page.emulateMediaFeatures([{ name: 'prefers-color-scheme', value: scheme }]);
      await tab.page.setViewport({ width, height: 900 });
      await tab.page.waitForSelector(`[data-theme=${scheme}]`);
      expect(await tab.violations(), scheme).toEqual([]);
      await expect
        .poll(() => tab.page.evaluate(() => document.documentElement.scrollWidth))
        .toBeLessThanOrEqual(width);
    }
  });
});
