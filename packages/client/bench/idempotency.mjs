// Measures how much more CPU time a put costs the member with an idempotency key than without. Linux only; build first.
//   node packages/client/bench/idempotency.mjs [--rounds 15] [--callers 100,1] [--max-bytes 16777216] [--port 23790] [-- MEMBER_FLAGS]
// Two clients that differ only in `exactlyOnce` write to one member in alternating rounds. The results are first filled to their limit, so
// that every measured put with a key also pays for an eviction. The CPU time is that of all the member's threads.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { Client } from '../dist/index.js';

/**
 * Rounds have a fixed number of puts, so that a busy machine does not shorten the warm-up or change the work that is compared. With many
 * callers a round spans several checkpoints and garbage collections; in a shorter one, a single one of them would decide the ratio.
 */
const PUTS_PER_CALLER = 400;
const ROUND_PUTS_MIN = 1000;
/** The time for the member to store what a round has written, so that the work counts for that round. */
const SETTLE_MS = 150;
const WARM_UP_ROUNDS = 6;
const KEYS = 100_000;
const VALUE = new Uint8Array(256);

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: 'string', default: '15' },
    callers: { type: 'string', default: '100,1' },
    'max-bytes': { type: 'string', default: '16777216' },
    port: { type: 'string', default: '23790' },
  },
});
const url = `http://127.0.0.1:${values.port}`;
const folder = mkdtempSync(join(tmpdir(), 'kv-bench-'));
const member = spawn(
  join(import.meta.dirname, '../../../bin/etcd'),
  [
    `--data-dir=${join(folder, 'data')}`,
    `--listen-client-urls=${url}`,
    `--advertise-client-urls=${url}`,
    `--listen-peer-urls=http://127.0.0.1:${Number(values.port) + 1}`,
    '--idempotency-keys=1h',
    `--idempotency-keys-max-bytes=${values['max-bytes']}`,
    '--log-level=error',
    ...positionals,
  ],
  { stdio: 'inherit' },
);
const exited = once(member, 'exit');

function cpuUs() {
  const tasks = `/proc/${member.pid}/task`;
  const nsOf = (task) => Number(readFileSync(`${tasks}/${task}/schedstat`, 'utf8').split(' ')[0]);
  return readdirSync(tasks).reduce((sum, task) => sum + nsOf(task), 0) / 1000;
}

async function metric(name) {
  const text = await (await fetch(`${url}/metrics`)).text();
  return Number(new RegExp(`^kv_idempotency_${name}_total (\\S+)$`, 'm').exec(text)[1]);
}

let written = 0;

/** Returns the member's CPU time per put, in microseconds. */
async function round(client, callers) {
  const before = { cpuUs: cpuUs(), written };
  const end = written + Math.max(ROUND_PUTS_MIN, callers * PUTS_PER_CALLER);
  const caller = async () => {
    while (written < end) {
      await client.kv.put(String(written++ % KEYS).padStart(32, 'k'), VALUE);
    }
  };
  await Promise.all(Array.from({ length: callers }, caller));
  await delay(SETTLE_MS);
  return (cpuUs() - before.cpuUs) / (written - before.written);
}

const quantile = (list, part) => list.toSorted((a, b) => a - b)[Math.floor(list.length * part)];

const options = { endpoints: [url], timeoutMs: 30_000 };
const plain = await Client.open({ ...options, exactlyOnce: false });
const keyed = await Client.open(options);
try {
  await plain.kv.put('ready', '');
  while ((await metric('early_evictions')) === 0) await round(keyed, 256);
  for (const callers of values.callers.split(',').map(Number)) {
    const evicted = await metric('early_evictions');
    const pairs = [];
    for (let n = -WARM_UP_ROUNDS; n < Number(values.rounds); n++) {
      const us = new Map();
      for (const client of n % 2 === 0 ? [plain, keyed] : [keyed, plain]) {
        us.set(client, await round(client, callers));
      }
      if (n >= 0) pairs.push({ without: us.get(plain), withKey: us.get(keyed) });
    }
    const median = (name) =>
      quantile(
        pairs.map((pair) => pair[name]),
        0.5,
      ).toFixed(1);
    const ratio = (part) =>
      quantile(
        pairs.map((pair) => pair.withKey / pair.without),
        part,
      ).toFixed(3);
    console.log(
      `${callers} callers: ${median('without')} us without a key, ${median('withKey')} us with one; ` +
        `ratio ${ratio(0.5)} (quartiles ${ratio(0.25)} to ${ratio(0.75)}); ` +
        `${(await metric('early_evictions')) - evicted} results evicted`,
    );
  }
} finally {
  await Promise.all([plain.close(), keyed.close()]);
  member.kill();
  await exited;
  rmSync(folder, { recursive: true });
}
