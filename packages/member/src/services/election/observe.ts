/**
 * `Election.Observe`: streams the current leader of an election and each later one, with every value that they
 * proclaim. A slow client misses no value of a leader that it is following, but may miss some leaders entirely.
 */
import type { MemoryBudget } from '@kv/load';
import { Event_EventType, LeaderResponse, type KeyValue, type ResponseHeader } from '@kv/proto';
import type { InProcessCalls, StreamCall } from '@kv/rpc';
import { CallerClient } from '../lock/caller-client.js';
import { firstOf, type WaitQueue } from '../lock/wait-queue.js';

interface Proclaimed {
  readonly header: ResponseHeader | undefined;
  readonly kv: KeyValue;
}

/** A leader's key, and the first revision whose changes of it have not been sent. */
interface Leader {
  readonly key: Uint8Array;
  readonly startRevision: bigint;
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
      const leader = await this.#announce();
      if (leader !== undefined) await this.#follow(leader);
    }
  }

  /**
   * Sends the current leader or, if there is none, the first candidate. Returns undefined if the watch ended first, so that the caller must
   * try again. The result has no view of the leader's value, which would stay alive, and uncounted, for as long as that leader lasts.
   */
  async #announce(): Promise<Leader | undefined> {
    const first = await this.#first();
    if (first === undefined) return undefined;
    await this.#write(first);
    const startRevision = (first.header?.revision ?? 0n) + 1n;
    return { key: Uint8Array.from(first.kv.key), startRevision };
  }

  async #first(): Promise<Proclaimed | undefined> {
    const { header, kvs } = await this.#client.range(firstOf(this.#queue));
    if (kvs[0] !== undefined) return { header, kv: kvs[0] };
    const startRevision = header?.revision ?? 0n;
    let first: Proclaimed | undefined;
    await this.#client.watch({ ...this.#queue, startRevision }, (response) => {
      const kv = response.events.find(({ type }) => type === Event_EventType.PUT)?.kv;
      if (kv === undefined || response.header === undefined) return 'continue';
      // A watch response can hold events of several revisions, so report the revision of this put instead of the
      // response's.
      first = { header: { ...response.header, revision: kv.modRevision }, kv };
      return 'done';
    });
    return first;
  }

  /** Streams each value that this leader proclaims, until its key is deleted. */
  #follow(leader: Leader): Promise<void> {
    return this.#client.watch(leader, async ({ header, events }) => {
      for (const { type, kv } of events) {
        if (type === Event_EventType.DELETE) return 'done';
        if (kv !== undefined) await this.#write({ header, kv });
      }
      return 'continue';
    });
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
