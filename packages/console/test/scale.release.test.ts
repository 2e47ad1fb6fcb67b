/**
 * Goal: a million keys do not stall the page. Method: browse them while Chromium traces the CPU time of each task, which does not depend on
 * how busy the machine is.
 */
import { put, range } from '@kv/client';
import { needs } from '@kv/harness';
import type { Page } from 'puppeteer-core';
import { beforeAll, describe, expect, it } from 'vitest';
import { needChromium } from '../../client/test/browser/chromium.js';
import { useBench } from './bench.js';

const KEYS = 1_000_000;
const BATCH_KEYS = 10_000;
const TASK_MS_MAX = 500;

const padded = (number: number, digits: number): string => String(number).padStart(digits, '0');

/** Half of the keys are in one folder, and the others in 500 folders. */
const keyOf = (at: number): string =>
  at < KEYS / 2
    ? `/flat/${padded(at, 6)}`
    : `/nested/${Math.floor(at / 1000)}/${padded(at % 1000, 3)}`;

async function longestTaskMs(page: Page, work: () => Promise<void>): Promise<number> {
  await page.tracing.start({ categories: ['-*', 'disabled-by-default-devtools.timeline'] });
  await work();
  const { traceEvents } = JSON.parse(Buffer.from((await page.tracing.stop()) ?? []).toString()) as {
    traceEvents: {
      name: string;
      pid: number;
      tid: number;
      tdur?: number;
      args: { name?: string };
    }[];
  };
  const threads = new Set(
    traceEvents
      .filter(({ args }) => args.name === 'CrRendererMain')
      .map(({ pid, tid }) => `${pid} ${tid}`),
  );
  const tasks = traceEvents.filter(
    ({ name, pid, tid }) => name === 'RunTask' && threads.has(`${pid} ${tid}`),
  );
  expect(tasks.length).toBeGreaterThan(10);
  return tasks.reduce((longest, { tdur = 0 }) => Math.max(longest, tdur / 1000), 0);
}

describe('the console on a million keys', needs(needChromium()), () => {
  const bench = useBench([`--max-txn-ops=${BATCH_KEYS}`]);

  beforeAll(async () => {
    for (let from = 0; from < KEYS; from += BATCH_KEYS) {
      const puts = Array.from({ length: BATCH_KEYS }, (_, at) => put(keyOf(from + at), 'v'));
      await bench.client.txn.then(...puts).commit();
    }
  }, 600_000);

  it('browses and searches without a long task', async () => {
    const tab = await bench.open('keys');
    const longestMs = await longestTaskMs(tab.page, async () => {
      await tab.lists('.row', ['/ 1,000,000 keys', 'flat/ 500,000 keys', 'nested/ 500,000 keys']);
      await tab.sees(/\/nested\/990\/000 .*and 9,996 more keys/, '.feed');
      await tab.press('nested/');
      await tab.sees('599/ 1,000 keys Show more', '[role=tree]');
      await tab.press('flat/');
      await tab.sees('000099 Show more', '[role=tree]');
      await tab.press('Show more');
      await tab.sees('000199 Show more', '[role=tree]');
      await tab.go('keys?key=/flat/456789');
      await tab.lists('[aria-selected=true]', ['456789']);
      expect((await tab.texts('.row')).length).toBeLessThan(300);
      await tab.fill('[type=search]', '/nested/999/99');
      await tab.sees('/nested/999/999', '.matches');
      await tab.fill('[type=search]', 'AT/02345');
      await tab.sees('/flat/023459', '.matches');
    });
    expect(longestMs).toBeLessThan(TASK_MS_MAX);
  }, 600_000);

  it('does not send a large plan as one request, even where the member would take it', async () => {
    const { revision } = await bench.client.kv.delete(range('/flat/000000', '/flat/001001'));
    // This spares the feed reading the revisions that loaded the store.
    await bench.client.kv.compact(revision - 1);
    const tab = await bench.open('changes?prefix=/flat/00');
    await tab.press(`Undo revision ${revision}`);
    await tab.sees(/Create 1,001.*This plan is not atomic/);
  });

  it('shows a large value and its difference without a long task', async () => {
    const items = Array.from({ length: 30_000 }, (_, id) => ({ id, name: `item ${id}` }));
    await bench.client.kv.put('large', JSON.stringify(items));
    await bench.client.kv.put(
      'large',
      JSON.stringify(items.with(20_000, { id: 0, name: 'changed' })),
    );
    const tab = await bench.open('locks');
    const longestMs = await longestTaskMs(tab.page, async () => {
      await tab.go('keys?key=large');
      await tab.sees(/"item 0".*Show more$/, '.code');
      await tab.press('History');
      await tab.sees('"name": "changed"', '.added');
    });
    expect(longestMs).toBeLessThan(2 * TASK_MS_MAX);
  });
});
