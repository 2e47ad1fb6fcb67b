// Measures which share of a put's CPU time goes into the detection of damage. Build first.
//   node packages/member/bench/detection.mjs [--seconds 20] [--callers 100]
// Detection cannot be switched off, so three members are profiled while they take puts. A sample counts if its stack passes through the
// digest, the comparison, the scrub or the rollback guard. The share is one of the main thread's busy time, so other threads only lower it.
import { once } from 'node:events';
import { parseArgs } from 'node:util';
import { Cluster, freePorts } from '@kv/harness';
import { Client } from '../../client/dist/index.js';

const DETECTION = /\/(content-digest\.js|scrub\.js|tasks\/integrity\/|replication\/rollback\/)/;
/** The guard passes every message on to the transport, whose work does not count. */
const RELAY = /rollback-guard\.js/;
const WARM_UP_SECONDS = 10;
const VALUE = new Uint8Array(256);
const KEYS = 100_000;

const { values } = parseArgs({
  options: {
    seconds: { type: 'string', default: '20' },
    callers: { type: 'string', default: '100' },
  },
});
const inspectors = (await freePorts(3)).map((port) => `127.0.0.1:${port}`);
await using cluster = await Cluster.start({
  members: inspectors.map((address) => ({ nodeArgs: [`--inspect=${address}`] })),
  warmsUp: true,
});

let written = 0;

async function write(client, seconds) {
  const endMs = performance.now() + seconds * 1000;
  const caller = async () => {
    while (performance.now() < endMs) await client.kv.put(`key-${written++ % KEYS}`, VALUE);
  };
  await Promise.all(Array.from({ length: Number(values.callers) }, caller));
}

/** Starts the profiler of a member. Returns a function that stops it and resolves with the profile. */
async function profile(inspector) {
  const [{ webSocketDebuggerUrl }] = await (await fetch(`http://${inspector}/json`)).json();
  const socket = new globalThis.WebSocket(webSocketDebuggerUrl);
  await once(socket, 'open');
  const call = async (method) => {
    socket.send(JSON.stringify({ id: 1, method }));
    const [{ data }] = await once(socket, 'message');
    return JSON.parse(data).result;
  };
  await call('Profiler.enable');
  await call('Profiler.start');
  return async () => {
    const result = await call('Profiler.stop');
    socket.close();
    return result.profile;
  };
}

function countSamples({ nodes }) {
  const byId = new Map(nodes.map((node) => [node.id, node]));
  const counts = { busy: 0, detection: 0 };
  const visit = ({ callFrame, hitCount, children = [] }, isInside) => {
    const counted = isInside || DETECTION.test(callFrame.url);
    if (callFrame.functionName !== '(idle)') counts.busy += hitCount;
    if (counted) counts.detection += hitCount;
    for (const id of children) visit(byId.get(id), counted && !RELAY.test(callFrame.url));
  };
  visit(nodes[0], false);
  return counts;
}

const client = await Client.open({
  endpoints: cluster.clientUrls,
  timeoutMs: 60_000,
});
try {
  await client.kv.put('ready', '');
  await write(client, WARM_UP_SECONDS);
  const stops = await Promise.all(inspectors.map(profile));
  const before = written;
  await write(client, Number(values.seconds));
  console.log(`${written - before} puts from ${values.callers} callers`);
  for (const [n, stop] of stops.entries()) {
    const { busy, detection } = countSamples(await stop());
    console.log(
      `${cluster.member(n).name}: ${((100 * detection) / busy).toFixed(2)} % of ${busy} samples`,
    );
  }
} finally {
  await client.close();
}
