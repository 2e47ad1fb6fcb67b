/** Goal: the console stays truthful, and finishes its work, while members fail. Method: Chromium on real members that are killed. */
import { Client } from '@kv/client';
import { Cluster, DaemonProcess, needs } from '@kv/harness';
import { describe, expect, it, onTestFinished } from 'vitest';
import { needChromium } from '../../client/test/browser/chromium.js';
import { useBench } from './bench.js';
import { KVCTL, OURS } from './programs.js';

const JOBS = 2000;

/** Runs in the page. Holds back its requests once half of the jobs are under way, so that the member is killed in the middle of the run. */
function holdHalfway(half: number): void {
  const send = fetch;
  let opened: Promise<void> | undefined;
  globalThis.fetch = async (...request) => {
    const [, reached = ''] = /Retrying job ([\d,]+)/.exec(document.body.textContent) ?? [];
    if (Number(reached.replace(',', '')) >= half) {
      await (opened ??= new Promise((resolve) => Reflect.set(globalThis, 'goOn', resolve)));
    }
    return send(...request);
  };
}

describe('the console in an outage', needs(needChromium()), () => {
  const bench = useBench();

  it('retries 2,000 failed jobs with two clicks, each exactly once, although the member is killed halfway', async () => {
    const { client, server } = bench;
    const queue = client.queue('mails');
    const ids = Array.from({ length: JOBS }, (_, at) => `job-${String(at).padStart(4, '0')}`);
    await Promise.all(ids.map((id) => queue.add(id, { id })));
    const failing = queue.work(() => Promise.reject(new Error('refused')), {
      attemptsMax: 1,
      concurrency: 50,
      onError: () => undefined,
    });
    await expect.poll(async () => (await queue.counts()).failed).toBe(JOBS);
    await failing.close();

    const tab = await bench.open('queues?name=mails');
    await tab.sees('Failed 2,000', '.job-counts');
    await tab.page.evaluate(holdHalfway, JOBS / 2);
    await tab.press('Retry all');
    await tab.press('Retry jobs');
    await expect.poll(() => tab.page.evaluate(() => 'goOn' in globalThis)).toBe(true);
    // This job fails again during the run, and must not be retried a second time.
    const again = await queue.take({ attemptsMax: 1 });
    await again.fail('refused again');
    const { failed } = await queue.counts();
    expect(failed).toBeGreaterThan(JOBS / 4);
    expect(failed).toBeLessThan((3 * JOBS) / 4);
    await server.kill();
    await tab.page.evaluate('goOn()');
    await tab.sees('This goes on when it is back.');
    await server.start();
    await tab.sees('Retried 2,000 failed jobs of mails.', '.notice.ok');

    expect(await queue.failed()).toMatchObject([{ id: again.id, reason: 'refused again' }]);
    const runs: string[] = [again.id];
    await using _ = queue.work(({ id }) => runs.push(id), { concurrency: 50 });
    await expect.poll(() => queue.size()).toBe(0);
    expect(runs.sort()).toEqual(ids);
  }, 300_000);

  it('counts the load of all members, names a stopped one, and notices a lost quorum after kvctl has moved', async () => {
    await using cluster = await Cluster.start({
      program: OURS,
      members: ['m0', 'm1', 'm2'].map((name) => ({ name })),
    });
    const [first, second, leader] = cluster.three;
    await cluster.lead(leader);
    await using client = await Client.open({ endpoints: [leader.endpoint], timeoutMs: 60_000 });
    const whileWriting = (shown: () => Promise<string>) => async (): Promise<string> => {
      await client.kv.put('/hot/spot/key', 'x');
      return shown();
    };

    const own = await bench.visit(`${first.clientUrl}/console/#/top`);
    await own.sees('The requests to m1, m2 are not counted.');
    await own.go('');
    await own.sees('The checks cover 1 of 3 members.');
    await own.go('missing');

    const kvctl = new DaemonProcess({
      program: KVCTL,
      args: ['console', '--cluster', `--endpoints=${first.endpoint}`],
    });
    onTestFinished(() => kvctl.end());
    await expect.poll(() => kvctl.stdout).toContain('\n');
    const tab = await bench.visit(kvctl.stdout.trim());
    await tab.page.setViewport({ width: 1280, height: 800 });
    await tab.sees(second.clientUrl, '[aria-label=Members]');
    expect(await tab.cutOff('.addresses bdi')).toEqual([]);
    const host = await tab.text('.host');
    const [shown = first, ...others] = cluster.members.toSorted(
      (a, b) => Number(b.endpoint === host) - Number(a.endpoint === host),
    );
    const [loaded = second, last = leader] = others;
    client.raw.setEndpoints([loaded.endpoint]);
    await tab.go('top');
    await expect
      .poll(whileWriting(() => tab.text('main')))
      .toMatch(/3 members.*\/hot\/spot\/ – [\d.]+/);
    expect(await tab.text()).not.toContain('not counted');

    await tab.go('');
    await tab.sees(/Checks: \d\d passed/);
    expect(await tab.text()).not.toContain('The checks cover');
    expect(await tab.page.$eval('.checks', (list) => list.textContent)).not.toContain('examined');
    await tab.page.evaluate(() => {
      new MutationObserver(() => {
        if (document.body.textContent.includes('load balancer')) document.title = 'load balancer';
      }).observe(document.body, { subtree: true, childList: true, characterData: true });
    });
    await cluster.lead(last);
    await shown.kill();
    await expect.poll(() => tab.text('.host')).not.toBe(host);
    const moved = (await tab.text('.host')) === last.endpoint ? last : loaded;
    const other = moved === last ? loaded : last;
    if (moved === last) await cluster.lead(other);
    await tab.sees(/Follower This member/, '[aria-label=Members]');
    await tab.sees('The checks cover 2 of 3 members.');
    await tab.sees(/Member m\d \(\w+\) (does not respond|is down)/, '.finding summary');

    await other.kill();
    await tab.sees(/This member knows no leader.*Critical.*can reach a quorum/);
    expect(await tab.page.title()).not.toBe('load balancer');
    await tab.go('changes');
    await tab.sees(/Not live.*This may be out of date since \d{4}.*\/hot\/spot\/key/, 'main');
    await tab.go('keys');
    await tab.sees(/This may be out of date since.*hot\//, '.browser');
    await tab.go('top');
    await tab.sees(/The requests to m\d, m\d are not counted/);
  }, 300_000);

  it('browses a last survivor that has stepped aside, and follows the cluster when it is back', async () => {
    await using cluster = await Cluster.start({
      program: OURS,
      members: ['m0', 'm1', 'm2'].map((name) => ({ name })),
      env: { ETCD_STEP_ASIDE: 'true' },
    });
    const endpoints = cluster.members.map(({ endpoint }) => endpoint);
    await using client = await Client.open({ endpoints, timeoutMs: 60_000 });
    await client.kv.put('kept', 'on the survivor');
    const kvctl = new DaemonProcess({
      program: KVCTL,
      args: ['console', `--endpoints=${endpoints.join(',')}`],
    });
    onTestFinished(() => kvctl.end());
    await expect.poll(() => kvctl.stdout).toContain('\n');
    const tab = await bench.visit(kvctl.stdout.trim());
    await tab.sees('Checks:');
    const [survivor, ...others] = cluster.three;
    await cluster.lead(survivor);
    for (const member of others) member.pause();
    try {
      await tab.sees('It sends its clients to the other members.');
      await tab.go('keys?key=kept');
      await tab.sees(/This member knows no leader.*on the survivor/);
      await tab.go('changes');
      await tab.sees('The console cannot follow changes until this member knows a leader.');
      await tab.go('queues?name=jobs');
      await tab.sees('Queues cannot be read until this member knows a leader.');
    } finally {
      for (const member of others) member.resume();
    }
    await tab.go('changes');
    await tab.sees('Live changes');
  }, 300_000);
});
