/** Goal: `kvctl console` works on clusters that require certificates, ours and etcd's. Method: Chromium, and the real programs. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { text } from 'node:stream/consumers';
import { Client, prefix } from '@kv/client';
import {
  Cluster,
  ctlArgs,
  DaemonProcess,
  etcdPath,
  freePort,
  need,
  needs,
  otherEtcdVersions,
  REFERENCE_VERSION,
  type TlsFiles,
} from '@kv/harness';
import type { Browser } from 'puppeteer-core';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { launchChromium, needChromium } from '../../client/test/browser/chromium.js';
import { openTab, Tab } from './bench.js';
import { KVCTL, OURS } from './programs.js';

/** Long enough for a busy machine. */
const TIMEOUT_MS = 60_000;
/** A login may take long on a busy machine. */
const PATIENT = '--dial-timeout=60s';

interface Parts {
  cluster: Cluster;
  /** Logs in with root's certificate. */
  client: Client;
  browser: Browser;
}

const certificateOf = (cluster: Cluster, user: string): TlsFiles =>
  cluster.authority.issue(user, { usage: 'client', file: `client-${user}` });

/**
 * The cluster requires client certificates, and has the users of the production guide. The user `app` may use the keys below `/app/`, and
 * also has the password `app`.
 */
function useCluster(program: string, count: number, hasGateway = false): Parts {
  const stack = new AsyncDisposableStack();
  const parts = {} as Parts;
  beforeAll(async () => {
    const cluster = stack.use(
      await Cluster.start({
        program,
        members: Array.from({ length: count }, (_, n) => ({ name: `m${n}` })),
        tls: 'mutual',
        args: [`--enable-grpc-gateway=${String(hasGateway)}`, '--bcrypt-cost=4'],
        users: ['root', 'app'].map((name) => ({ name, password: name })),
      }),
    );
    const { authorityFile: caFile, ...pair } = cluster.authority.issue('root', {
      usage: 'client',
      file: 'admin',
    });
    const client = stack.use(
      await Client.open({
        endpoints: cluster.clientUrls,
        tls: { caFile, ...pair },
        waitForReady: true,
        timeoutMs: TIMEOUT_MS,
      }),
    );
    await client.auth.roles.add('app');
    await client.auth.roles.grantPermission('app', { keys: prefix('/app/'), access: 'readwrite' });
    await client.auth.users.grantRole('app', 'app');
    Object.assign(parts, { cluster, client, browser: stack.use(await launchChromium()) });
  });
  afterAll(() => stack.disposeAsync());
  return parts;
}

/** Starts `kvctl console` with a user's certificate, and resolves with the address that it prints. */
async function startConsole(
  cluster: Cluster,
  user: string,
  ...flags: string[]
): Promise<{ address: string; process: DaemonProcess }> {
  const connection = ctlArgs(cluster.clientUrls, certificateOf(cluster, user));
  const args = ['console', ...connection, `--command-timeout=${TIMEOUT_MS}ms`, ...flags];
  const kvctl = new DaemonProcess({ program: KVCTL, args });
  onTestFinished(() => kvctl.end());
  await expect.poll(() => kvctl.stdout.includes('\n') || !kvctl.isRunning).toBe(true);
  const [address = ''] = kvctl.stdout.split('\n');
  if (address === '') throw new Error(`kvctl console has printed no address: ${kvctl.stderr}`);
  return { address, process: kvctl };
}

/** Resolves with the exit code, which is null if the signal has killed the process. */
async function stop(kvctl: DaemonProcess, signal: NodeJS.Signals): Promise<number | null> {
  kvctl.kill(signal);
  return (await kvctl.exit).code;
}

/** Sends an empty request to the first member's JSON gateway with a user's certificate, and resolves with the response. */
async function post(cluster: Cluster, user: string, path: string): Promise<string> {
  const { authorityFile, certFile, keyFile } = certificateOf(cluster, user);
  const [ca, cert, key] = [authorityFile, certFile, keyFile].map((file) => readFileSync(file));
  const sent = request(new URL(path, cluster.member(0).clientUrl), {
    method: 'POST',
    ca,
    cert,
    key,
    agent: false,
  });
  const [response] = (await once(sent.end('{}'), 'response')) as [IncomingMessage];
  return text(response);
}

/** Shows that a tab reads, follows and writes a key, which must be below `/app/`. */
async function editAndFollow(tab: Tab, client: Client, key: string): Promise<void> {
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

describe('kvctl console', needs(needChromium()), () => {
  const parts = useCluster(OURS, 3);

  it('admits one browser, with reloads and more tabs, until it is stopped', async () => {
    const { cluster, client, browser } = parts;
    // A port that the kernel has chosen could go to another connection before the second kvctl takes it.
    const port = `--port=${await freePort()}`;
    const { address, process } = await startConsole(cluster, 'root', PATIENT, port);
    const tab = await openTab(browser, address);
    await tab.sees(/(m\d \w+ \w+ (This member|Connected) .*){3}/, '[aria-label=Members]');
    await tab.sees(/On disk [\d.]+ [kM]B/, '.charts');
    await tab.sees('root', '.account');
    expect(await tab.page.evaluate(() => location.hash + document.cookie)).toBe('#/');
    await tab.page.reload();
    await editAndFollow(tab, client, '/app/one');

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
      const again = await startConsole(cluster, 'root', PATIENT, port);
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
        await expect.poll(async () => (await client.kv.find('/app/one'))?.text()).toBe('unsaved');
        await tab.lists('textarea', []);
      }
      expect(await stop(again.process, 'SIGINT')).toBe(0);
      await tab.sees('kvctl or the cluster does not respond');
    }

    const next = await startConsole(cluster, 'app', PATIENT, port);
    await tab.sees('kvctl console was restarted. Open the address');
    await tab.page.evaluate((href) => (location.href = href), next.address);
    await expect.poll(() => tab.text('.account').catch(() => '')).toMatch('app');
    expect(await stop(next.process, 'SIGTERM')).toBe(0);
  });

  it('saves over a WebSocket, without a refused handshake', async () => {
    const { cluster, client, browser } = parts;
    const { address, process } = await startConsole(cluster, 'root', PATIENT);
    const tab = await openTab(browser, address);
    const network = await tab.page.createCDPSession();
    const paths = new Set<string>();
    network.on('Network.webSocketCreated', ({ url }) => paths.add(new URL(url).pathname));
    await network.send('Network.enable');
    await editAndFollow(tab, client, '/app/socket');
    expect([...paths].filter((path) => path !== '/v3/watch')).toEqual(['/v3/kv/txn']);
    expect(await stop(process, 'SIGINT')).toBe(0);
  });

  it('logs in again when its token is no longer valid', async () => {
    const { cluster, client, browser } = parts;
    const { address, process } = await startConsole(cluster, 'nobody', PATIENT, '--user=app:app');
    const tab = await openTab(browser, address);
    await editAndFollow(tab, client, '/app/two');
    // Setting a password invalidates the user's tokens, and the members then refuse them as they refuse expired ones.
    await client.auth.users.changePassword('app', 'app');
    await editAndFollow(tab, client, '/app/three');
    await client.auth.users.changePassword('app', 'other');
    await tab.sees('The cluster no longer accepts the credentials of kvctl.');
    expect(await stop(process, 'SIGHUP')).toBe(0);
  });

  it('moves to another member when its member hangs', async () => {
    const { cluster, client, browser } = parts;
    const tab = await openTab(
      browser,
      (await startConsole(cluster, 'app', '--dial-timeout=10s')).address,
    );
    await tab.sees('app', '.account');
    await tab.go('changes');
    await tab.sees('Live changes');
    const shown = `https://${await tab.text('.host')}`;
    const member = cluster.members[cluster.clientUrls.indexOf(shown)];
    member?.pause();
    onTestFinished(() => {
      member?.resume();
    });
    client.raw.setEndpoints(cluster.clientUrls.filter((endpoint) => endpoint !== shown));
    // A write that a member forwards to a hanging leader is lost, so it is repeated.
    const write = (): Promise<unknown> => client.kv.put('/app/moved', '', { timeoutMs: 3000 });
    await expect.poll(write).toBeDefined();
    await tab.sees(/Live changes.*\/app\/moved/);
    await expect.poll(async () => `https://${await tab.text('.host')}`).not.toBe(shown);
    await editAndFollow(tab, client, '/app/four');
  });
});

describe('a user with a certificate and no password', needs(needChromium()), () => {
  const parts = useCluster(OURS, 1, true);

  it("gets a console, although the gateway of the member's own page refuses the certificate", async () => {
    const { cluster, browser } = parts;
    const refusal = await post(cluster, 'root', '/v3/auth/user/list');
    expect(refusal).toContain('CommonName');
    const { address } = await startConsole(cluster, 'root', PATIENT).catch((cause: unknown) => {
      throw new Error(`kvctl serves no console, and the member says: ${refusal}`, { cause });
    });
    const page = await browser.newPage();
    await page.goto(address);
    await new Tab(page).sees('root', '.account');
  });
});

describe.each([
  ['3.7', REFERENCE_VERSION],
  ['3.6', otherEtcdVersions().find((each) => each.startsWith('3.6.')) ?? '3.6'],
  ['3.5', '3.5.17'],
])('on etcd %s', (version, release) => {
  describe('kvctl console', needs(needChromium(), need.etcd(release)), () => {
    const parts = useCluster(etcdPath('etcd', release), 1);

    it('has the views that the API allows, and says why the others are absent', async () => {
      const { cluster, client, browser } = parts;
      const tab = await openTab(browser, (await startConsole(cluster, 'root', PATIENT)).address);
      await tab.sees(new RegExp(`m0 .*Leader This member \\d+ ${version}`), '[aria-label=Members]');
      await tab.sees(
        /% of 2.*Reads [\d.]+.*does not count its traffic.*keeps no continuous backup/,
      );
      expect(await tab.violations()).toEqual([]);
      await editAndFollow(tab, client, '/app/key');
      await tab.go('keys?key=/app/key&tab=history');
      await tab.sees(/Revision 3 Current.*Revision 2.*first/);
      await tab.press('Restore revision 2');
      await tab.sees('/app/key', '.plan');
      await tab.page.click('dialog .button.primary, dialog .button.danger');
      await expect.poll(async () => (await client.kv.find('/app/key'))?.text()).toBe('first');
      await tab.go('keys?key=/app/key-later&tab=history');
      await tab.sees('Versions from before a deletion are absent');
      await tab.go('top');
      await tab.sees('This view is absent, because etcd does not count its traffic');
      await tab.go('changes?prefix=/nothing/');
      await tab.lists('.empty-title', ['No changes']);
      await tab.go('changes?until=3');
      await tab.lists('.feed ul', ['changed /app/key second', 'created /app/key first']);
      await tab.sees('Earlier revisions have a time only if');
      const queue = client.queue('/app/mails');
      await queue.add('welcome', { id: 'anna' });
      await (await queue.take({ attemptsMax: 1 })).fail('refused');
      await tab.go('queues');
      await tab.press('/app/mails');
      await tab.press('Retry all');
      await tab.press('Retry jobs');
      await tab.sees(/Retried 1 failed job of \/app\/mails.*Waiting jobs.*anna welcome/);
      await tab.go('changes');
      await tab.press('Roll back');
      await tab.fill('dialog input', '10m-ago');
      await tab.press('Show plan');
      await tab.sees('Give a revision, because etcd does not record the times');
      await client.lock('/app/lock', { ttlSeconds: 600 });
      await tab.go('locks');
      await tab.sees('/app/lock 1 holder');
      await tab.go('users');
      await tab.sees(/app app root \(you\) root/);
    });

    it('shows a user other than root only what its role allows', async () => {
      const { cluster, client, browser } = parts;
      await client.kv.put('/secret', 'hidden');
      const tab = await openTab(browser, (await startConsole(cluster, 'app', PATIENT)).address);
      await tab.sees('Keys you may read');
      await editAndFollow(tab, client, '/app/own');
      expect(await tab.text()).not.toContain('/secret');
      await tab.go('changes?prefix=/secret');
      await tab.sees(/Not live.*Your roles do not allow you to read these keys/);
      await tab.go('users');
      await tab.sees(/app \(you\).*the prefix \/app\//);
    });
  });
});
