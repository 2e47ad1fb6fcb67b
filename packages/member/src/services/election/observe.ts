/**
 * `Election.Observe`: streams the current leader of an election and each later one, with every value that they
 * proclaim. A slow client misses no value of a leader that it is following, but may miss some leaders entirely.
 */
import { Event_EventType, LeaderResponse, type KeyValue, type ResponseHeader } from '@kv/proto';
import type { InProcessCalls, MemoryBudget, StreamCall } from '@kv/rpc';
import { CallerClient } from '../lock/caller-client.js';
import { firstOf, type WaitQueue } from '../lock/wait-queue.js';

interface Proclaimed {
  readonly header: ResponseHeader | undefined;
  readonly kv: KeyValue;
}

/**
 * Serves one `Observe` stream. If the election's keys can no longer be read or watched, the stream ends without an
 * error, as in etcd.
 */
export function observe(
  call: StreamCall,
  calls: InProcessCalls,
  budget: MemoryBudget,
  queue: WaitQueue,
): void {
  const end = (): void => {
    call.end();
  };
  const client = new CallerClient(calls, call);
  client
    .counted(budget, queue.key.length, () => new Observer(call, client, queue).run())
    .then(end, end);
}

class Observer {
  readonly #call: StreamCall;
  readonly #client: CallerClient;
  readonly #queue: WaitQueue;
  #goOn: () => void = () => undefined;

  constructor(call: StreamCall, client: CallerClient, queue: WaitQueue) {
    this.#call = call;
    this.#client = client;
    this.#queue = queue;
    const goOn = (): void => {
      this.#goOn();
    };
    call.onDrain(goOn);
    client.cancelSignal.addEventListener('abort', goOn, { once: true });
  }

  /**
   * Streams one leader after another. It ends only by throwing, which includes the case that the client cancels the
   * stream.
   */
  async run(): Promise<never> {
    for (;;) {
      const first = await this.#first();
      if (first === undefined) continue;
      await this.#write(first);
      await this.#follow(first);
    }
  }

  /**
   * Returns the current leader or, if there is none, waits for the first candidate. Returns undefined if the watch
   * ended first, so that the caller must try again.
   */
  async #first(): Promise<Proclaimed | undefined> {
    const { header, kvs } = await this.#client.range(firstOf(this.#queue));
    if (kvs[0] !== undefined) return { header, kv: kvs[0] };
    const startRevision = header?.revision ?? 0n;
    for await (const response of this.#client.watch({ ...this.#queue, startRevision })) {
      const kv = response.events.find(({ type }) => type === Event_EventType.PUT)?.kv;
      if (kv === undefined || response.header === undefined) continue;
      // A watch response can hold events of several revisions, so report the revision of this put instead of the
      // response's.
      return { header: { ...response.header, revision: kv.modRevision }, kv };
    }
    return undefined;
  }

  /** Streams each value that this leader proclaims, until its key is deleted. */
  async #follow({ header: first, kv: { key } }: Proclaimed): Promise<void> {
    const startRevision = (first?.revision ?? 0n) + 1n;
    for await (const { header, events } of this.#client.watch({ key, startRevision })) {
      for (const { type, kv } of events) {
        if (type === Event_EventType.DELETE) return;
        if (kv !== undefined) await this.#write({ header, kv });
      }
    }
  }

  /** Sends one response, and waits for the stream to drain if its buffer is full. */
  async #write(proclaimed: Proclaimed): Promise<void> {
    const takesMore = this.#call.write(LeaderResponse.encode(proclaimed).finish());
    if (takesMore || this.#client.cancelSignal.aborted) return;
    await new Promise<void>((resolve) => {
      this.#goOn = resolve;
    });
  }
}
