/**
 * One end of the link between two threads. It sends the records of one event-loop iteration together, because waking
 * the other thread costs more than a call does.
 */
import type { MessagePort } from 'node:worker_threads';
import type { MemoryBudget } from '@kv/load';
import { MESSAGE_BYTES } from '../budget/costs.js';
import { LinkMeter } from './link-meter.js';
import { BatchWriter, readBatch } from './records.js';
import type { RecordSink } from './records.js';

/** The number of bytes read is reported with the next batch, or in a batch of its own once it reaches this size. */
export const TELL_READ_BYTES: number = 64 * 1024;

/** Messages are counted in the budget only while the other thread is this far behind, so that counting normally costs nothing. */
const UNCOUNTED_BYTES = 1 << 20;

/** A batch of this size is sent at once. A larger one would be copied each time that it grows, and once more by the other thread. */
const BATCH_BYTES_MAX = 2 * 1024 * 1024;

/**
 * A batch from this size on is reported as read only after the event loop has gone on. Node handles up to a thousand messages of a port in
 * a row, so a sender that refills it at once would keep timers and sockets waiting.
 */
const LARGE_BATCH_BYTES = 4096;

export interface LinkOptions {
  readonly budget?: MemoryBudget | undefined;
  readonly port: MessagePort;
  /**
   * When to send: `turn` after all I/O of this event-loop iteration, or `call` as soon as the running callback has
   * returned.
   */
  readonly flush: 'turn' | 'call';
  readonly onRecord: RecordSink;
  /** After each batch that came. */
  readonly onBatch?: (batch: Uint8Array) => void;
}

export class Link {
  readonly out: BatchWriter = new BatchWriter();
  readonly #port: MessagePort;
  readonly #schedule: () => void;
  #flushDue = false;
  #closed = false;
  /** The bytes that were read and not yet reported to the other end. */
  #readBytes = 0;
  /** Sent, and not known to have been read. */
  #unreadBytes = 0;

  /** All that was ever sent. */
  #sentBytes = 0;
  readonly #meter: LinkMeter | undefined;

  constructor({ port, flush, onRecord, onBatch, budget }: LinkOptions) {
    this.#meter = budget && new LinkMeter(budget);
    this.#port = port;
    const send = (): void => {
      this.#flush();
    };
    this.#schedule =
      flush === 'call'
        ? () => {
            queueMicrotask(send);
          }
        : () => {
            setImmediate(send);
          };
    port.on('message', (bytes: Uint8Array) => {
      this.#unreadBytes -= readBatch(
        Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length),
        onRecord,
      );
      this.#meter?.readTo(this.#sentBytes - this.#unreadBytes);
      if (bytes.length < LARGE_BATCH_BYTES) this.#onRead(bytes.length);
      else setImmediate(this.#onRead, bytes.length);
      onBatch?.(bytes);
    });
  }

  /** The bytes that the other thread has not read yet. */
  get unreadBytes(): number {
    return this.#unreadBytes + this.out.bytes;
  }

  /** Counts a message of a client that was just written to {@link out}. */
  count(client: string, bytes: number): void {
    if (this.unreadBytes <= UNCOUNTED_BYTES || this.#closed) return;
    this.#meter?.add(client, MESSAGE_BYTES + bytes, this.#sentBytes + this.out.bytes);
  }

  /** Whether the next response for this client must be abandoned, as `ConnectionMemory.isOverrun` explains. */
  isOverrunBy(client: string, bytes: number): boolean {
    const { unreadBytes } = this;
    return (
      unreadBytes > UNCOUNTED_BYTES && this.#meter?.isOverrunBy(client, bytes, unreadBytes) === true
    );
  }

  /** Sends what was written to {@link out}, soon. */
  send(): void {
    if (this.out.bytes >= BATCH_BYTES_MAX && !this.#closed) {
      this.#flush();
      return;
    }
    if (this.#flushDue) return;
    this.#flushDue = true;
    this.#schedule();
  }

  /** Sends the pending records, and nothing after them. */
  close(): void {
    this.#flush();
    this.#closed = true;
    this.#meter?.readTo(Infinity);
    this.#port.close();
  }

  readonly #onRead = (bytes: number): void => {
    this.#readBytes += bytes;
    if (this.#readBytes >= TELL_READ_BYTES) this.send();
  };

  #flush(): void {
    this.#flushDue = false;
    if (this.#closed) return;
    const batch = this.out.take(this.#readBytes);
    this.#readBytes = 0;
    this.#unreadBytes += batch.length;
    this.#sentBytes += batch.length;
    this.#port.postMessage(batch, [batch.buffer as ArrayBuffer]);
  }
}
