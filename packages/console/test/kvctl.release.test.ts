/** Goal: `kvctl console` works on clusters that require certificates, ours and etcd's. Method: Chromium, and the real programs. */
import { existsSync, globSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { freePorts } from '@kv/rpc/testing';
import type { Browser } from 'puppeteer-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { launchChromium } from '../../client/test/browser/chromium.js';
import { lacksChromium, openTab, Tab } from './bench.js';
import { OURS } from './programs.js';
import { startSecureCluster, stop, type SecureCluster } from './secure-cluster.js';

const REFERENCE = process.env['REF'] ?? join(homedir(), 'ref');
/** A login may take long on a busy machine. */
const PATIENT = '--dial-timeout=60s';

function useCluster(program: string, count: number): { cluster: SecureCluster; browser: Browser } {
  const stack = new AsyncDisposableStack();
  const parts = {} as ReturnType<typeof useCluster>;
  beforeAll(async () => {
    parts.cluster = stack.use(await startSecureCluster(program, count));
    parts.browser = stack.use(await launchChromium());
  });
  afterAll(() => stack.disposeAsync());
  return parts;
}

/** Shows that a tab reads, follows and writes a key, which must be below `/app/`. */
async function editAndFollow(tab: Tab, { client }: SecureCluster, key: string): Promise<void> {
  await client.kv.put(key, 'first');
  await tab.go(`keys?key=${key}`);
  await tab.sees('first', '.code');
  await tab.replaceValue('second');
  await expect.poll(async () => (await client.kv.find(key))?.text()).toBe('second');
  await tab.go('changes');
  await tab.sees(new RegExp(`Live changes.*changed ${key} second`));
  await client.kv.put(`${key}-later`, 'third');
  await tab.sees(`created ${key}-later third`, '.feed');
}

describe.skipIf(lacksChromium)('kvctl console', () => {
  const parts = useCluster(OURS, 3);

  it('admits one browser, with reloads and more tabs, until it is stopped', async () => {
    const { cluster, browser } = parts;
    // A port that the kernel has chosen could go to another connection before the second kvctl takes it.
    const port = `--port=${(await freePorts(1)).join()}`;
    const { address, process } = await cluster.console('root', PATIENT, port);
    const tab = await openTab(browser, address);
    await tab.sees(/(m\d \w+ \w+ (This member|Connected) .*){3}/, '[aria-label=Members]');
    await tab.sees(/On disk [\d.]+ [kM]B/, '.charts');
    await tab.sees('root', '.account');
    expect(await tab.page.evaluate(() => location.hash + document.cookie)).toBe('#/');
    await tab.page.reload();
    await editAndFollow(tab, cluster, '/app/one');

    const second = await openTab(browser, address);
    await second.sees('root', '.account');

    const stranger = await openTab(await browser.createBrowserContext(), address);
    await stranger.sees('Only the browser that first opened the address');
    expect(await stranger.violations()).toEqual([]);

    await tab.page.bringToFront();
    expect(await stop(process, 'SIGINT')).toBe(0);
    await tab.sees(/kvctl or the cluster does not respond.*Not live/);

    // Unsaved text survives a restart, whether the new address is opened in this tab or in another.
    await tab.go('keys?key=/app/one');
    for (const place of ['here', 'elsewhere']) {
      const again = await cluster.console('root', PATIENT, port);
      await tab.sees('kvctl console was restarted. Open the address');
      if (place === 'here')
        await tab.page.evaluate((href) => (location.href = href), again.address);
      else await (await openTab(browser, again.address)).sees('root', '.account');
      await tab.page.bringToFront();
      await tab.lists('.dot.critical[aria-label="Not connected"]', []);
      if (place === 'here') {
        await tab.press('Edit');
        await tab.fill('textarea', 'unsaved');
      } else {
        await tab.press('Save');
        await expect
          .poll(async () => (await cluster.client.kv.find('/app/one'))?.text())
          .toBe('unsaved');
        await tab.lists('textarea', []);
      }
      expect(await stop(again.process, 'SIGINT')).toBe(0);
      await tab.sees('kvctl or the cluster does not respond');
    }

    const next = await cluster.console('app', PATIENT, port);
    await tab.sees('kvctl console was restarted. Open the address');
    await tab.page.evaluate((href) => (location.href = href), next.address);
    await expect.poll(() => tab.text('.account').catch(() => '')).toMatch('app');
    expect(await stop(next.process, 'SIGTERM')).toBe(0);
  });

  it('saves over a WebSocket, without a refused handshake', async () => {
    const { cluster, browser } = parts;
    const { address, process } = await cluster.console('root', PATIENT);
    const tab = await openTab(browser, address);
    const network = await tab.page.createCDPSession();
    const paths = new Set<string>();
    network.on('Network.webSocketCreated', ({ url }) => paths.add(new URL(url).pathname));
    await network.send('Network.enable');
    await editAndFollow(tab, cluster, '/app/socket');
    expect([...paths].filter((path) => path !== '/v3/watch')).toEqual(['/v3/kv/txn']);
    expect(await stop(process, 'SIGINT')).toBe(0);
  });

  it('logs in again when its token is no longer valid', async () => {
    const { cluster, browser } = parts;
    const { address, process } = await cluster.console('nobody', PATIENT, '--user=app:app');
    const tab = await openTab(browser, address);
    await editAndFollow(tab, cluster, '/app/two');
    // Setting a password invalidates the user's tokens, and the members then refuse them as they refuse expired ones.
    await cluster.client.auth.users.changePassword('app', 'app');
    await editAndFollow(tab, cluster, '/app/three');
    await cluster.client.auth.users.changePassword('app', 'other');
    await tab.sees('The cluster no longer accepts the credentials of kvctl.');
    expect(await stop(process, 'SIGHUP')).toBe(0);
  });

  it('moves to another member when its member hangs', async () => {
    const { cluster, browser } = parts;
    const tab = await openTab(
      browser,
      (await cluster.console('app', '--dial-timeout=10s')).address,
    );
    await tab.sees('app', '.account');
    await tab.go('changes');
    await tab.sees('Live changes');
    const shown = `https://${await tab.text('.host')}`;
    const member = cluster.members[cluster.endpoints.indexOf(shown)];
    member?.kill('SIGSTOP');
    onTestFinished(() => void member?.kill('SIGCONT'));
    cluster.client.raw.setEndpoints(cluster.endpoints.filter((endpoint) => endpoint !== shown));
    // A write that a member forwards to a hanging leader is lost, so it is repeated.
    const write = (): Promise<unknown> =>
      cluster.client.kv.put('/app/moved', '', { timeoutMs: 3000 });
    await expect.poll(write).toBeDefined();
    await tab.sees(/Live changes.*\/app\/moved/);
    await expect.poll(async () => `https://${await tab.text('.host')}`).not.toBe(shown);
    await editAndFollow(tab, cluster, '/app/four');
  });
});

describe.skipIf(lacksChromium)('a user with a certificate and no password', () => {
  it("gets a console, although the gateway of the member's own page refuses the certificate", async () => {
    await using cluster = await startSecureCluster(OURS, 1, true);
    const refusal = await cluster.post('root', '/v3/auth/user/list');
    expect(refusal).toContain('CommonName');
    const { address } = await cluster.console('root', PATIENT).catch((cause: unknown) => {
      throw new Error(`kvctl serves no console, and the member says: ${refusal}`, { cause });
    });
    await using browser = await launchChromium();
    const page = await browser.newPage();
    await page.goto(address);
    await new Tab(page).sees('root', '.account');
  });
});

describe.each([
  ['3.7', join(REFERENCE, 'etcd')],
  ['3.6', globSync(join(REFERENCE, 'v3.6.*', 'etcd'))[0] ?? ''],
  ['3.5', join(REFERENCE, 'v3.5.17', 'etcd')],
])('on etcd %s', (version, program) => {
  describe.skipIf(lacksChromium || !existsSync(program))('kvctl console', () => {
    const parts = useCluster(program, 1);

    it('has the views that the API allows, and says why the others are absent', async () => {
      const { cluster, browser } = parts;
      const tab = await openTab(browser, (await cluster.console('root', PATIENT)).address);
      await tab.sees(new RegExp(`m0 .*Leader This member \\d+ ${version}`), '[aria-label=Members]');
      await tab.sees(
        /% of 2.*Reads [\d.]+.*does not count its traffic.*keeps no continuous backup/,
      );
      expect(await tab.violations()).toEqual([]);
      await editAndFollow(tab, cluster, '/app/key');
      await tab.go('keys?key=/app/key&tab=history');
      await tab.sees(/Revision 3 Current.*Revision 2.*first/);
      await tab.press('Restore revision 2');
      await tab.sees('/app/key', '.plan');
      await tab.page.click('dialog .button.primary, dialog .button.danger');
      await expect
        .poll(async () => (await cluster.client.kv.find('/app/key'))?.text())
        .toBe('first');
      await tab.go('keys?key=/app/key-later&tab=history');
      await tab.sees('Versions from before a deletion are absent');
      await tab.go('top');
      await tab.sees('This view is absent, because etcd does not count its traffic');
      await tab.go('changes');
      await tab.press('Roll back');
      await tab.fill('dialog input', '10m-ago');
      await tab.press('Show plan');
      await tab.sees('Give a revision, because etcd does not record the times');
      await cluster.client.lock('/app/lock', { ttlSeconds: 600 });
      await tab.go('locks');
      await tab.sees('/app/lock 1 holder');
      await tab.go('users');
      await tab.sees(/app app root \(you\) root/);
    });

    it('shows a user other than root only what its role allows', async () => {
      const { cluster, browser } = parts;
      await cluster.client.kv.put('/secret', 'hidden');
      const tab = await openTab(browser, (await cluster.console('app', PATIENT)).address);
      await tab.sees('Keys you may read');
      await editAndFollow(tab, cluster, '/app/own');
      expect(await tab.text()).not.toContain('/secret');
      await tab.go('users');
      await tab.sees(/app \(you\).*the prefix \/app\//);
    });
  });
});
