/**
 * Watches all keys through grpc-js, as a program without an etcd client library would. When the stream ends, it resumes
 * on the next member after the last revision that it has seen.
 */
import { Client, Metadata, credentials, type ClientDuplexStream } from '@grpc/grpc-js';
import { Event_EventType, WatchRequest, WatchResponse, codecOf, type Event } from '@kv/proto';
import type { History, SeenEvent } from '../chaos/history.js';

const requests = codecOf(WatchRequest);
const responses = codecOf(WatchResponse);
/** Using one zero byte as both key and range end selects all keys. */
const EVERYTHING = Uint8Array.of(0);
const RETRY_MS = 50;

export class ResumingWatch implements Disposable {
  readonly #endpoints: readonly string[];
  readonly #seen: SeenEvent[] = [];
  #streams = 0;
  #revision = 0;
  #isClosed = false;
  #end = (): void => undefined;
  #wake = (): void => undefined;

  /** Starts the watch. Its events are recorded in `history` under `name`. */
  constructor(name: string, endpoints: readonly string[], history: History) {
    this.#endpoints = endpoints;
    history.watchers.set(name, this.#seen);
    this.#connect();
  }

  /** The number of streams opened so far, which is one more than the number of resumptions. */
  get streams(): number {
    return this.#streams;
  }

  /** Resolves when the event of this revision has been seen. */
  async sees(revision: number): Promise<void> {
    while (this.#revision < revision) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    this.#end();
  }

  #connect(): void {
    if (this.#isClosed) return;
    const endpoint = this.#endpoints[this.#streams % this.#endpoints.length] ?? '';
    this.#streams += 1;
    const client = new Client(endpoint, credentials.createInsecure(), {
      'grpc.use_local_subchannel_pool': 1,
    });
    const stream: ClientDuplexStream<WatchRequest, WatchResponse> = client.makeBidiStreamRequest(
      '/etcdserverpb.Watch/Watch',
      (message: WatchRequest) => Buffer.from(requests.encode(message)),
      (wire: Buffer) => responses.decode(wire),
      new Metadata(),
    );
    this.#end = () => {
      stream.cancel();
      client.close();
    };
    stream.on('data', ({ events, canceled }: WatchResponse) => {
      for (const event of events) this.#see(event);
      if (canceled) stream.cancel();
      this.#wake();
    });
    // A stream may end with or without an error event. A status event follows in both cases.
    stream.on('error', () => undefined);
    stream.on('status', () => {
      client.close();
      setTimeout(() => {
        this.#connect();
      }, RETRY_MS);
    });
    const startRevision = BigInt(this.#revision + 1);
    const create = { key: EVERYTHING, rangeEnd: EVERYTHING, startRevision };
    stream.write(
      WatchRequest.fromPartial({ requestUnion: { $case: 'createRequest', value: create } }),
    );
  }

  #see({ type, kv }: Event): void {
    if (kv === undefined) throw new Error('an event without a key');
    const revision = Number(kv.modRevision);
    const state = {
      value: Buffer.from(kv.value).toString(),
      createRevision: Number(kv.createRevision),
      modRevision: revision,
      version: Number(kv.version),
    };
    const isPut = type === Event_EventType.PUT;
    this.#seen.push({
      type: isPut ? 'put' : 'delete',
      key: Buffer.from(kv.key).toString(),
      revision,
      state: isPut ? state : undefined,
      atMs: performance.now(),
    });
    this.#revision = revision;
  }
}
