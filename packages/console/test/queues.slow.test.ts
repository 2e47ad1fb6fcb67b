/** Goal: the view of queues shows and changes what the client library has stored. Method: the library fills a queue, and checks the console's writes. */
import type { Queue } from '@kv/client';
import { needs } from '@kv/harness';
import { describe, expect, it } from 'vitest';
import { needChromium } from '../../client/test/browser/chromium.js';
import { useBench } from './bench.js';

async function fail(queue: Queue, id: string, value: string, reason: unknown): Promise<void> {
  await queue.add(value, { id });
  await (await queue.take({ attemptsMax: 1 })).fail(reason);
}

describe('the view of queues', needs(needChromium()), () => {
  const bench = useBench();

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
    await tab.sees(`${job.id} web-2`, '[aria-label="Running jobs"]');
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
    await expect.poll(() => tab.text('[aria-label="Failed jobs"]')).not.toContain('first');
    await tab.press('Retry x');
    const job = await queue.take();
    expect([job.id, job.text(), job.attempt]).toEqual(['x', 'second', 1]);
    await job.done();
    expect(await bench.client.kv.count({ prefix: 'twice/' })).toBe(0);
  });

  it('retries all failed jobs, and offers no action for a key that no queue wrote', async () => {
    const queue = bench.client.queue('payments');
    for (const id of ['a', 'b']) await fail(queue, id, id, 'declined');
    await bench.client.kv.put('payments/failed/20417/receipt', 'mine');
    const tab = await bench.open('queues?name=payments');
    await tab.sees('receipt mine Not recorded', '[aria-label="Failed jobs"]');
    expect((await tab.text('[aria-label="Failed jobs"]')).match(/Retry/g)).toHaveLength(2);
    await tab.press('Retry all');
    await tab.press('Retry jobs');
    await expect.poll(() => queue.size()).toBe(2);
    expect(await queue.failed()).toMatchObject([{ id: 'receipt' }]);
  });

  it('marks a schedule that nothing runs, and deletes it', async () => {
    const key = 'old/schedules/hourly';
    await (
      await bench.client.queue('old').schedule('hourly', { everySeconds: 3_600, value: '' })
    ).close();
    await bench.client.kv.update(key, (_old, kv) =>
      JSON.stringify({ ...(kv?.json() as object), nextMs: 0 }),
    );
    const tab = await bench.open('queues?name=old');
    await tab.sees('Overdue', '.badge');
    await tab.press('Delete schedule hourly');
    await tab.press('Delete schedule');
    await expect.poll(() => bench.client.kv.find(key)).toBeUndefined();
  });
});
