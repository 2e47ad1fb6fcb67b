/**
 * The main thread's handle on the writer thread, which writes committed transactions to the database. Until a
 * transaction is written it stays in `unwritten`, which reads check first.
 */
import { createRequire } from 'node:module';
import { MessageChannel, receiveMessageOnPort } from 'node:worker_threads';
import type { MessagePort } from 'node:worker_threads';
import { decodeError, isRefusedThread, RequestThread, type EncodedError } from '@kv/threads';
import { MvccError } from '../../errors.js';
import { Changes } from './changes.js';
import { KUBERNETES_DICTIONARY } from './kubernetes-dictionary.js';
import { SpareBlocks } from './spare-blocks.js';
import { engineError } from './sqlite-errors.js';
import { Unwritten } from './unwritten.js';
import type { Checkpointed } from './worker-protocol.js';
import { FAILED_LEFT } from './writer-protocol.js';
import type { WriterInput, WriterReply, WriterRequest } from './writer-protocol.js';

/** When this many bytes are waiting for the writer thread, `gate` asks the store to pause its writes. */
const UNWRITTEN_BYTES_MAX = 8 * 1024 * 1024;
/** The same limit for their number, because a transaction that only deletes has almost no bytes. */
const UNWRITTEN_TRANSACTIONS_MAX = 256;
/** Transactions wait while the writer thread runs a checkpoint, so it leaves a larger one to the storage worker. */
const CHECKPOINT_BYTES_MAX = 4 * 1024 * 1024;
/** Rows are copied into the writer thread's small heap, so a transaction with more than this is sent in several messages. */
const MESSAGE_ROWS_MAX = 4096;
/** Enough for all records that can be waiting to be written, even if their blocks are half empty, and for the batch that passes the limit. */
const SPARE_BYTES_MAX = 3 * UNWRITTEN_BYTES_MAX;
/** The limit of the writer thread's JavaScript heap. The shared records and SQLite's page cache are not included. */
const HEAP_MEBIBYTES_MAX = 32;
/**
 * The timeout for writing one transaction is counted in short waits, not by the clock. If the process is suspended
 * meanwhile, that uses up only one wait.
 */
const WAIT_MS = 100;
const WAITS_MAX = 600;

export class WriterHost {
  /** The transactions that are not written yet, oldest first. The last one may still be open. */
  readonly unwritten: Unwritten = new Unwritten();
  /**
   * The number of written transactions that were removed from `unwritten`. When it changes, a reader must start a new
   * read transaction to see them.
   */
  forgotten = 0;
  /** Resolves when the writer thread is ready, or has failed to start. */
  readonly started: Promise<void>;
  /** Whether the system has refused to start the thread. It is known once `started` has resolved. */
  wasRefused = false;
  readonly #path: string;
  readonly #thread: RequestThread<WriterRequest, WriterReply>;
  readonly #left = new Int32Array(new SharedArrayBuffer(4));
  readonly #failures: MessagePort;
  readonly #spare = new SpareBlocks(SPARE_BYTES_MAX);
  #open: Changes | undefined;
  /** The total number of transactions that were sent to the writer thread. */
  #handedOver = 0;
  #isReady = false;
  #failure: MvccError | undefined;
  #pause: Promise<void> | undefined;
  #closing: Promise<void> | undefined;

  /** Starts the writer thread on the existing database at `path`. `settings` are the pragmas of its connection. */
  constructor(path: string, settings: readonly string[]) {
    this.#path = path;
    // Load the thread from TypeScript when this file runs from source, as in tests, and otherwise from compiled code.
    const extension = import.meta.url.endsWith('.ts') ? 'ts' : 'js';
    const addressOf = (name: string): string =>
      new URL(`./${name}.${extension}`, import.meta.url).href;
    const { port1, port2 } = new MessageChannel();
    this.#failures = port1;
    const workerData: WriterInput = {
      path,
      engine: createRequire(import.meta.url).resolve('better-sqlite3'),
      modules: {
        connection: addressOf('sqlite-connection'),
        statements: addressOf('statements'),
        zstd: addressOf('zstd'),
      },
      dictionary: KUBERNETES_DICTIONARY,
      settings,
      left: this.#left,
      failedLeft: FAILED_LEFT,
      failures: port2,
    };
    this.#thread = new RequestThread({
      module: new URL(addressOf('writer')),
      name: 'the writer thread',
      workerData,
      transferList: [port2],
      resourceLimits: { maxOldGenerationSizeMb: HEAP_MEBIBYTES_MAX, maxYoungGenerationSizeMb: 4 },
      onFailure: (error) => {
        if (!this.#isReady) return;
        this.#fail(engineError(error.cause ?? error, path, 'the writer thread'));
      },
    });
    this.started = this.#thread.request('ping').then(
      () => {
        this.#isReady = this.#thread.isOpen;
      },
      // If the thread fails to start, that is no error: the main thread goes on writing transactions itself.
      (error: unknown) => {
        this.wasRefused = isRefusedThread(error);
      },
    );
  }

  /**
   * Begins a transaction, or returns undefined if the writer thread is not ready. Throws if writing an earlier
   * transaction has failed.
   */
  begin(): Changes | undefined {
    this.forget();
    if (this.#failure !== undefined) throw this.#failure;
    if (!this.#isReady) return undefined;
    this.#open = new Changes(this.#spare);
    this.unwritten.add(this.#open);
    return this.#open;
  }

  /** Sends the open transaction to the writer thread. */
  commit(): void {
    const open = this.#open;
    if (open === undefined) return;
    this.#open = undefined;
    this.#handedOver++;
    Atomics.add(this.#left, 0, 1);
    const changes = open.share();
    let from = 0;
    for (; changes.rows.length - from > MESSAGE_ROWS_MAX; from += MESSAGE_ROWS_MAX) {
      const rows = changes.rows.slice(from, from + MESSAGE_ROWS_MAX);
      this.#thread.send({ steps: [], rows, times: [], isPartial: true });
    }
    this.#thread.send({ ...changes, rows: changes.rows.slice(from) });
  }

  /** Whether the writer thread takes transactions. */
  get isReady(): boolean {
    return this.#isReady;
  }

  /** Runs `Backend.reclaim` after the committed transactions. Its failure changes nothing, so the thread goes on. */
  async reclaim(pagesMax: number): Promise<'more' | 'done'> {
    try {
      const reply = await this.#thread.request({ reclaimedPagesMax: pagesMax });
      return reply === 'more' ? reply : 'done';
    } catch (error) {
      throw engineError(error, this.#path, 'reclaiming space');
    }
  }

  /** Moves the WAL's frames into the database file. Resolves to undefined if they are too many, or the thread no longer writes. */
  async checkpoint(): Promise<Checkpointed | undefined> {
    if (!this.#isReady || this.#closing !== undefined) return undefined;
    try {
      const reply = await this.#thread.request({ movedBytesMax: CHECKPOINT_BYTES_MAX });
      return typeof reply === 'object' ? reply : undefined;
    } catch (error) {
      throw engineError(error, this.#path, 'checkpointing');
    }
  }

  /** Frees the page cache of the writer thread's connection. */
  trimMemory(): void {
    if (this.#closing === undefined) this.#thread.send('trim');
  }

  /** Discards the open transaction. */
  rollback(): void {
    if (this.#open === undefined) return;
    // V8 is slow to collect shared memory, so dropped blocks would pile up while transactions keep moving to the main thread.
    for (const block of this.#open.blocks) this.#spare.give(block);
    this.#open = undefined;
    this.unwritten.dropNewest();
  }

  /**
   * Removes the transactions that have been written from `unwritten`. From then on they must be read from the database.
   */
  forget(): void {
    if (this.unwritten.isEmpty || this.#failure !== undefined) return;
    const left = Atomics.load(this.#left, 0);
    if (left < 0) {
      this.#fail(this.#readFailure());
      return;
    }
    const written = this.unwritten.keepNewest(left + (this.#open === undefined ? 0 : 1));
    this.forgotten += written.length;
    for (const block of written.flatMap(({ blocks }) => blocks)) this.#spare.give(block);
  }

  /** Blocks the calling thread until all committed transactions are written. Throws if a write has failed. */
  finish(): void {
    for (let waits = 0, before = 0; ; waits++) {
      const left = Atomics.load(this.#left, 0);
      if (left <= 0) break;
      if (left !== before) waits = 0;
      before = left;
      if (waits === WAITS_MAX) this.#fail(this.#silence());
      if (this.#failure !== undefined) throw this.#failure;
      Atomics.wait(this.#left, 0, left, WAIT_MS);
    }
    this.forget();
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Resolves when all transactions committed before the call are written, and rejects if a write has failed. */
  async idle(): Promise<void> {
    await this.#whenWritten(this.#handedOver);
    this.forget();
    if (this.#failure !== undefined) throw this.#failure;
  }

  /** Backpressure: returns a promise while too many bytes are waiting to be written. See `Backend.gate`. */
  gate(): Promise<void> | undefined {
    if (!this.#isFull()) return undefined;
    this.forget();
    if (this.#failure !== undefined || !this.#isFull()) return undefined;
    this.#pause ??= this.#whenWritten(this.#written + 1).finally(() => {
      this.#pause = undefined;
    });
    return this.#pause;
  }

  /** Stops the writer thread once all committed transactions are written or a write has failed. Idempotent. */
  close(): Promise<void> {
    this.#closing ??= this.#closeOnce();
    return this.#closing;
  }

  async #closeOnce(): Promise<void> {
    await this.#whenWritten(this.#handedOver);
    if (this.#isReady && this.#failure === undefined) {
      this.#thread.send('close');
      await this.#thread.close();
    }
    await this.#thread.terminate();
    this.#failures.close();
  }

  #isFull(): boolean {
    const { bytes, all } = this.unwritten;
    // Waiting does not shrink the open transaction.
    if (all.length === 1 && this.#open !== undefined) return false;
    return bytes >= UNWRITTEN_BYTES_MAX || all.length >= UNWRITTEN_TRANSACTIONS_MAX;
  }

  get #written(): number {
    return this.#handedOver - Math.max(0, Atomics.load(this.#left, 0));
  }

  async #whenWritten(count: number): Promise<void> {
    // Keep the process alive while a caller is waiting.
    const release = this.#thread.hold();
    try {
      for (;;) {
        const left = Atomics.load(this.#left, 0);
        if (this.#handedOver - left >= count || left < 0) return;
        const change = Atomics.waitAsync(this.#left, 0, left);
        if (change.async) await change.value;
      }
    } finally {
      release();
    }
  }

  #readFailure(): MvccError {
    const received = receiveMessageOnPort(this.#failures) as { message: EncodedError } | undefined;
    const error = received ? decodeError(received.message) : new Error('the thread has ended');
    return engineError(error, this.#path, 'writing');
  }

  #silence(): MvccError {
    const seconds = (WAIT_MS * WAITS_MAX) / 1000;
    return new MvccError('io', `${this.#path}: a transaction was not written in ${seconds} s`);
  }

  /**
   * Records the failure and wakes all waiters. No further transactions are accepted, but the unwritten ones stay
   * readable.
   */
  #fail(failure: MvccError): void {
    this.#failure ??= failure;
    this.#isReady = false;
    Atomics.store(this.#left, 0, FAILED_LEFT);
    Atomics.notify(this.#left, 0);
  }
}
