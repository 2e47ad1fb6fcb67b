// Measures how much more CPU time a put costs the member with an idempotency key than without. Linux only; build first.
//   node packages/client/bench/idempotency.mjs [--rounds 9] [--callers 100,10,1] [--max-bytes 16777216] [-- MEMBER_FLAGS]
// Two clients that differ only in `exactlyOnce` write to two members with the same flags. So each member pays for its own garbage and
// checkpoints, whenever they happen, and the clients can take turns faster than the speed of a shared machine changes. The results are
// first filled to their limit, so that every measured put with a key also pays for an eviction. The CPU time is that of all threads.
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { BIN, Member } from '@kv/harness';
import { Client } from '../dist/index.js';

/** Turns have a fixed number of puts, so that a busy machine does not change the work that is compared. */
const TURN_PUTS_PER_CALLER = 40;
const TURN_PUTS_MIN = 200;
/** With many callers a round spans several checkpoints and garbage collections. In a shorter one, a single one would decide the ratio. */
const ROUND_TURNS = 20;
const WARM_UP_ROUNDS = 2;
const KEYS = 100_000;
const VALUE = new Uint8Array(256);

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    rounds: { type: 'string', default: '9' },
    callers: { type: 'string', default: '100,10,1' },
    'max-bytes': { type: 'string', default: '16777216' },
  },
});

/** Starts a member and connects a client to it. `stack` stops both. */
async function open(stack, exactlyOnce) {
  const args = [
    '--idempotency-keys=1h',
    `--idempotency-keys-max-bytes=${values['max-bytes']}`,
    '--log-level=error',
    ...positionals,
  ];
  const member = stack.use(
    await Member.create({ program: join(BIN, 'etcd'), args, env: process.env, warmsUp: true }),
  );
  const { child, pid } = member.launch();
  child.stderr.pipe(process.stderr);
  stack.defer(() => member.stop());
  const url = member.clientUrl;
  const client = await Client.open({ endpoints: [url], timeoutMs: 30_000, exactlyOnce });
  stack.defer(() => client.close());
  await client.kv.put('ready', '');
  return { url, pid, client, written: 0 };
}

function cpuUs({ pid }) {
  const tasks = `/proc/${pid}/task`;
  const nsOf = (task) => Number(readFileSync(`${tasks}/${task}/schedstat`, 'utf8').split(' ')[0]);
  return readdirSync(tasks).reduce((sum, task) => sum + nsOf(task), 0) / 1000;
}

async function evictions({ url }) {
  const text = await (await fetch(`${url}/metrics`)).text();
  return Number(/^kv_idempotency_early_evictions_total (\S+)$/m.exec(text)[1]);
}

const putsPerTurn = (callers) => Math.max(TURN_PUTS_MIN, callers * TURN_PUTS_PER_CALLER);

async function turn(side, callers) {
  const end = side.written + putsPerTurn(callers);
  const caller = async () => {
    while (side.written < end) {
      await side.client.kv.put(String(side.written++ % KEYS).padStart(32, 'k'), VALUE);
    }
  };
  await Promise.all(Array.from({ length: callers }, caller));
}

/** Returns the CPU time per put of each member, in microseconds. */
async function round(sides, callers) {
  const before = sides.map(cpuUs);
  for (let n = 0; n < ROUND_TURNS; n++) {
    for (const side of sides) await turn(side, callers);
  }
  const puts = ROUND_TURNS * putsPerTurn(callers);
  return sides.map((side, n) => (cpuUs(side) - before[n]) / puts);
}

const quantile = (list, part) => list.toSorted((a, b) => a - b)[Math.floor(list.length * part)];

await using stack = new AsyncDisposableStack();
const sides = [await open(stack, false), await open(stack, true)];
const [, keyed] = sides;
while ((await evictions(keyed)) === 0) await round(sides, 100);
for (const callers of values.callers.split(',').map(Number)) {
  for (let n = 0; n < WARM_UP_ROUNDS; n++) await round(sides, callers);
  const evicted = await evictions(keyed);
  const pairs = [];
  for (let n = 0; n < Number(values.rounds); n++) pairs.push(await round(sides, callers));
  const [without, withKey] = sides.map((_, n) => pairs.map((pair) => pair[n]));
  const ratios = pairs.map((pair) => pair[1] / pair[0]);
  const median = (list) => quantile(list, 0.5).toFixed(1);
  const ratio = (part) => quantile(ratios, part).toFixed(3);
  console.log(
    `${callers} callers: ${median(without)} us without a key, ${median(withKey)} us with one; ` +
      `ratio ${ratio(0.5)} (quartiles ${ratio(0.25)} to ${ratio(0.75)}); ` +
      `${(await evictions(keyed)) - evicted} results evicted`,
  );
}
