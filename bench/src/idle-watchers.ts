/** Watchers that wait for events, one on each of the loader's first keys. */
import { WatchCreateRequest, WatchRequest, watchService } from '@kv/proto';
import type { WatchResponse } from '@kv/proto';
import { keyOf } from './loader.js';
import { RpcClient } from './rpc-client.js';
import type { Side } from './side.js';

const STREAMS_PER_CONNECTION = 10;
const WATCHERS_PER_STREAM = 100;
const WAIT_MS_MAX = 60_000;

export class IdleWatchers {
  created = 0;
  events = 0;
  readonly #clients: RpcClient[] = [];
  #failure: Error | undefined;
  #wake: () => void = () => undefined;

  /** `watchers` is a multiple of a thousand, which is the number on each connection. */
  static async open(side: Side, watchers: number): Promise<IdleWatchers> {
    const made = new IdleWatchers();
    for (let i = 0; i < watchers / (STREAMS_PER_CONNECTION * WATCHERS_PER_STREAM); i += 1) {
      const client = new RpcClient(side.url);
      made.#clients.push(client);
      for (let j = 0; j < STREAMS_PER_CONNECTION; j += 1) {
        made.#openStream(client, (i * STREAMS_PER_CONNECTION + j) * WATCHERS_PER_STREAM);
      }
    }
    await made.until(() => made.created === watchers, 'watchers are created');
    return made;
  }

  /** Resolves when the condition holds; rejects after `WAIT_MS_MAX` or when a watch was cancelled. */
  async until(condition: () => boolean, what: string): Promise<void> {
    const deadline = setTimeout(() => {
      this.#fail(
        new Error(
          `not all ${what}: ${String(this.created)} created, ${String(this.events)} events`,
        ),
      );
    }, WAIT_MS_MAX);
    try {
      while (!condition()) {
        if (this.#failure !== undefined) throw this.#failure;
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      }
    } finally {
      clearTimeout(deadline);
    }
  }

  close(): void {
    for (const client of this.#clients) client.close();
  }

  #openStream(client: RpcClient, firstKey: number): void {
    const call = client.bidi(watchService.watch, (response) => {
      this.#onResponse(response);
    });
    for (let i = 0; i < WATCHERS_PER_STREAM; i += 1) {
      const createRequest = WatchCreateRequest.create({ key: keyOf(firstKey + i) });
      call.send(
        WatchRequest.create({ requestUnion: { $case: 'createRequest', value: createRequest } }),
      );
    }
  }

  #onResponse({ created, canceled, cancelReason, events }: WatchResponse): void {
    if (canceled) this.#fail(new Error(`a watch was cancelled: ${cancelReason}`));
    if (created) this.created += 1;
    this.events += events.length;
    this.#wake();
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    this.#wake();
  }
}
