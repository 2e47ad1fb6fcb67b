/**
 * The traffic of a small Kubernetes cluster, spread evenly over the members. Requests are sent on schedule whether or not earlier ones
 * have ended, and none is retried, so every side gets the same requests.
 */
import { setTimeout as delay } from 'node:timers/promises';
import {
  Compare_CompareResult,
  Compare_CompareTarget,
  LeaseGrantRequest,
  RangeRequest,
  TxnRequest,
  WatchRequest,
  kvService,
  leaseService,
  watchService,
} from '@kv/proto';
import { Random } from '../kubernetes/random.js';
import { VALUE_BYTES_MAX, fillValue } from '../kubernetes/values.js';
import { RpcClient } from '../rpc-client.js';

/** Kubernetes' controllers give a request for their leader election this long. */
const DEADLINE_MS = 5000;
const VALUE_BYTES_MIN = 2000;
const KEYS = 200;
const PREFIX = '/registry/pods/';
const PREFIX_END = '/registry/pods0';
const LEASES = 10;
const LEASE_TTL_SECONDS = 60n;
/** Of every ten requests, four are transactions, five are linearizable reads and one renews a lease. */
const MIX = 'wrwrlrwrwr';

export interface TrafficResult {
  readonly requests: number;
  /** The number of failed requests for each error message. */
  readonly failures: ReadonlyMap<string, number>;
  /** Of all requests. A failed one counts with the deadline. */
  readonly latenciesMs: Float64Array;
}

export class Traffic {
  readonly #members: readonly { readonly client: RpcClient; readonly seen: Set<bigint> }[];
  readonly #random = new Random(1);
  readonly #leases: bigint[] = [];
  /** The revisions of the acknowledged writes. */
  readonly #written: bigint[] = [];

  constructor(urls: readonly string[]) {
    this.#members = urls.map((url) => ({ client: new RpcClient(url), seen: new Set() }));
  }

  /** Grants the leases, and opens a watch of all keys on each member. */
  async start(): Promise<void> {
    for (const { client, seen } of this.#members) {
      const range = { key: Buffer.from(PREFIX), rangeEnd: Buffer.from(PREFIX_END) };
      const value = { ...range, prevKv: true };
      await new Promise<void>((created, failed) => {
        const watch = client.bidi(watchService.watch, ({ events }) => {
          created();
          for (const { kv } of events) seen.add(kv?.modRevision ?? 0n);
        });
        watch.send(WatchRequest.create({ requestUnion: { $case: 'createRequest', value } }));
        watch.ended.catch(failed);
      });
      client.metadata = { 'grpc-timeout': `${DEADLINE_MS}m` };
    }
    const grant = LeaseGrantRequest.create({ TTL: LEASE_TTL_SECONDS });
    for (let n = 0; n < LEASES; n++) {
      this.#leases.push((await this.#client(n).unary(leaseService.leaseGrant, grant)).ID);
    }
  }

  /** Sends `perSecond` requests a second, and resolves when the last has ended. */
  async run(perSecond: number, durationMs: number, signal: AbortSignal): Promise<TrafficResult> {
    const requests = Math.round((perSecond * durationMs) / 1000);
    const latenciesMs = new Float64Array(requests).fill(DEADLINE_MS);
    const failures = new Map<string, number>();
    const startMs = performance.now();
    const sent: Promise<void>[] = [];
    for (let n = 0; n < requests && !signal.aborted; n++) {
      await delay(Math.max(0, startMs + (1000 * n) / perSecond - performance.now()));
      const sentMs = performance.now();
      const succeeded = (): void => {
        latenciesMs[n] = performance.now() - sentMs;
      };
      const failed = (error: unknown): void => {
        const why = error instanceof Error ? error.message : String(error);
        failures.set(why, (failures.get(why) ?? 0) + 1);
      };
      sent.push(withDeadline(this.#send(n)).then(succeeded, failed));
    }
    await Promise.all(sent);
    return { requests, failures, latenciesMs };
  }

  /** Rejects unless every watch receives every acknowledged write within `patienceMs`. */
  async verify(patienceMs: number): Promise<void> {
    const endMs = performance.now() + patienceMs;
    while (!this.#members.every(({ seen }) => this.#written.every((each) => seen.has(each)))) {
      if (performance.now() > endMs) throw new Error('a watch has missed an acknowledged write');
      await delay(100);
    }
  }

  [Symbol.dispose](): void {
    for (const { client } of this.#members) client.close();
  }

  #client(n: number): RpcClient {
    const member = this.#members[n % this.#members.length];
    if (member === undefined) throw new Error('there are no members');
    return member.client;
  }

  async #send(n: number): Promise<void> {
    const client = this.#client(n);
    const key = Buffer.from(`${PREFIX}default/pod-${this.#random.below(KEYS)}`);
    const kind = MIX[n % MIX.length];
    if (kind === 'w') await this.#write(client, key);
    else if (kind === 'r') await client.unary(kvService.range, RangeRequest.create({ key }));
    else await renew(client, this.#leases[Math.floor(n / MIX.length) % LEASES] ?? 0n);
  }

  /** The comparison always holds, so that the work does not depend on which earlier writes have failed. */
  async #write(client: RpcClient, key: Buffer): Promise<void> {
    const bytes = VALUE_BYTES_MIN + this.#random.below(VALUE_BYTES_MAX - VALUE_BYTES_MIN);
    const value = Buffer.alloc(bytes);
    fillValue(value, this.#random);
    const [target, result] = [Compare_CompareTarget.MOD, Compare_CompareResult.GREATER];
    const txn = TxnRequest.create({
      compare: [{ key, target, result, targetUnion: { $case: 'modRevision', value: -1n } }],
      success: [{ request: { $case: 'requestPut', value: { key, value } } }],
      failure: [{ request: { $case: 'requestRange', value: { key } } }],
    });
    const { header, succeeded } = await client.unary(kvService.txn, txn);
    if (!succeeded) throw new Error('the comparison of a transaction has failed');
    this.#written.push(header?.revision ?? 0n);
  }
}

async function renew(client: RpcClient, ID: bigint): Promise<void> {
  const { path, request, response } = leaseService.leaseKeepAlive;
  const ttls: bigint[] = [];
  const call = client.open(path, (message) => ttls.push(response.decode(message).TTL));
  call.send(request.encode({ ID }));
  call.finish();
  await call.ended;
  if ((ttls[0] ?? 0n) <= 0n) throw new Error('the lease has expired');
}

/** A stopped member cannot enforce the deadline, so the client does. */
function withDeadline(request: Promise<void>): Promise<void> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(reject, DEADLINE_MS, new Error('no response within the deadline'));
    request.then(resolve, reject).finally(() => {
      clearTimeout(timer);
    });
  });
}
