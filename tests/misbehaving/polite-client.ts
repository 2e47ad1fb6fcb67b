/** A client that asks little: it writes and reads one key, watches it, and keeps a lease alive. It never retries, so it sees every error. */
import { setTimeout as delay } from 'node:timers/promises';
import { Client, Metadata, credentials } from '@grpc/grpc-js';
import type { ClientDuplexStream } from '@grpc/grpc-js';
import {
  LeaseGrantRequest,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseGrantResponse,
  PutRequest,
  RangeRequest,
  RangeResponse,
  WatchRequest,
  WatchResponse,
} from '@kv/proto';
import { encode } from './requests.js';
import { WriteHistory } from './write-history.js';

export const POLITE_PREFIX = 'polite/';
const LEASE_SECONDS = 10n;
const DEADLINE_MS = 30_000;

const asBuffer = (bytes: Uint8Array): Buffer =>
  Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);

/** The number that a value holds, or 0 for a key that does not exist. */
const numberOf = (value: Uint8Array | undefined): number =>
  Number(Buffer.from(value ?? []).toString());

/** One gRPC connection that uses grpc-js. Method paths are given without the prefix `/etcdserverpb.`. */
export class Channel {
  readonly #client: Client;
  readonly #metadata = new Metadata();

  constructor(address: string, token?: string) {
    const options = {
      'grpc.use_local_subchannel_pool': 1,
      'grpc.enable_retries': 0,
      'grpc.max_receive_message_length': -1,
    };
    this.#client = new Client(address, credentials.createInsecure(), options);
    if (token !== undefined) this.#metadata.set('token', token);
  }

  call(path: string, request: Uint8Array): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      this.#client.makeUnaryRequest(
        `/etcdserverpb.${path}`,
        asBuffer,
        asBuffer,
        request,
        this.#metadata,
        { deadline: Date.now() + DEADLINE_MS },
        (error, response) => {
          if (response === undefined) reject(error ?? new Error('no response'));
          else resolve(response);
        },
      );
    });
  }

  stream(path: string): ClientDuplexStream<Uint8Array, Buffer> {
    return this.#client.makeBidiStreamRequest(
      `/etcdserverpb.${path}`,
      asBuffer,
      asBuffer,
      this.#metadata,
    );
  }

  close(): void {
    this.#client.close();
  }
}

export class PoliteClient {
  /** A description of each failure that this client has seen. */
  readonly problems: string[] = [];
  /** The durations of writes and reads since the test last took them. */
  readonly latenciesMs: number[] = [];
  readonly #address: string;
  readonly #token: string | undefined;
  readonly #channel: Channel;
  readonly #key: Buffer;
  readonly #streams: ClientDuplexStream<Uint8Array, Buffer>[] = [];
  readonly #history = new WriteHistory();
  #loops: Promise<void>[] = [];
  #state: 'running' | 'stopping' | 'closed' = 'running';

  constructor(address: string, name: string, token: string | undefined) {
    this.#address = address;
    this.#token = token;
    this.#channel = new Channel(address, token);
    this.#key = Buffer.from(POLITE_PREFIX + name);
  }

  async start(): Promise<void> {
    const granted = await this.#channel.call(
      'Lease/LeaseGrant',
      encode(LeaseGrantRequest, { TTL: LEASE_SECONDS }),
    );
    const { ID } = LeaseGrantResponse.decode(granted);
    const renewals = this.#open('Lease/LeaseKeepAlive', (message) => {
      if (LeaseKeepAliveResponse.decode(message).TTL <= 0n) this.problems.push('the lease expired');
    });
    await this.#watch();
    this.#loops = [
      this.#loop('a renewal', 1000, () => {
        renewals.write(encode(LeaseKeepAliveRequest, { ID }));
      }),
      this.#loop('a write and a read', 20, () => this.#writeAndRead(ID)),
      this.#loop('a new connection', 1000, () => this.#connectAnew()),
    ];
  }

  /** Stops sending requests, and waits for those in flight. The watch continues until `close`. */
  async stop(): Promise<void> {
    this.#state = 'stopping';
    await Promise.all(this.#loops);
  }

  get hasWatchedAll(): boolean {
    return this.#history.hasWatchedAll;
  }

  close(): void {
    this.#state = 'closed';
    for (const stream of this.#streams) stream.cancel();
    this.#channel.close();
  }

  #open(
    path: string,
    onMessage: (message: Buffer) => void,
  ): ClientDuplexStream<Uint8Array, Buffer> {
    const stream = this.#channel.stream(path);
    this.#streams.push(stream);
    stream.on('data', onMessage).on('error', () => undefined);
    stream.on('status', ({ details }: { details: string }) => {
      if (this.#state !== 'closed') this.problems.push(`${path} ended: ${details}`);
    });
    return stream;
  }

  #watch(): Promise<void> {
    return new Promise((resolve) => {
      const stream = this.#open('Watch/Watch', (message) => {
        const { created, canceled, cancelReason, events } = WatchResponse.decode(message);
        if (created) resolve();
        if (canceled) this.problems.push(`the watch was cancelled: ${cancelReason}`);
        for (const { kv } of events) {
          const value = numberOf(kv?.value);
          // A client that has stopped no longer renews its lease, so its key may be deleted.
          if (value === 0 && this.#state !== 'running') continue;
          const problem = this.#history.watch(value);
          if (problem !== undefined) this.problems.push(problem);
        }
      });
      const value = { key: this.#key };
      stream.write(encode(WatchRequest, { requestUnion: { $case: 'createRequest', value } }));
    });
  }

  async #writeAndRead(lease: bigint): Promise<void> {
    const key = this.#key;
    const startedMs = performance.now();
    await this.#history.write((value) =>
      this.#channel.call(
        'KV/Put',
        encode(PutRequest, { key, value: Buffer.from(`${value}`), lease }),
      ),
    );
    const writtenMs = performance.now();
    const { kvs } = RangeResponse.decode(
      await this.#channel.call('KV/Range', encode(RangeRequest, { key })),
    );
    this.latenciesMs.push(writtenMs - startedMs, performance.now() - writtenMs);
    if (!this.#history.mayRead(numberOf(kvs[0]?.value))) throw new Error('the value is wrong');
  }

  /** Checks that a newly arriving client can connect, over gRPC and over HTTP. */
  async #connectAnew(): Promise<void> {
    const channel = new Channel(this.#address, this.#token);
    try {
      await channel.call('KV/Range', encode(RangeRequest, { key: this.#key }));
    } finally {
      channel.close();
    }
    const signal = AbortSignal.timeout(DEADLINE_MS);
    const response = await fetch(`http://${this.#address}/health`, {
      signal,
      headers: { connection: 'close' },
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`/health: ${text}`);
  }

  async #loop(what: string, pauseMs: number, run: () => Promise<void> | void): Promise<void> {
    while (this.#state === 'running') {
      try {
        await run();
      } catch (error) {
        const { message, cause } = error as Error;
        this.problems.push(
          `${what}: ${message}${cause instanceof Error ? `: ${cause.message}` : ''}`,
        );
      }
      await delay(pauseMs);
    }
  }
}
