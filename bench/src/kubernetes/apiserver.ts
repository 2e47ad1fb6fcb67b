/** The requests of one kube-apiserver, as its etcd storage layer makes them. What the store responds goes into the ledger. */
import { setTimeout as delay } from 'node:timers/promises';
import { crc32 } from 'node:zlib';
import {
  CompactionRequest,
  LeaseGrantRequest,
  RangeRequest,
  TxnRequest,
  WatchRequest,
  kvService,
  leaseService,
  watchService,
} from '@kv/proto';
import type { UnaryMethod } from '@kv/proto';
import { Connection, errorTextOf } from './connection.js';
import type { Receiver } from './connection.js';
import { FieldCutter } from './field-cutter.js';
import type { FieldSink } from './field-cutter.js';
import type { Ledger } from './ledger.js';
import { Listing } from './listing.js';
import { readRevision } from './records.js';
import { RESOURCES, rangeOf } from './resources.js';
import type { Resource } from './resources.js';
import { encodeTransaction } from './transaction.js';
import { WatchLog } from './watch-log.js';
import type { Write } from './write-mix.js';

/** The number of keys in a page, or one RangeStream for all of them. */
export type ListForm = number | 'stream';

/** Kubernetes keeps events for an hour and shares a lease for a minute. These times are short so that leases expire in every phase. */
export const LEASE_SECONDS = 3;
const LEASE_REUSE_MS = 1000;
const LEASE_OBJECTS_MAX = 1000;
const COMPACTION_KEY = 'compact_rev_key';
const MESSAGE_HEAD_BYTES = 5;
const TXN_RESPONSE = { header: 1, succeeded: 2 };

const progressRequest = watchService.watch.request.encode(
  WatchRequest.create({ requestUnion: { $case: 'progressRequest', value: {} } }),
);

interface SharedLease {
  readonly id: Promise<bigint>;
  readonly requestedMs: number;
  objects: number;
}

class TxnResponseSink implements FieldSink {
  /** Stays 0 if the server responds with an error. */
  revision = 0;
  succeeded = false;

  onNumber(field: number, value: number): void {
    if (field === TXN_RESPONSE.succeeded) this.succeeded = value !== 0;
  }

  onBytes(field: number, bytes: Buffer, start: number, end: number): void {
    if (field === TXN_RESPONSE.header) this.revision = readRevision(bytes, start, end);
  }

  onMessageEnd(): void {
    // The write is acknowledged by the end of the call.
  }
}

function receiverOf(cutter: FieldCutter, onEnd: (trailers: Buffer) => void): Receiver {
  return {
    take: (bytes, start, end) => {
      cutter.take(bytes, start, end);
    },
    end: (trailers) => {
      if (!cutter.isBetweenMessages) throw new Error('a call ended in the middle of a message');
      onEnd(trailers);
    },
  };
}

export interface ApiserverOptions {
  readonly name: string;
  readonly url: string;
  readonly ledger: Pick<Ledger, 'latest' | 'acknowledge' | 'grant'>;
  /** Receives failed checks and lost connections. Promises that are pending then never settle. */
  readonly onFailure: (error: unknown) => void;
}

interface WatchStream {
  readonly cutter: FieldCutter;
  readonly send: (message: Uint8Array) => void;
}

export class Apiserver {
  readonly logs: WatchLog[] = [];
  url: string;
  connection: Connection;
  readonly #options: ApiserverOptions;
  #watchStreams: WatchStream[] = [];
  #lease: SharedLease | undefined;
  #writes = 0;

  constructor(options: ApiserverOptions) {
    this.#options = options;
    this.url = options.url;
    this.connection = new Connection(options.url, options.onFailure);
  }

  /** Watches every resource from the revision after the given one, each on a stream of its own. */
  watch(revision: number): void {
    for (const resource of RESOURCES) {
      const name = `the watcher of ${resource} of ${this.#options.name}`;
      this.logs.push(new WatchLog(name, resource, revision, () => performance.now()));
    }
    this.#watchStreams = this.logs.map((log) => this.#openWatch(log));
  }

  /** Sends all further requests to another member. The watchers resume there once the requests in flight have ended. */
  async moveTo(url: string, signal: AbortSignal): Promise<void> {
    const former = this.connection;
    this.url = url;
    this.connection = new Connection(url, this.#options.onFailure);
    const isAtRest = (): boolean =>
      former.callOlderThan(Infinity) === undefined &&
      this.#watchStreams.every(({ cutter }) => cutter.isBetweenMessages);
    try {
      while (!isAtRest()) await delay(1, undefined, { signal });
    } finally {
      former.close();
    }
    this.#watchStreams = this.logs.map((log) => this.#openWatch(log));
  }

  requestProgress(): void {
    for (const { send } of this.#watchStreams) send(progressRequest);
  }

  /** Calls `onDone` with the revision once the write is acknowledged. */
  write(write: Write, onDone: (revision: number) => void): void {
    if (write.object.resource !== 'events') {
      this.#transact(write, 0n, Infinity, onDone);
      return;
    }
    const { id, requestedMs } = this.#leaseForEvent();
    id.then((lease) => {
      this.#transact(write, lease, requestedMs + LEASE_SECONDS * 1000, onDone);
    }).catch(this.#options.onFailure);
  }

  /** Reads all objects of a resource at one revision. */
  async list(resource: Resource, form: ListForm): Promise<Listing> {
    const isStream = form === 'stream';
    const name = `the list of ${resource} ${isStream ? 'by RangeStream' : `in pages of ${form}`}`;
    const listing = new Listing(name, resource, this.#options.ledger.latest);
    const { path, request } = isStream ? kvService.rangeStream : kvService.range;
    const limit = isStream ? 0 : form;
    const { key, rangeEnd } = rangeOf(resource);
    do {
      const last = listing.records.at(-1)?.key;
      const page = RangeRequest.create({
        key: last === undefined ? key : Buffer.from(`${last}\0`, 'latin1'),
        rangeEnd,
        limit: BigInt(limit),
        revision: BigInt(listing.revision),
      });
      await new Promise<void>((resolve) => {
        const receiver = receiverOf(new FieldCutter(listing, isStream), (trailers) => {
          if (!listing.hasHeader) throw new Error(`${name} got an error: ${errorTextOf(trailers)}`);
          resolve();
        });
        this.connection.call(path, request.encode(page), receiver);
      });
    } while (listing.endPage(limit));
    return listing;
  }

  /**
   * Claims the compaction by a transaction, and compacts. Kubernetes does not ask for a physical compaction. The store does the same
   * work either way, but only the response to a physical one shows when the work is done.
   */
  async compact(revision: number, earlierCompactions: number): Promise<void> {
    const { ledger } = this.#options;
    const [key, value] = [Buffer.from(COMPACTION_KEY), Buffer.from(String(revision))];
    const version = { $case: 'version' as const, value: BigInt(earlierCompactions) };
    const claim = TxnRequest.create({
      compare: [{ key, targetUnion: version }],
      success: [{ request: { $case: 'requestPut', value: { key, value } } }],
      failure: [{ request: { $case: 'requestRange', value: { key } } }],
    });
    const latestBefore = ledger.latest;
    const { succeeded, header } = await this.#unary(kvService.txn, claim);
    if (!succeeded) throw new Error(`the comparison of ${COMPACTION_KEY} failed`);
    const content = { valueBytes: value.length, valueCrc: crc32(value), lease: 0n };
    const write = { resource: undefined, key: COMPACTION_KEY, isDelete: false, ...content };
    ledger.acknowledge(write, Number(header?.revision), latestBefore);
    const compaction = CompactionRequest.create({ revision: BigInt(revision), physical: true });
    await this.#unary(kvService.compact, compaction);
  }

  /** Returns the store's revision by a linearizable read. */
  async revision(): Promise<number> {
    const read = RangeRequest.create({ key: Buffer.from(COMPACTION_KEY) });
    return Number((await this.#unary(kvService.range, read)).header?.revision);
  }

  #openWatch(log: WatchLog): WatchStream {
    const { path, request } = watchService.watch;
    const startRevision = BigInt(log.reached + 1);
    const value = { ...rangeOf(log.resource), startRevision, prevKv: true, progressNotify: true };
    const create = WatchRequest.create({ requestUnion: { $case: 'createRequest', value } });
    const cutter = new FieldCutter(log);
    const receiver = receiverOf(cutter, (trailers) => {
      throw new Error(`the server ended the stream of ${log.name}: ${errorTextOf(trailers)}`);
    });
    const field = ['hasleader', 'true'] as const;
    return { cutter, send: this.connection.open(path, request.encode(create), receiver, field) };
  }

  #transact(
    write: Write,
    lease: bigint,
    leaseExpiresMs: number,
    onDone: (revision: number) => void,
  ): void {
    const { ledger } = this.#options;
    const { resource, key } = write.object;
    const { message, value } = encodeTransaction(write, lease);
    const { isDelete } = write;
    if (!isDelete) write.object.fill(value);
    const sent = {
      resource,
      key,
      isDelete,
      valueBytes: value.length,
      valueCrc: crc32(value),
      lease,
    };
    const latestBefore = ledger.latest;
    const sentMs = performance.now();
    const response = new TxnResponseSink();
    const receiver = receiverOf(new FieldCutter(response), (trailers) => {
      if (response.succeeded) {
        ledger.acknowledge(sent, response.revision, latestBefore);
        onDone(response.revision);
      } else if (response.revision > 0) {
        throw new Error(`${key} does not have the mod_revision that was acknowledged`);
      } else if (performance.now() >= leaseExpiresMs) {
        // The server stalled until the lease had expired. If it applied the write anyway, the ledger finds the extra revision.
        this.write(write, onDone);
      } else {
        const seconds = ((performance.now() - sentMs) / 1000).toFixed(1);
        throw new Error(
          `the write of ${key} got an error after ${seconds} s: ${errorTextOf(trailers)}`,
        );
      }
    });
    // Each request of an apiserver carries what is left of its minute, so the header differs every time.
    const timeout = `${59_999_999 - (this.#writes++ % 100_000)}u`;
    this.connection.call(kvService.txn.path, message, receiver, ['grpc-timeout', timeout]);
  }

  #leaseForEvent(): SharedLease {
    const nowMs = performance.now();
    let lease = this.#lease;
    if (
      lease === undefined ||
      lease.objects === LEASE_OBJECTS_MAX ||
      nowMs - lease.requestedMs > LEASE_REUSE_MS
    ) {
      lease = { id: this.#grant(nowMs), requestedMs: nowMs, objects: 0 };
      this.#lease = lease;
    }
    lease.objects += 1;
    return lease;
  }

  async #grant(nowMs: number): Promise<bigint> {
    const request = LeaseGrantRequest.create({ TTL: BigInt(LEASE_SECONDS) });
    const { ID: id } = await this.#unary(leaseService.leaseGrant, request);
    this.#options.ledger.grant(id, nowMs + LEASE_SECONDS * 1000);
    return id;
  }

  async #unary<Request, Response>(
    method: UnaryMethod<Request, Response>,
    request: Request,
  ): Promise<Response> {
    const pieces: Buffer[] = [];
    await new Promise<void>((resolve) => {
      this.connection.call(method.path, method.request.encode(request), {
        take: (bytes, start, end) => pieces.push(Buffer.from(bytes.subarray(start, end))),
        end: (trailers) => {
          if (pieces.length === 0)
            throw new Error(`${method.path} got an error: ${errorTextOf(trailers)}`);
          resolve();
        },
      });
    });
    return method.response.decode(Buffer.concat(pieces).subarray(MESSAGE_HEAD_BYTES));
  }
}
