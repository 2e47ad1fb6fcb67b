/** The driver of `@kv/client`, with its default settings. */
import { Client, type LeaseSession } from '@kv/client';
import { drive, job, type Report } from './node-driver.js';

const POLL_MS = 250;
const START_MS_MAX = 60_000;

function open(endpoints: readonly string[]): Promise<Client> {
  const { authorityFile: caFile, certFile, keyFile } = job.tls;
  return Client.open({ endpoints, tls: { caFile, certFile, keyFile }, timeoutMs: job.limitMs });
}

/** A session has no event for a renewal, but its remaining time then grows. */
function reportRenewals(lease: LeaseSession, report: Report): void {
  let remainingMs = 0;
  setInterval(() => {
    if (lease.remainingMs > remainingMs) report('renewed');
    remainingMs = lease.remainingMs;
  }, POLL_MS);
  void lease.lost.then((error) => {
    report('leaseLost', error);
  });
}

async function reportEvents(watch: AsyncIterable<unknown>, report: Report): Promise<void> {
  try {
    for await (const _ of watch) report('event');
    report('watchEnded');
  } catch (error) {
    report('watchEnded', error);
  }
}

await drive({
  async connect(urls) {
    const { kv } = await open(urls);
    return [() => kv.put(job.requestKey, 'value'), () => kv.find(job.requestKey)];
  },
  async startSession({ urls }, report) {
    const client = await open(urls.slice(0, 1));
    reportRenewals(
      await client.lease.session(job.leaseSeconds, { timeoutMs: START_MS_MAX }),
      report,
    );
    const watch = client.watch(job.watchKey);
    void reportEvents(watch, report);
    await watch.created();
    // The member list has the other endpoints.
    if (urls.length > 1) await client.sync();
  },
});
