/**
 * Goal: a call that waits keeps no memory that the budget does not count. Method: twenty calls each send or receive a megabyte and then
 * wait. The growth of the member's memory after a full garbage collection is compared with the growth of its budget.
 * Promise: bounded
 */
import { once } from 'node:events';
import { request } from 'node:http';
import { connect } from 'node:http2';
import { DaemonProcess, memberArgs, need, needs, temporaryDirectory } from '@kv/harness';
import {
  CampaignRequest,
  LeaderRequest,
  LeaseGrantRequest,
  LockRequest,
  PutRequest,
} from '@kv/proto';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { Channel } from './polite-client.js';
import { grpcMessage } from './raw-connection.js';
import { encode } from './requests.js';

const CALLS = 20;
const MEGABYTE = Buffer.alloc(1_000_000, 'v');
const WAIT = { timeout: 30_000 };

/** Makes the member print its live memory when it gets SIGURG. The second collection follows the freeing of buffers. */
const PROBE = `process.on('SIGURG', () => {
  gc();
  setImmediate(() => {
    gc();
    const { heapUsed, external } = process.memoryUsage();
    console.log(heapUsed + external);
  });
});`;

const directory = temporaryDirectory();
let daemon: DaemonProcess;
let address: string;
let channel: Channel;

const base64 = (data: string | Buffer): string => Buffer.from(data).toString('base64');

async function put(key: string, value: Buffer, lease = 0n): Promise<void> {
  await channel.call('KV/Put', encode(PutRequest, { key: Buffer.from(key), value, lease }));
}

async function metric(name: string): Promise<number> {
  const page = await (await fetch(`http://${address}/metrics`)).text();
  return Number(new RegExp(`^${name} (\\S+)`, 'm').exec(page)?.[1]);
}

async function uncountedBytes(): Promise<number> {
  daemon.stdout = '';
  daemon.child.kill('SIGURG');
  await vi.waitUntil(() => daemon.stdout.endsWith('\n'), WAIT);
  return Number(daemon.stdout) - (await metric('kv_client_memory_used_bytes'));
}

/** Opens a gRPC call that ends with the test, and reads whatever it receives. */
function grpc(path: string, message: Uint8Array): { receivedBytes: number } {
  const session = connect(`http://${address}`).on('error', () => undefined);
  onTestFinished(() => {
    session.destroy();
  });
  const seen = { receivedBytes: 0 };
  session
    .request({ ':method': 'POST', ':path': path, 'content-type': 'application/grpc' })
    .on('error', () => undefined)
    .on('data', (bytes: Buffer) => (seen.receivedBytes += bytes.length))
    .end(grpcMessage(message));
  return seen;
}

/** Sends one message on a JSON stream that ends with the test, and waits for the first response. */
async function json(path: string, message: object): Promise<void> {
  const sent = request(`http://${address}${path}`, { method: 'POST', agent: false });
  onTestFinished(() => void sent.destroy());
  sent
    .on('error', () => undefined)
    .on('response', (got) => got.on('error', () => undefined).resume());
  sent.write(JSON.stringify(message));
  await once(sent, 'response');
}

const observe = (name: string): { receivedBytes: number } =>
  grpc('/v3electionpb.Election/Observe', encode(LeaderRequest, { name: Buffer.from(name) }));

const each = <T>(make: () => T): T[] => Array.from({ length: CALLS }, make);

async function received(calls: readonly { receivedBytes: number }[], bytes: number): Promise<void> {
  await vi.waitUntil(() => calls.every(({ receivedBytes }) => receivedBytes > bytes), WAIT);
}

async function watchers(count: number): Promise<void> {
  await expect.poll(() => metric('etcd_debugging_mvcc_watcher_total'), WAIT).toBe(count);
}

beforeAll(async () => {
  const probe = `--expose-gc --import=data:text/javascript;base64,${base64(PROBE)}`;
  daemon = new DaemonProcess({
    args: memberArgs(directory.path, '--io-threads=0'),
    env: { NODE_OPTIONS: probe },
  });
  address = await daemon.ready();
  channel = new Channel(address);
  await channel.call('Lease/LeaseGrant', encode(LeaseGrantRequest, { ID: 1n, TTL: 3600n }));
}, 120_000);

afterAll(async () => {
  channel.close();
  await daemon.end();
  directory.remove();
});

const cases: Record<string, () => Promise<unknown>> = {
  'observers of a leader with a large value': async () => {
    await put('first/0', MEGABYTE);
    await received(
      each(() => observe('first')),
      MEGABYTE.length,
    );
  },
  'observers of a large proclamation': async () => {
    await put('later/0', Buffer.from('small'));
    const calls = each(() => observe('later'));
    await received(calls, 0);
    await put('later/0', MEGABYTE);
    await received(calls, MEGABYTE.length);
  },
  'locks whose own key has a large value': async () => {
    await put('lock/0', Buffer.from('holder'));
    await put('lock/1', MEGABYTE, 1n);
    const message = encode(LockRequest, { name: Buffer.from('lock'), lease: 1n });
    each(() => grpc('/v3lockpb.Lock/Lock', message));
    await watchers(CALLS);
  },
  'candidates behind a leader that proclaims a large value': async () => {
    await put('queue/0', Buffer.from('small'));
    const message = encode(CampaignRequest, { name: Buffer.from('queue'), lease: 1n });
    each(() => grpc('/v3electionpb.Election/Campaign', message));
    await watchers(CALLS);
    const last = observe('queue');
    await received([last], 0);
    await put('queue/0', MEGABYTE);
    await received([last], MEGABYTE.length);
  },
  'JSON streams whose large watch was refused': async () => {
    const message = { create_request: { key: base64(MEGABYTE), range_end: base64('a') } };
    for (let n = 0; n < CALLS; n++) await json('/v3/watch', message);
  },
};

/** Each of these locks writes its large key again. The store's caches of recent writes are filled first, so that their growth does not count. */
const preparations: Record<string, () => Promise<void>> = {
  'locks whose own key has a large value': async () => {
    await put('cached', MEGABYTE);
    const rewrite = encode(PutRequest, { key: Buffer.from('cached'), ignoreValue: true });
    for (let n = 0; n < 2 * CALLS; n++) await channel.call('KV/Put', rewrite);
  },
};

it.each(Object.entries(cases))(
  '%s keep nothing outside the budget',
  { ...needs(need.that(process.platform !== 'win32', 'Windows has no SIGURG')), timeout: 120_000 },
  async (name, open) => {
    await watchers(0);
    await preparations[name]?.();
    const before = await uncountedBytes();
    await open();
    const grownBytes = async (): Promise<number> => (await uncountedBytes()) - before;
    // The store's caches keep a few copies of a large value, and the first call of a kind loads code.
    await expect.poll(grownBytes, WAIT).toBeLessThan((CALLS / 2) * MEGABYTE.length);
  },
);
