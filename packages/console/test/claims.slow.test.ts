/**
 * Goal: the console claims only what the store has said, about holders, results, plans and old lists. Method: Chromium on one member, beside real
 * callers, workers and other tabs.
 */
import { prefix, put, type Queue } from '@kv/client';
import { DaemonProcess, needs } from '@kv/harness';
import { runSeed, scaled } from '@kv/harness/campaign';
import { historyService } from '@kv/proto/history';
import { QuotaSetRequest, quotasService } from '@kv/proto/quotas';
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished } from 'vitest';
import { needChromium } from '../../client/test/browser/chromium.js';
import { PUTS, useBench, type Tab } from './bench.js';
import { KVCTL } from './programs.js';

const WINDOWS = [
  { width: 1280, height: 800 },
  { width: 360, height: 740 },
];

const REASON = 'the mail server has refused it';

const numbered = (count: number): string[] =>
  Array.from({ length: count }, (_, at) => String(at).padStart(4, '0'));

describe('the console', needs(needChromium()), () => {
  const bench = useBench(['--max-txn-ops=5000', '--revision-times=100ms']);
  const write = async (key: string, value = ''): Promise<number> =>
    (await bench.client.kv.put(key, value)).revision;
  const count = (start: string): Promise<number> => bench.client.kv.count({ prefix: start });

  describe('for locks', () => {
    interface Caller {
      /** Its lease as the console writes it, once its `lock` has returned. */
      readonly holder: () => string | undefined;
      readonly end: () => Promise<unknown>;
    }

    /** Resolves once the caller has its key. */
    async function join(program: 'client' | 'kvctl', name: string): Promise<Caller> {
      const before = await count(`${name}/`);
      const stop = new AbortController();
      let key = (): string => '';
      let end: Caller['end'];
      if (program === 'kvctl') {
        const args = [`--endpoints=${bench.server.endpoint}`, '--dial-timeout=60s', 'lock', name];
        const kvctl = new DaemonProcess({ program: KVCTL, args });
        [key, end] = [() => kvctl.stdout, () => (kvctl.child.kill('SIGINT'), kvctl.exit)];
      } else {
        const locking = bench.client.lock(name, { signal: stop.signal, ttlSeconds: 600 }).then(
          (lock) => ((key = () => `${lock.key}\n`), lock),
          () => undefined,
        );
        end = async () => (stop.abort(), (await locking)?.release());
      }
      onTestFinished(async () => {
        await end();
      });
      await expect.poll(() => count(`${name}/`)).toBe(before + 1);
      return { holder: () => /([\da-f]+)\n/.exec(key())?.[1]?.padStart(16, '0'), end };
    }

    it('shows a blocked kvctl as a waiter with its blocker, and says where the keys cannot tell', async () => {
      await write('billing/config');
      await join('kvctl', 'billing');
      await write('shop/config');
      await join('client', 'shop');
      const nightly = await join('client', 'jobs/nightly');
      await join('kvctl', 'jobs');
      const tab = await bench.open('locks');
      await tab.lists('.queue .card-heading', [
        'billing 0 holders, 1 waiter',
        'jobs 0 holders, 1 waiter',
        'jobs/nightly 1 holder, 0 waiters',
        'shop 1 possible holder, 0 waiters',
      ]);
      await tab.lists('.blocker', [
        'Blocked by billing/config',
        `Blocked by jobs/nightly/${nightly.holder()?.replace(/^0+/, '')}`,
      ]);
      await tab.sees(/billing\/config is not a caller.*never expires/, '.queue .notice');
      await tab.sees(/With @kv\/client it holds the lock\. etcdctl.*such as shop\/config/);
      expect(await tab.violations()).toEqual([]);
      await bench.client.kv.delete('billing/config');
      await tab.sees('billing 1 holder, 0 waiters');
    });

    it('shows as holders the callers whose lock has returned, for generated names and other keys', async () => {
      const step = fc.tuple(
        fc.constantFrom('client', 'kvctl', 'key', 'leased key'),
        fc.constantFrom('a', 'a', 'a/b', 'a/b/c', 'ab', 'a/write'),
      );
      const scenarios = await fc.sample(fc.array(step, { minLength: 6, maxLength: 6 }), {
        seed: runSeed,
        numRuns: scaled(4, 6),
      });
      await using lease = await bench.client.lease.session(600);
      const otherKeys: string[] = [];
      const callers = new Set<Caller>();
      for (const [at, steps] of scenarios.entries()) {
        for (const [kind, name] of steps) {
          const whole = `generated/${at}/${name}`;
          if (kind === 'client' || kind === 'kvctl') callers.add(await join(kind, whole));
          else {
            const key = `${whole}/other${otherKeys.length}`;
            await bench.client.kv.put(key, '', kind === 'key' ? {} : { lease });
            otherKeys.push(key);
          }
        }
      }
      const tab = await bench.open('locks?name=generated/');
      const agrees = async (): Promise<void> => {
        const difference = async (): Promise<unknown> => {
          const rows = await tab.texts('.queue tbody tr');
          const shown = rows.flatMap((row) => /holder.*?([\da-f]{16})/i.exec(row)?.[1] ?? []);
          const holders = [...callers].flatMap(({ holder }) => holder() ?? []);
          const isSame =
            rows.length === callers.size && shown.sort().join() === holders.sort().join();
          return isSame ? undefined : { rows, holders };
        };
        await expect.poll(difference, { message: JSON.stringify(scenarios) }).toBeUndefined();
      };
      await agrees();
      for (const key of otherKeys) await bench.client.kv.delete(key);
      await agrees();
      for (const caller of [...callers].filter(({ holder }) => holder() !== undefined)) {
        await caller.end();
        callers.delete(caller);
      }
      await agrees();
    });
  });

  describe('for an undo', () => {
    it.for([3, 30, 3000])(
      'keeps in view what a plan of %i keys leaves out and why it cannot be written, and reports it',
      async (size) => {
        const { kv, lease } = bench.client;
        const folder = `undo-${size}/`;
        const [living, ending] = [await lease.grant(600), await lease.grant(600)];
        const keys = numbered(size).map((each) => folder + each);
        // The keys that need a decision come last, far from the first page of the list.
        const leaseOf = (at: number): object =>
          at === size - 1 ? { lease: living } : at === size - 2 ? { lease: ending } : {};
        await kv.transact({ then: keys.map((key, at) => put(key, 'old', leaseOf(at))) });
        const { revision } = await kv.delete({ prefix: folder });
        await lease.revoke(ending.id);
        await write(`${folder}0000`, 'later');
        const [all, written] = [size, size - 2].map((each) => each.toLocaleString('en-US'));
        const omitted = `2 of ${all} keys: 1 with a living lease and 1 whose lease is gone.`;

        const tab = await bench.open(`changes?prefix=${folder}`);
        await tab.press(`Undo revision ${revision}`);
        await tab.lists('.verdict p', [
          `Leaves out ${omitted}`,
          'To write, agree above to take back the later changes of 1 key, or untick it.',
        ]);
        expect(await tab.texts('dialog .notice')).toHaveLength(size > 1000 ? 4 : 3);
        expect(await tab.texts('.plan > label:has(:indeterminate):not(:has(:checked))')).toEqual([
          `Select all ${written} of ${all} selected`,
        ]);
        const footer = '.verdict p, .dialog-footer .button:not(:first-child)';
        for (const window of WINDOWS) {
          await tab.page.setViewport(window);
          await tab.page.$eval('dialog', (dialog) => (dialog.scrollTop = 0));
          expect(await tab.outOfSight(`dialog .notice, ${footer}`)).toEqual([]);
          await tab.page.$eval('dialog', (dialog) => (dialog.scrollTop = dialog.scrollHeight));
          expect(await tab.outOfSight(footer)).toEqual([]);
        }
        await tab.press('Take those later');
        if (size > 1000) {
          await tab.sees('To write, download the plan first.', '.verdict');
          const session = await tab.page.createCDPSession();
          await session.send('Browser.setDownloadBehavior', { behavior: 'deny' });
          await tab.press('Download plan');
        }
        await tab.press(`Write ${written} key`);
        await tab.sees(new RegExp(`^Wrote ${written} keys?: .* Left out ${omitted}$`), '.toast');
        expect(await count(folder)).toBe(size - 2);
      },
    );

    it('says that it takes back only the last write of a row, and takes back all on request', async () => {
      const fill = async (key: string): Promise<number> => {
        for (const value of ['first', 'a', 'b', 'c']) await write(key, value);
        return write(key, 'd');
      };
      const [one, all] = [await fill('series/one'), await fill('series/all')];
      const tab = await bench.open('changes?prefix=series/');
      await tab.sees('series/all 4 times', '.feed');
      await tab.press(`Undo revision ${one}`);
      await tab.lists('.verdict p', ['Only the last of 4 writes is taken back.']);
      await tab.press('Write 1 key');
      await tab.sees('Wrote 1 key: series/one. Only the last of 4 writes is taken back.');
      await tab.press(`Undo revision ${all}`);
      await tab.press('Take back all 4 writes');
      await tab.sees(/before revision.*first/, 'dialog');
      await tab.press('Write 1 key');
      await tab.sees('Wrote 1 key: series/all.');
      const { kvs } = await bench.client.kv.get({ prefix: 'series/' });
      expect(kvs.map((kv) => kv.text())).toEqual(['first', 'c']);
    });

    it('names the key that a plan in several requests has left, after the user has left the view', async () => {
      const keys = numbered(1001).map((each) => `partial/${each}`);
      await bench.client.kv.transact({ then: keys.map((key) => put(key, 'old')) });
      const { revision } = await bench.client.kv.delete({ prefix: 'partial/' });
      const tab = await bench.open('changes?prefix=partial/');
      const session = await tab.page.createCDPSession();
      await session.send('Browser.setDownloadBehavior', { behavior: 'deny' });
      await tab.press(`Undo revision ${revision}`);
      await tab.press('Download plan');
      await write('partial/1000', 'theirs');
      await tab.holdMessages(PUTS);
      await tab.press('Write 1,001 keys');
      await tab.go('leases');
      await tab.sees('Leases', 'h1');
      await tab.releaseMessages();
      await tab.sees(
        'Only 1,000 of 1,001 keys were written. partial/1000 changed after the plan was made.',
        '.toast',
      );
    });

    it('advises to download the plan if the store has no room for it', async () => {
      await write('no-room/a', 'old');
      const { revision } = await bench.client.kv.delete('no-room/a');
      const quota = QuotaSetRequest.create({ prefix: Buffer.from('no-room/'), maxBytes: 1n });
      await bench.client.raw.call(quotasService.set, quota);
      const tab = await bench.open('changes?prefix=no-room/');
      await tab.press(`Undo revision ${revision}`);
      await tab.press('Write 1 key');
      await tab.sees(/Download the plan before you free space.*Download plan/, 'dialog');
    });

    it('lists no write that came after an idle time, and says if a revision is beyond the store', async () => {
      const recordedMs = async (key: string): Promise<number> => {
        const request = { key: Buffer.from(key), revision: 0n };
        const { changes } = await bench.client.raw.call(historyService.changes, request);
        return Number(changes[0]?.timeMs ?? 0);
      };
      const before = await write('idle/before');
      await expect.poll(() => recordedMs('idle/before')).toBeGreaterThan(0);
      const idleMs = await recordedMs('idle/before');
      await write('idle/after');
      await expect.poll(() => recordedMs('idle/after')).toBeGreaterThan(idleMs);
      const tab = await bench.open(`changes?prefix=idle/&until=${new Date(idleMs).toISOString()}`);
      await tab.lists('.feed ul', ['created idle/before']);
      await tab.sees(`recorded by that time is ${before}. Later writes up to revision`, '.gap');
      await tab.go('changes?prefix=idle/&until=99999999');
      await tab.sees(/not reached revision 99999999, so this list goes up to revision \d+\./);
      await tab.lists('.feed ul', ['created idle/after', 'created idle/before']);
    });

    it('does not call a prefix a folder, and reads a date and time in the zone of the browser', async () => {
      await write('payroll/b');
      const tab = await bench.open('keys?prefix=pay');
      await tab.page.emulateTimezone('Asia/Kolkata');
      await tab.press('Delete…');
      await tab.sees('This deletes 1 key starting with pay.', 'dialog');
      await tab.press('Cancel');
      await tab.press('Roll back');
      await tab.sees(/keys starting with pay to.*outside of the folder pay\//, 'dialog');
      const shownMs = Date.now() + 5.5 * 3_600_000;
      const local = new Date(shownMs).toISOString().slice(0, 19);
      await expect.poll(() => write('clock').then(Date.now)).toBeGreaterThan(shownMs - 19_799_500);
      await tab.fill('dialog input', local.replace('T', ' '));
      await tab.press('Show plan');
      await tab.sees(`${local}+05:30 is revision`, 'dialog');
      await tab.go(`changes?prefix=pay&until=${local.slice(0, 16).replace('T', '%20')}`);
      await tab.sees(`(${local.slice(0, 16)}:59+05:30)`, '.live');
      await tab.sees('created payroll/b', '.feed');
      await tab.page.emulateTimezone('Europe/Berlin');
      await tab.go('changes?until=2026-10-25%2002:30');
      await tab.sees('A change of clocks skips or repeats 2026-10-25 02:30.');
    });
  });

  describe('for what may be old', () => {
    it('says when a search is older than the store, and when the space was measured', async () => {
      const tab = await bench.open('keys?search=needle&values=1');
      await tab.lists('.browser .empty-title', ['No key or value matches']);
      await write('haystack', 'a needle');
      await tab.sees(/out of date since \d.* matched when this was last confirmed/, '.browser');
      await tab.press('Search again');
      await tab.lists('.matches a', ['haystack']);
      expect(await tab.texts('.browser .notice')).toEqual([]);
      await tab.go('top');
      await tab.sees(/Space Measured at \d{4}-\d\d-\d\dT/, '.card-heading');
    });

    it('finds a lease by its decimal ID, and asks again if it has gained keys', async () => {
      const lease = await bench.client.lease.grant(600);
      const attach = (name: string): Promise<unknown> =>
        bench.client.kv.put(`leased/${name}`, '', { lease });
      await attach('first');
      const tab = await bench.open(`leases?id=${lease.id}`);
      await tab.lists('.lease-keys', ['leased/first']);
      await tab.press('Revoke');
      await tab.sees('deletes its 1 key.', 'dialog');
      await Promise.all(numbered(5).map(attach));
      await tab.press('Revoke lease');
      await tab.sees(/deletes its 6 keys.*leased\/0004.*nothing was revoked/, 'dialog');
      expect(await count('leased/')).toBe(6);
      await tab.press('Revoke lease');
      await tab.sees('Revoked the lease');
      expect(await count('leased/')).toBe(0);
    });

    it('marks the revisions that the live list has left out, between the rows around them', async () => {
      const tab = await bench.open('changes?prefix=flood/');
      await tab.sees('Live changes');
      // The feed reads the store's revision before it goes on after a flood. By then it is far behind.
      await tab.holdRequests('kv/range');
      await bench.client.kv.transact({
        then: numbered(2500).map((each) => put(`flood/${each}`, '')),
      });
      await tab.sees('and 2,496 more keys', '.feed');
      await write('flood/missed');
      await Promise.all(numbered(110).map((each) => write(`elsewhere/${each}`)));
      await write('flood/newest');
      await tab.releaseRequests();
      await tab.sees(
        /Some revisions up to \d+ are left out.*flood\/newest.*left out here\. Show them.*flood\/0000/,
        'main',
      );
      await tab.press('Show them');
      await tab.sees('created flood/missed', '.feed > :first-child');
    });

    it('marks the keys that have unsaved text', async () => {
      for (const key of ['drafts/a', 'drafts/b']) await write(key);
      const tab = await bench.open('keys?key=drafts/a');
      await tab.press('Edit');
      await tab.lists('textarea', ['']);
      expect(await tab.texts('.browser .badge')).toEqual([]);
      expect(await tab.asksBeforeLeaving()).toBe(false);
      await tab.fill('textarea', 'typed');
      await tab.go('keys?key=drafts/b');
      await tab.lists('.row:has(.badge)', ['a Unsaved']);
      await tab.lists('.drafts a', ['drafts/a']);
      expect(await tab.violations()).toEqual([]);
      await tab.fill('[type=search]', 'drafts/');
      await tab.lists('.matches a:has(.badge)', [expect.stringMatching(/^drafts\/a ?Unsaved$/)]);
      await tab.page.click('.drafts a');
      await tab.press('Save');
      await tab.lists('.browser .badge', []);
    });
  });

  describe('for jobs', () => {
    async function withFailed(
      name: string,
      jobs: number,
      reasonOf = (_id: string): string => REASON,
    ): Promise<Queue> {
      const queue = bench.client.queue(name);
      await queue.addMany(numbered(jobs).map((id) => ({ id, value: id })));
      await using _ = queue.work((job) => job.setAside(reasonOf(job.id)), {
        concurrency: 50,
      });
      await expect.poll(async () => (await queue.counts()).failed).toBe(jobs);
      return queue;
    }

    async function confirm(tab: Tab, verb: 'Retry' | 'Discard'): Promise<void> {
      await tab.press(`${verb} all`);
      await tab.press(`${verb} jobs`);
    }

    it('counts only its own writes when another tab works on the same jobs', async () => {
      const queue = await withFailed('raced', 200);
      const tabs: Tab[] = [];
      for (const verb of ['Retry', 'Discard'] as const) {
        const tab = await bench.open('queues?name=raced');
        await tab.holdMessages(/request_?delete/i);
        await tab.press(`${verb} all`);
        tabs.push(tab);
      }
      // Each tab has read the same first page before either writes. A held request times out, so both tabs are ready before either confirms.
      await Promise.all(
        tabs.map(async (tab, at) => {
          await tab.press(at === 0 ? 'Retry jobs' : 'Discard jobs');
          await tab.sees('job 96 of 200');
        }),
      );
      await Promise.all(tabs.map((tab) => tab.releaseMessages()));
      const results: string[] = [];
      for (const tab of tabs) {
        await tab.sees('failed jobs of raced.', '.notice');
        results.push(await tab.text('.notice'));
      }
      const { waiting, failed } = await queue.counts();
      expect(failed).toBe(0);
      expect(results).toEqual([
        expect.stringContaining(`Retried ${waiting} failed`),
        expect.stringContaining(`Discarded ${200 - waiting} failed`),
      ]);
      expect(results.join()).toMatch(/of raced\. Other jobs had been retried or discarded already/);
    });

    it('stops after the request that is under way, and counts that', async () => {
      const queue = await withFailed('stopped', 200);
      const tab = await bench.open('queues?name=stopped');
      await tab.holdMessages(PUTS);
      await confirm(tab, 'Retry');
      await tab.sees('Retrying job 96 of 200.');
      await tab.press('Stop');
      await tab.sees('Stopping after the jobs that were sent already.');
      await tab.releaseMessages();
      await tab.sees('Retried 96 failed jobs of stopped. You have stopped the run.', '.notice');
      expect(await queue.counts()).toMatchObject({ waiting: 96, failed: 104 });
    });

    it('says how many jobs it has retried before a full quota refused one', async () => {
      // A job that returns frees room if its reason was long, and needs a little more if it had none.
      const queue = await withFailed('full', 80, (id) => (id < '0005' ? REASON : ''));
      const quota = QuotaSetRequest.create({ prefix: Buffer.from('full/'), maxBytes: 1n });
      await bench.client.raw.call(quotasService.set, quota);
      const tab = await bench.open('queues?name=full');
      await confirm(tab, 'Retry');
      await tab.sees(/did not finish\..*quota.*still listed/, '.notice.critical');
      const { waiting, failed } = await queue.counts();
      expect(Math.min(waiting, failed)).toBeGreaterThan(0);
      await tab.sees(`Retried ${waiting} failed jobs of full.`, '.notice.critical');
      await confirm(tab, 'Discard');
      await tab.sees(`Discarded ${failed} failed jobs of full.`, '.notice.ok');
    });

    it('finds a pasted ID, and follows a retried job until the queue is empty', async () => {
      const queue = await withFailed('followed', 1);
      const tab = await bench.open('queues?name=followed');
      await tab.fill('[type=search]', '0000 ');
      await tab.lists('td.job .badge', ['Failed']);
      await tab.press('Retry 0000');
      await tab.lists('td.job .badge', ['Waiting', 'No longer failed']);
      await (await queue.take()).done();
      await tab.lists('td.job .badge', ['No longer failed']);
      await tab.lists('.job-counts .figure', ['0', '0', '0', '0', '0']);
    });

    it('shows the whole value of a running job, and says why a retrying one has no reason', async () => {
      const queue = bench.client.queue('details');
      await queue.add('again', { id: 'retrying' });
      await (await queue.take()).retry({ delaySeconds: 3_600 });
      await queue.add(JSON.stringify({ text: 'word '.repeat(100), last: 'the end' }), {
        id: 'long',
      });
      await using _ = await queue.take({ ttlSeconds: 600 });
      const tab = await bench.open('queues?name=details');
      await tab.sees(/retrying again Not stored.*reason only of a job's last attempt/);
      await tab.sees('long {"text":"word word', '[aria-label="Running jobs"]');
      await tab.press('Show the whole value');
      await tab.sees('"last": "the end"', 'dialog');
      expect(await tab.violations()).toEqual([]);
    });

    it("does not take an application's key below held/ for a queue", async () => {
      await write('orders/held/50000/note', 'call the customer');
      const tab = await bench.open('queues?start=orders');
      await tab.sees(/below orders\/ that may be jobs.*No queues, as far as/);
    });

    // This comes last, because it turns authentication on.
    it('retries all jobs for a limited role, and says what a narrower role may not do', async () => {
      const queue = await withFailed('team/mails', 100);
      await withFailed('other/mails', 1);
      const { auth, kv, lease } = bench.client;
      const shared = await lease.grant(600);
      for (const key of ['team/leased', 'secret/leased']) await kv.put(key, '', { lease: shared });
      for (const name of ['root', 'alice']) {
        await auth.users.add(name, name);
        await auth.roles.add(name);
        await auth.users.grantRole(name, name);
      }
      await auth.roles.grantPermission('alice', { keys: prefix('team/'), access: 'readwrite' });
      await auth.roles.grantPermission('alice', { keys: prefix('other/'), access: 'read' });
      await auth.enable();
      const tab = await bench.open('queues?name=team/mails');
      await tab.logIn('alice');
      await confirm(tab, 'Retry');
      await tab.sees('Retried 100 failed jobs of team/mails.', '.notice.ok');
      expect(await queue.counts()).toMatchObject({ waiting: 100, failed: 0 });
      await tab.go('queues?name=other/mails');
      await tab.sees('your roles must allow you to write all keys of this queue');
      expect(await tab.text('main')).not.toContain('Retry all');
      await tab.go('leases');
      await tab.press('Revoke');
      await tab.sees('all of its keys, including some that you may not read', 'dialog');
    });
  });
});
