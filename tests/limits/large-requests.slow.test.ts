/**
 * Requests whose size is limited only by the data, against a real process with a heap of 256 MiB. The tests assert memory and results, and
 * print the latency that another client sees meanwhile.
 *
 * KV_RANGE_MIB is the size of the range (default 128), KV_RANGE_VALUE_BYTES the size of its values, and KV_MASS_KEYS the number of keys that
 * one request compares or deletes (default 10,000).
 */
import { once } from 'node:events';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { connect, type ClientHttp2Session, type ClientHttp2Stream } from 'node:http2';
import { setTimeout } from 'node:timers/promises';
import { DaemonProcess, memberArgs, need, needs } from '@kv/harness';
import {
  Compare,
  DeleteRangeRequest,
  LeaseGrantRequest,
  LeaseRevokeRequest,
  PutRequest,
  RangeRequest,
  RangeResponse,
  TxnRequest,
  TxnResponse,
  WatchRequest,
} from '@kv/proto';
import { WireReader } from '@kv/wire';
import { expect, it } from 'vitest';
import { closeAfterTest, testFolder } from '../support/per-test.js';

const MIB = 1024 * 1024;
const rangeMib = Number(process.env['KV_RANGE_MIB'] ?? 128);
const valueBytes = Number(process.env['KV_RANGE_VALUE_BYTES'] ?? 100_000);
const massKeys = Number(process.env['KV_MASS_KEYS'] ?? 10_000);
/**
 * The number of comparisons per transaction. It shrinks as the keys grow in number, so that the request does not time
 * out.
 */
const compares = Math.min(128, Math.ceil(2_000_000 / massKeys));
const TIMEOUT_MS = 30 * 60_000;
const ALL = { key: Buffer.from('k'), rangeEnd: Buffer.from('l') };

interface Encoded {
  finish(): Uint8Array;
}

/** A gRPC connection that does not assemble responses, so that it can receive a gigabyte. */
class Connection {
  readonly #session: ClientHttp2Session;

  constructor(address: string) {
    this.#session = connect(`http://${address}`, { settings: { initialWindowSize: 4 * MIB } });
    this.#session.on('connect', () => {
      this.#session.setLocalWindowSize(4 * MIB);
    });
    // A broken connection also fails the calls on it.
    this.#session.on('error', () => undefined);
  }

  open(method: string, request: Encoded): ClientHttp2Stream {
    const stream = this.#session.request({
      ':method': 'POST',
      ':path': `/etcdserverpb.${method}`,
      'content-type': 'application/grpc',
    });
    const message = request.finish();
    const prefix = Buffer.alloc(5);
    prefix.writeUInt32BE(message.length, 1);
    stream.write(Buffer.concat([prefix, message]));
    return stream;
  }

  /** Returns the size of the response, and its bytes if it is small. */
  async call(method: string, request: Encoded): Promise<{ bytes: number; message: Buffer }> {
    const stream = this.open(method, request).end();
    let status: unknown;
    for (const event of ['response', 'trailers']) {
      stream.on(event, (headers: Record<string, unknown>) => {
        status = headers['grpc-message'] ?? headers['grpc-status'];
      });
    }
    const chunks: Buffer[] = [];
    let bytes = 0;
    stream.on('data', (chunk: Buffer) => {
      bytes += chunk.length;
      if (bytes < MIB) chunks.push(chunk);
    });
    await once(stream, 'close');
    expect(status).toBe('0');
    return { bytes: bytes - 5, message: Buffer.concat(chunks).subarray(5) };
  }

  [Symbol.dispose](): void {
    this.#session.destroy();
  }
}

async function start(dataDir: string, heapMib = 256) {
  const daemon = new DaemonProcess({
    // The request timeout follows from the election timeout, and must suffice on a busy machine.
    args: memberArgs(
      dataDir,
      '--unsafe-no-fsync',
      '--snapshot-count=10',
      '--quota-backend-bytes=8589934592',
      '--heartbeat-interval=1000',
      '--election-timeout=50000',
    ),
    env: { NODE_OPTIONS: `--max-old-space-size=${heapMib}` },
  });
  closeAfterTest(daemon);
  const address = await daemon.ready();
  const open = (): Connection => closeAfterTest(new Connection(address));
  return { daemon, open, client: open(), other: open() };
}

async function fill(client: Connection, count: number, value: Buffer, lease = 0n): Promise<void> {
  const perTxn = Math.max(1, Math.min(128, Math.floor(MIB / value.length)));
  let next = 0;
  const write = async (): Promise<void> => {
    while (next < count) {
      const success = Array.from({ length: Math.min(perTxn, count - next) }, () => {
        const key = Buffer.from(`k${String(next++).padStart(23, '0')}`);
        const put = PutRequest.create({ key, value, lease });
        return { request: { $case: 'requestPut', value: put } } as const;
      });
      await client.call('KV/Txn', TxnRequest.encode(TxnRequest.create({ success })));
    }
  };
  await Promise.all([write(), write(), write()]);
}

/** Runs `work` while `other` reads one key again and again, and prints how long that took. */
async function beside<T>(
  what: string,
  other: Connection,
  serializable: boolean,
  work: () => Promise<T>,
): Promise<T> {
  const request = RangeRequest.create({ key: Buffer.from('other'), serializable });
  await other.call('KV/Range', RangeRequest.encode(request));
  const startedMs = performance.now();
  const progress = { isDone: false };
  const working = work().finally(() => (progress.isDone = true));
  const latencies: number[] = [];
  const probe = async (): Promise<void> => {
    do {
      const sentMs = performance.now();
      await other.call('KV/Range', RangeRequest.encode(request));
      latencies.push(performance.now() - sentMs);
      await setTimeout(2);
    } while (!progress.isDone);
  };
  const [result] = await Promise.all([working, probe()]);
  latencies.sort((a, b) => a - b);
  const at = (part: number): string =>
    (latencies[Math.ceil(part * latencies.length) - 1] ?? 0).toFixed(1);
  console.log(
    `${what}: ${(performance.now() - startedMs).toFixed(0)} ms; ${latencies.length} reads of another client: p50 ${at(0.5)} ms, p99 ${at(0.99)} ms, max ${at(1)} ms`,
  );
  return result;
}

function memoryMib(daemon: DaemonProcess, field: 'VmRSS' | 'VmHWM'): number {
  const status = readFileSync(`/proc/${daemon.pid}/status`, 'latin1');
  return Number(new RegExp(`${field}:\\s*(\\d+)`).exec(status)?.[1]) / 1024;
}

/**
 * Starts a watch of all keys. Returns a function that waits for the first response that has events, and counts them.
 */
async function watchAll(connection: Connection): Promise<() => Promise<number>> {
  const request = WatchRequest.fromPartial({
    requestUnion: { $case: 'createRequest', value: ALL },
  });
  const stream = connection.open('Watch/Watch', WatchRequest.encode(request));
  const chunks = stream[Symbol.asyncIterator]() as AsyncIterator<Buffer, undefined>;
  const nextMessage = async (): Promise<Buffer> => {
    const received: Buffer[] = [];
    for (let bytes = 0, wanted = Infinity; bytes < wanted;) {
      const { value } = await chunks.next();
      if (value === undefined) throw new Error('the watch has ended');
      received.push(value);
      bytes += value.length;
      if (wanted === Infinity && bytes >= 5) wanted = 5 + Buffer.concat(received).readUInt32BE(1);
    }
    return Buffer.concat(received).subarray(5);
  };
  await nextMessage();
  return async () => {
    const reader = new WireReader(await nextMessage());
    let events = 0;
    while (reader.next()) if (reader.field === 11) events++;
    return events;
  };
}

it(
  `one Range of ${rangeMib} MiB adds at most 100 MiB to the member's resident memory`,
  { ...needs(need.linux()), timeout: TIMEOUT_MS },
  async () => {
    const dataDir = testFolder();
    const writer = await start(dataDir);
    await fill(
      writer.client,
      Math.ceil((rangeMib * MIB) / valueBytes),
      Buffer.alloc(valueBytes, 'v'),
    );
    // Restart the daemon. Otherwise the response could reuse heap that the writes left as garbage, and its size would
    // not show.
    writer.daemon.kill('SIGTERM');
    await writer.daemon.exit;
    const { daemon, client, other } = await start(dataDir);
    // For an exact measurement, also wait until the idle member has freed the garbage from its start-up.
    if ('KV_RANGE_MIB' in process.env) await setTimeout(12_000);
    // Reset the process's peak resident memory (`VmHWM`) to the present value; see proc(5).
    writeFileSync(`/proc/${daemon.pid}/clear_refs`, '5');
    const beforeMib = memoryMib(daemon, 'VmRSS');
    const { bytes } = await beside('the range', other, false, () =>
      client.call('KV/Range', RangeRequest.encode(RangeRequest.create(ALL))),
    );
    const addedMib = memoryMib(daemon, 'VmHWM') - beforeMib;
    console.log(
      `resident memory: ${beforeMib.toFixed(0)} MiB, and ${addedMib.toFixed(0)} MiB more at the peak`,
    );
    expect(bytes).toBeGreaterThan(rangeMib * MIB);
    expect(addedMib).toBeLessThanOrEqual(100);
  },
);

it(
  `${massKeys} keys are compared ${compares} times, deleted and revoked, and a watcher gets each revision in one response`,
  async () => {
    // Unlike other keys, those with a lease are held in the heap.
    const heapMib = 256 + Math.floor((250 * massKeys) / MIB);
    const { daemon, open, client, other } = await start(testFolder(), heapMib);
    const remove = async (what: string, method: string, request: Encoded): Promise<void> => {
      const countEvents = await watchAll(open());
      const [, events] = await beside(what, other, true, () =>
        Promise.all([client.call(method, request), countEvents()]),
      );
      expect(events).toBe(massKeys);
      const count = RangeRequest.encode(RangeRequest.create({ ...ALL, countOnly: true }));
      expect(RangeResponse.decode((await client.call('KV/Range', count)).message).count).toBe(0n);
    };

    await fill(client, massKeys, Buffer.from('v'));
    const versionIsOne = Compare.create({ ...ALL, targetUnion: { $case: 'version', value: 1n } });
    const put = PutRequest.create({ key: Buffer.from('other') });
    const txn = TxnRequest.create({
      compare: Array.from({ length: compares }, () => versionIsOne),
      success: [{ request: { $case: 'requestPut', value: put } }],
    });
    const { message } = await beside('the compares', other, true, () =>
      client.call('KV/Txn', TxnRequest.encode(txn)),
    );
    expect(TxnResponse.decode(message).succeeded).toBe(true);
    await remove(
      'the deletion',
      'KV/DeleteRange',
      DeleteRangeRequest.encode(DeleteRangeRequest.create(ALL)),
    );

    const lease = LeaseGrantRequest.create({ ID: 7n, TTL: 3600n });
    await client.call('Lease/LeaseGrant', LeaseGrantRequest.encode(lease));
    await fill(client, massKeys, Buffer.from('v'), lease.ID);
    await remove(
      'the revocation',
      'Lease/LeaseRevoke',
      LeaseRevokeRequest.encode({ ID: lease.ID }),
    );
    if (existsSync('/proc/self/status')) {
      console.log(`resident memory at the peak: ${memoryMib(daemon, 'VmHWM').toFixed(0)} MiB`);
    }
  },
  TIMEOUT_MS,
);
