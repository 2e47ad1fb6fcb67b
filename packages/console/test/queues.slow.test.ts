/** Goal: the view of queues shows and changes what the client library has stored. Method: the library fills a queue, and checks the console's writes. */
import { put, type Queue } from '@kv/client';
import { needs } from '@kv/harness';
import { describe, expect, it } from 'vitest';
import { needChromium } from '../../client/test/browser/chromium.js';
import { PUTS, useBench } from './bench.js';

async function fail(queue: Queue, id: string, value: string, reason: unknown): Promise<void> {
  await queue.add(value, { id });
  await (await queue.take({ attemptsMax: 1 })).fail(reason);
}

describe('the view of queues', needs(needChromium()), () => {
  const bench = useBench(['--max-txn-ops=5000']);

  it('shows counts, holders, reasons and the next run', async () => {
    const mails = bench.client.queue('shop/mails');
    await fail(mails, 'invoice-7', '{"to":"anna"}', new Error('<b>mailbox</b> is full'));
    for (const id of ['a', 'b', 'c']) await mails.add(id, { id });
    await mails.add('later', { delaySeconds: 3_600 });
    await using job = await mails.take({ value: 'web-2', ttlSeconds: 600 });
    await using schedule = await mails.schedule('digest', {
      cron: '0 0 29 2 *',
      timeZone: 'Asia/Tokyo',
      value: '',
    });

    const tab = await bench.open('queues');
    await tab.sees('shop/mails 2 1 0 1 1', '[aria-label="Jobs by queue"]');
    await tab.sees('0 0 29 2 * Asia/Tokyo None yet', '[aria-label=Schedules]');
    const [shown = ''] = /\d{4}-\S+/.exec(await tab.text('[aria-label=Schedules]')) ?? [];
    expect(new Date(shown)).toEqual(schedule.nextRun);
    await tab.press('shop/mails');
    await tab.sees(`${job.id} ${job.text()} web-2`, '[aria-label="Running jobs"]');
    await tab.sees(
      'invoice-7 {"to":"anna"} Error: <b>mailbox</b> is full',
      '[aria-label="Failed jobs"]',
    );
  });

  it('retries and discards failed jobs, also two with one ID', async () => {
    const queue = bench.client.queue('twice');
    await fail(queue, 'x', 'first', 'one');
    await fail(queue, 'x', 'second', 'two');
    await queue.add('third', { id: 'x' });
    const tab = await bench.open('queues?name=twice');
    await tab.press('Retry x');
    await tab.sees('A job with this ID is in the queue');
    await (await queue.take()).done();

    await tab.press('Discard x');
    await tab.press('Discard job');
    await tab.sees(/first one \S+ 50000 Discarded x\./, '[aria-label="Failed jobs"]');
    await tab.press('Retry x');
    const job = await queue.take();
    expect([job.id, job.text(), job.attempt]).toEqual(['x', 'second', 1]);
    await job.done();
    expect(await bench.client.kv.count({ prefix: 'twice/' })).toBe(0);
  });

  it('keeps the progress, the button Stop and the result of a run while another view is open', async () => {
    const queue = bench.client.queue('left');
    await fail(queue, 'x', 'first', 'one');
    const tab = await bench.open('queues?name=left');
    await tab.holdMessages(PUTS);
    await tab.press('Retry all');
    await tab.press('Retry jobs');
    await tab.sees('Retrying job 1 of 1.');
    await tab.go('missing');
    await tab.sees('Not found', 'h1');
    expect(await tab.asksBeforeLeaving()).toBe(true);
    await tab.back();
    await tab.sees('Retrying job 1 of 1. Stop', '.notice');
    await tab.lists('.card-about [aria-disabled=true]', ['Retry all', 'Discard all']);
    await tab.go('missing');
    await tab.sees('Not found', 'h1');
    await tab.releaseMessages();
    await tab.sees('Retried 1 failed job of left.');
    expect(await tab.asksBeforeLeaving()).toBe(false);
    await tab.back();
    await tab.sees('Retried 1 failed job of left.', '.notice.ok');
    await (await queue.take()).done();
  });

  it('retries all failed jobs, and offers no action for a key that no queue wrote', async () => {
    const queue = bench.client.queue('payments');
    for (const id of ['a', 'b']) await fail(queue, id, id, 'declined');
    await bench.client.kv.put('payments/failed/20417/receipt', 'mine');
    await bench.client.kv.put('payments/failed/mine', 'mine');
    const tab = await bench.open('queues?name=payments');
    await tab.sees(/Failed 2 .*This leaves out 2 keys without the record of a failure/);
    expect(await tab.text()).not.toContain('receipt');
    expect((await tab.text('[aria-label="Failed jobs"]')).match(/Retry/g)).toHaveLength(2);
    await tab.press('Retry all');
    await tab.press('Retry jobs');
    await tab.sees('Retried 2 failed jobs of payments.');
    expect(await queue.size()).toBe(2);
    expect(await queue.failed()).toMatchObject([{ id: 'receipt' }]);
  });

  it('finds a queue behind many other keys, and takes no other keys for one', async () => {
    const { client } = bench;
    await client.txn
      .then(...Array.from({ length: 3000 }, (_, at) => put(`far/a/${at}`, '')))
      .commit();
    await client.kv.put('far/a/z/schedules/monday', 'gym');
    await client.kv.put('far/shop/items/10001/name', 'chair');
    await client.kv.put('far/shop/failed/20417/receipt', 'mine');
    await client.queue('far/a/z/jobs').add('x');
    const tab = await bench.open('queues?start=far/');
    await tab.lists('[aria-label="Jobs by queue"] a', ['far/a/z/jobs']);
    expect(await tab.texts('.gap')).toEqual([expect.stringContaining('below far/shop/ that may')]);
    for (const name of ['far/shop', 'misspelled']) {
      await tab.go(`queues?name=${name}`);
      await tab.sees(new RegExp(`Queue ${name} .*No jobs or schedules`));
    }
  });

  it('does not deny a queue whose keys may also be those of an application', async () => {
    // A producer that may write only the inbox leaves the first key, and a failure under a full quota the second.
    await bench.client.kv.put('unsure/inbox/items/00005/a', 'job');
    await bench.client.kv.put('unsure/full/failed/50000/a', 'job');
    await bench.client.kv.put('unsure/shop/items/7', 'chair');
    const tab = await bench.open('queues?start=unsure/');
    await tab.sees(/below unsure\/full\/, unsure\/inbox\/ that may be jobs.*No queues, as far as/);
    for (const name of ['unsure/inbox', 'unsure/full']) {
      await tab.go(`queues?name=${name}`);
      await tab.sees(new RegExp(`Queue ${name} .*below ${name}/ that may be jobs.*as far as`));
    }
    await tab.go('queues?name=unsure/shop');
    await tab.sees(/Queue unsure\/shop .*No jobs or schedules A queue has no keys/);
  });

  it('lists the jobs of every state, and finds each by its ID', async () => {
    const queue = bench.client.queue('states');
    await fail(queue, 'f', 'broken', 'why');
    await queue.add('again', { id: 'r', priority: 7 });
    await (await queue.take()).retry({ delaySeconds: 3_600 });
    await queue.add('busy', { id: 'a' });
    await using _ = await queue.take({ value: 'web-1', ttlSeconds: 600 });
    await queue.add('next', { id: 'w', priority: 90_000 });
    await queue.add('later', { id: 'd', delaySeconds: 3_600, priority: 3 });
    const tab = await bench.open('queues?name=states');
    await tab.lists('td.job', ['f broken', 'a busy', 'r again', 'w next', 'd later']);
    await tab.press('Delayed');
    await tab.lists('td.job', ['d later']);
    for (const found of [
      'f Failed broken',
      'a Running busy',
      'r Retrying again',
      'w Waiting next',
      'd Delayed later',
    ]) {
      await tab.fill('[type=search]', found.charAt(0));
      await tab.lists('td.job', [found]);
    }
    await tab.fill('[type=search]', 'other');
    await tab.sees('No jobs with this ID');
  });

  it('takes quick clicks on many rows, and shows each result in its row', async () => {
    const queue = bench.client.queue('quick');
    const ids = ['a', 'b', 'c', 'd', 'e', 'f'];
    for (const id of ids) await fail(queue, id, '', 'why');
    const tab = await bench.open('queues?name=quick&state=failed');
    await tab.lists('td.job', ids);
    await queue.add('', { id: 'e' });
    await tab.page.$$eval('.job-actions :first-child', (buttons) => {
      for (const button of buttons.slice(0, 5)) (button as HTMLElement).click();
    });
    await tab.lists('.result', [
      ...['a', 'b', 'c', 'd'].map((id) => `Retried ${id}.`),
      'A job with this ID is in the queue. Retry e when that has finished.',
      '',
    ]);
    await tab.lists('.job-actions :first-child:is(button)', ['Retry', 'Retry']);
    expect(await queue.counts()).toMatchObject({ waiting: 5, failed: 2 });
  });

  it('marks a schedule that nothing runs, and deletes it', async () => {
    const key = 'old/schedules/hourly';
    await (
      await bench.client.queue('old').schedule('hourly', { everySeconds: 88_200, value: '' })
    ).close();
    await bench.client.kv.update(key, (_old, kv) =>
      JSON.stringify({ ...(kv?.json() as object), nextMs: 0 }),
    );
    const tab = await bench.open('queues?name=old');
    await tab.sees(/Last job added.*Every 1 d 30 min .*Overdue/, '[aria-label=Schedules]');
    await tab.press('Delete schedule hourly');
    await tab.press('Delete schedule');
    await expect.poll(() => bench.client.kv.find(key)).toBeUndefined();
  });
});
