// Measures the CPU time that the counters of `kvctl top` add to one operation. A comparison of whole members cannot resolve that, because
// their CPU time varies by more than the counters cost. Run `npm run build` first, then `node packages/member/bench/top.mjs`.
import { systemRandom } from '@kv/base';
import { countTraffic } from '../dist/services/kv/count-traffic.js';
import { DEFAULT_GROUPING } from '../dist/pipeline/traffic/grouping.js';
import { Tally } from '../dist/pipeline/traffic/tally.js';
import { Traffic } from '../dist/pipeline/traffic/traffic.js';
import { Viewer } from '../dist/pipeline/traffic/viewer.js';

const OPERATIONS = 600_000;
const ROUNDS = 5;

// Keys and addresses come out of buffers, as they do in a member, so that V8 holds them as flat strings.
const flat = (text) => Buffer.from(text).toString('latin1');
const value = new Uint8Array(256);
const puts = Array.from({ length: 1000 }, (_, n) => ({
  type: 'put',
  key: flat(`/registry/resource${n % 40}/namespace${n % 7}/object-${n}`),
  value,
}));
const calls = Array.from({ length: 50 }, (_, n) => ({
  peer: { address: flat(`10.0.0.${n}:40000`) },
  caller: { user: flat(`user${n % 5}`) },
}));
const outcome = { type: 'put' };

/** Returns the nanoseconds for each operation, with the sampling that this many operations a second lead to. */
function measure(viewers, perSecond) {
  let endPeriod = () => {};
  const clock = { every: (_, callback) => void (endPeriod = callback) };
  const traffic = new Traffic(clock, systemRandom);
  const viewer = new Viewer({ isEnabled: false }, undefined);
  for (let n = 0; n < viewers; n++) traffic.open(new Tally(DEFAULT_GROUPING, viewer));
  const before = process.cpuUsage();
  for (let n = 1; n <= OPERATIONS; n++) {
    if (traffic.isOn) countTraffic(traffic, calls[n % 50], puts[n % 1000], outcome);
    if (n % perSecond === 0) endPeriod();
  }
  const { user, system } = process.cpuUsage(before);
  return (1000 * (user + system)) / OPERATIONS;
}

for (const viewers of [0, 1, 4, 32]) {
  const cells = [500, 5000, 50_000].map((perSecond) => {
    const rounds = Array.from({ length: ROUNDS }, () => measure(viewers, perSecond));
    return `${rounds.sort((a, b) => a - b)[ROUNDS >> 1].toFixed(0)} ns at ${perSecond}/s`;
  });
  process.stdout.write(`${viewers} viewers: ${cells.join(', ')}\n`);
}
