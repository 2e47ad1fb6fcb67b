/** Goal: the console shows the state of a cluster, also while it fails. Method: Chromium on a member that is killed, filled and cut off. */
import { freePort, needs } from '@kv/harness';
import { quotasService } from '@kv/proto/quotas';
import { AlarmRequest_AlarmAction, AlarmType, maintenanceService } from '@kv/proto/maintenance';
import { describe, expect, it } from 'vitest';
import { needChromium } from '../../client/test/browser/chromium.js';
import { useBench } from './bench.js';

describe('the cluster in the console', needs(needChromium()), () => {
  const bench = useBench(['--strict-reconfig-check=false']);

  it('has its members, findings and traffic in the overview', async () => {
    const tab = await bench.open('');
    await tab.sees(/s0 [0-9a-f]+ Leader This member 0 3\.7\.1/, '[aria-label=Members]');
    await tab.sees('The cluster has one voter');
    await expect
      .poll(async () => {
        await bench.client.kv.put('/busy/prefix/key', 'x');
        return tab.text('.charts');
      })
      .toMatch(/Writes [1-9].* Latency .*Writes [\d.]+ m?s .* On disk [\d.]+ [kM]B/);
  });

  it('loads at most 800 kB of files for its first view', async () => {
    const tab = await bench.open('');
    await tab.sees('Checks:');
    const sizes = await tab.page.evaluate(() =>
      [...performance.getEntriesByType('navigation'), ...performance.getEntriesByType('resource')]
        .filter(({ name }) => name.includes('/console/'))
        .map((entry) => (entry as PerformanceResourceTiming).decodedBodySize),
    );
    const bytes = sizes.reduce((sum, size) => sum + size, 0);
    expect(bytes).toBeGreaterThan(100_000);
    expect(bytes).toBeLessThanOrEqual(800_000);
  });

  it('has its busiest prefixes, its clients and its space in top', async () => {
    const tab = await bench.open('');
    const whileWriting = (selector: string): Promise<string> =>
      bench.client.kv.put('/hot/spot/deep/key', 'x').then(() => tab.text(selector));
    await expect
      .poll(() => whileWriting('[aria-label="Traffic by prefix"]'))
      .toMatch(/\/hot\/spot\/ – [\d.]+/);
    await tab.press('/hot/spot/');
    await expect
      .poll(() => whileWriting('main'))
      .toMatch(
        /\/hot\/spot\/deep\/ – [\d.]+ .*127\.0\.0\.1 – [\d.]+ .*Space .*\/hot\/spot\/deep\/ 1 \d+ B/,
      );
  });

  it('has the use and the limits of its quotas in top', async () => {
    await bench.client.kv.put('/tenant/key', 'x');
    const limits = { maxBytes: 5000n, maxKeys: 1n, maxBytesPerSecond: 0n };
    await bench.client.raw.call(quotasService.set, { prefix: Buffer.from('/tenant/'), ...limits });
    const tab = await bench.open('top');
    await tab.sees('/tenant/ full 12 B 5 kB 1 1 none', '[aria-label="Quotas by prefix"]');
    await bench.client.raw.call(quotasService.delete, { prefix: Buffer.from('/tenant/') });
  });

  it('has the holders and waiters of its locks, and leases that can be revoked', async () => {
    const holder = await bench.client.lock('job');
    const waiting = bench.client.lock('job');
    const tab = await bench.open('locks');
    const id = holder.key.slice('job/'.length).padStart(16, '0');
    await tab.sees(new RegExp(`job 1 holder, 1 waiter .*Holder ${id} \\d+ Waiter 1`), '.queue');
    await tab.press(id);
    await tab.lists('.lease-keys', [holder.key]);
    await tab.press('Revoke');
    await tab.sees('deletes its 1 key', 'dialog');
    await tab.press('Revoke lease');
    await (await waiting).release();
    await tab.sees('No lease has this ID');
  });

  it('is reported as lost, and is followed again when the member is back', async () => {
    await bench.client.kv.put('survivor', 'before');
    const tab = await bench.open('keys?key=survivor');
    await tab.sees('before', '.code');
    await tab.press('Edit');
    await tab.fill('textarea', 'typed before the crash');
    await bench.server.kill();
    await tab.sees('The member does not respond.');
    await bench.server.start();
    await tab.lists('[role=alert]', []);
    await tab.press('Save');
    await tab.sees('typed before the crash', '.code');
    await bench.client.kv.put('survivor', 'after');
    await tab.sees('after', '.code');
  });

  it('shows an alarm with its remedy, and why a write is refused', async () => {
    const { memberId } = await bench.client.maintenance.status();
    const alarm = {
      action: AlarmRequest_AlarmAction.ACTIVATE,
      memberID: memberId,
      alarm: AlarmType.NOSPACE,
    };
    const tab = await bench.open('');
    await tab.sees(/No alarms.*Checks:/);
    await tab.page.evaluate(() => {
      new MutationObserver(() => {
        if (/(Healthy|Warnings)1 alarm/.test(document.body.textContent)) document.title = 'calm';
      }).observe(document.body, { subtree: true, childList: true, characterData: true });
    });
    await bench.client.raw.call(maintenanceService.alarm, alarm);
    await tab.sees(/Alarm NOSPACE.*Critical 1 alarm.*kvctl --endpoints=\S+ .*alarm disarm/);
    expect(await tab.page.title()).not.toBe('calm');
    await tab.go('keys?key=refused');
    await tab.press('Create');
    await tab.press('Save');
    await tab.sees('The store is full');
    await bench.client.raw.call(maintenanceService.alarm, {
      ...alarm,
      action: AlarmRequest_AlarmAction.DEACTIVATE,
    });
  });

  it('can still be opened and browsed without a quorum', async () => {
    await bench.client.kv.put('local', 'copy');
    const port = await freePort();
    await bench.client.cluster.add([`http://127.0.0.1:${port}`]);
    const tab = await bench.open('');
    await tab.sees(/This member knows no leader.*Critical.*Not started.*can reach a quorum/);
    await tab.sees('This member is degraded: ');
    await tab.go('keys?key=local');
    await tab.page.reload();
    await tab.sees('copy', '.code');
    await tab.press('History');
    await tab.sees(/Revision \d+ Current/);
    for (const [view, what] of [
      ['leases', 'Leases and locks'],
      ['users', 'Users and roles'],
      ['changes?until=1h-ago', 'The times of revisions'],
    ] as const) {
      await tab.go(view);
      await tab.sees(`${what} cannot be read until this member knows a leader.`);
    }
  });
});
