/** Updates random objects at a steady rate, with Kubernetes' transaction. A latency counts from the time at which its write was due. */
import { kvService, TxnResponse } from '@kv/proto';
import { Connection } from '../kubernetes/connection.js';
import { Random } from '../kubernetes/random.js';
import { encodeTransaction } from '../kubernetes/transaction.js';
import type { Objects } from './objects.js';

const IN_FLIGHT_MAX = 2000;
const MESSAGE_HEAD_BYTES = 5;

export class SteadyWriter {
  /** The objects whose writes have no response yet. */
  readonly inFlight: Set<number> = new Set();
  /** The first error. No write begins after it. */
  failure: unknown;
  // A run has millions of writes. As objects, they would make this process collect garbage for longer than the latencies that it measures.
  #latenciesMs = new Float64Array(1024);
  #acknowledged = 0;
  readonly #objects: Objects;
  readonly #connection: Connection;
  readonly #random: Random;
  readonly #timer: NodeJS.Timeout;

  constructor(url: string, objects: Objects, perSecond: number, seed: number) {
    this.#objects = objects;
    this.#random = new Random(seed);
    this.#connection = new Connection(url, (error) => {
      this.failure ??= error;
    });
    let dueMs = performance.now();
    const inFlightMax = Math.min(IN_FLIGHT_MAX, objects.count / 2);
    this.#timer = setInterval(() => {
      const nowMs = performance.now();
      for (; dueMs <= nowMs; dueMs += 1000 / perSecond) {
        if (this.failure !== undefined || this.inFlight.size >= inFlightMax) return;
        this.#write(dueMs);
      }
    }, 1);
  }

  /** The latencies of the acknowledged writes, in the order of their responses. */
  get latenciesMs(): Float64Array {
    return this.#latenciesMs.subarray(0, this.#acknowledged);
  }

  /** Stops at once. The writes that are in flight may or may not be applied. */
  close(): void {
    clearInterval(this.#timer);
    this.#connection.close();
  }

  #addLatency(ms: number): void {
    if (this.#acknowledged === this.#latenciesMs.length) {
      const larger = new Float64Array(2 * this.#acknowledged);
      larger.set(this.#latenciesMs);
      this.#latenciesMs = larger;
    }
    this.#latenciesMs[this.#acknowledged++] = ms;
  }

  #write(dueMs: number): void {
    const objects = this.#objects;
    let n = this.#random.below(objects.count);
    while (this.inFlight.has(n)) n = this.#random.below(objects.count);
    const version = (objects.versions[n] ?? 0) + 1;
    const key = objects.keyOf(n);
    const object = {
      resource: 'pods',
      key,
      valueBytes: objects.bytesOf(n),
      modRevision: objects.modRevisions[n] ?? 0,
    } as const;
    const { message, value } = encodeTransaction({ object, isDelete: false }, 0n);
    objects.fill(value, n, version);
    this.inFlight.add(n);
    const parts: Buffer[] = [];
    this.#connection.call(kvService.txn.path, message, {
      take: (bytes, start, end) => parts.push(Buffer.from(bytes.subarray(start, end))),
      end: () => {
        const { header, succeeded } = TxnResponse.decode(
          Buffer.concat(parts).subarray(MESSAGE_HEAD_BYTES),
        );
        if (!succeeded) throw new Error(`the update of ${key} has failed`);
        objects.modRevisions[n] = Number(header?.revision);
        objects.versions[n] = version;
        this.inFlight.delete(n);
        this.#addLatency(performance.now() - dueMs);
      },
    });
  }
}
