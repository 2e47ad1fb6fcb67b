// A small service that produces reports. Start it several times: one instance is elected to schedule the reports, and all instances work on them.
// Usage: node reports.mjs NAME [ENDPOINTS]
import { setTimeout as sleep } from 'node:timers/promises';
import { Client, json, KvError, prefix } from '@kv/client';

const [name = `instance-${process.pid}`, endpoints = '127.0.0.1:2379'] = process.argv.slice(2);
/** After a crash, other instances take over the leadership and the job of this one within about this time. */
const TTL_SECONDS = 3;

const client = await Client.open({ endpoints: endpoints.split(',') });
const app = client.namespace('reports/').withCodec(json());
const queue = app.queue('queue');

// The cache follows the settings, so an operator can change them while the service runs.
const settings = app.namespace('config/').cache(prefix(''));

function setting(key, isValid, fallback) {
  try {
    const value = settings.get(key)?.value ?? fallback;
    if (isValid(value)) return value;
  } catch (error) {
    if (error.code !== 'codec') throw error;
  }
  console.error(`${name}: the setting ${key} is invalid, using ${fallback}`);
  return fallback;
}

/** Runs on the leader only: adds a job for each interval of the clock, until the term ends. */
async function schedule(term) {
  while (term.isHeld) {
    const intervalMs = setting('interval-ms', (ms) => Number.isInteger(ms) && ms >= 50, 2_000);
    const timeMs = Date.now() - (Date.now() % intervalMs);
    // The id names the interval, so a new leader does not add a job that is still in the queue.
    await queue.add({ timeMs }, { id: String(timeMs) }).catch(report);
    const waitMs = Math.max(0, timeMs + intervalMs - Date.now());
    await sleep(waitMs, undefined, { signal: term.signal }).catch(() => undefined);
  }
}

async function lead() {
  for await (const term of app.election('leader').terms(name, { ttlSeconds: TTL_SECONDS })) {
    console.log(`${name} is the leader`);
    await schedule(term);
  }
}

async function work() {
  for await (const job of queue.consume({ ttlSeconds: TTL_SECONDS })) {
    try {
      const title = setting('title', (value) => typeof value === 'string', 'Sales');
      const text = `${title} at ${new Date(job.value.timeMs).toISOString()}`;
      // A job can run more than once. This write does no harm when it is repeated, and happens only while this instance has the job.
      await job.put('latest', text);
      await job.done();
      console.log(`${name} wrote "${text}"`);
    } catch (error) {
      // The job returns to the queue, and is set aside if it keeps failing.
      report(error);
    }
  }
}

function report(error) {
  if (error instanceof KvError && error.code === 'closed') return;
  console.error(`${name}: ${error.message}`);
}

// Closing the client ends both loops, and hands the leadership and the current job to other instances at once.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void client.close());
try {
  await settings.ready;
  console.log(`${name} has started`);
  await Promise.all([lead(), work()]);
} catch (error) {
  if (!client.raw.isClosed) throw error;
} finally {
  await client.close();
}
console.log(`${name} has stopped`);
