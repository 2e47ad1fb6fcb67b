/**
 * The thread that writes committed transactions, as the thread that serves sees it. What is not in the database yet is in `unwritten`, where
 * readers look first.
 */
import { createRequire } from 'node:module';
import { MessageChannel, receiveMessageOnPort, Worker } from 'node:worker_threads';
import type { MessagePort } from 'node:worker_threads';
import { MvccError } from '../errors.js';
import { Changes } from './changes.js';
import { blockBytes } from './record-block.js';
import type { RecordBlock } from './record-block.js';
import { engineError } from './sqlite-errors.js';
import { Unwritten } from './unwritten.js';
import { failedLeft } from './writer-protocol.js';
import type { WriterFailure, WriterInput, WriterRequest } from './writer-protocol.js';

/** On its way before `gate` asks for a pause. */
const unwrittenBytesMax = 8 * 1024 * 1024;
/** Kept to be used again: as many as can be on their way, since only a collection of the whole heap frees shared memory. */
const spareBlocksMax = unwrittenBytesMax / blockBytes;
/** V8's part of what the thread may use; records lie outside, and SQLite's cache comes on top. */
const heapMebibytesMax = 32;
/** One transaction may take so long, counted in short waits: a process that was stopped meanwhile has lost one of them. */
const waitMs = 100;
const waitsMax = 600;

export class WriterHost {
  /** The oldest first; the last one may be a transaction that is open. */
  readonly unwritten: Unwritten = new Unwritten();
  /** Transactions that are no longer in `unwritten`. Whoever has looked at the database before that changed has to look again. */
  forgotten = 0;
  /** Resolves when transactions can be handed over, or when there is no thread to be had. */
  readonly started: Promise<void>;
  private readonly path: string;
  private readonly worker: Worker;
  private readonly left = new Int32Array(new SharedArrayBuffer(4));
  private readonly failures: MessagePort;
  private readonly spare: RecordBlock[] = [];
  private open: Changes | undefined;
  /** Transactions, ever. */
  private handedOver = 0;
  private isReady = false;
  private failure: MvccError | undefined;
  private waiters = 0;
  private pause: Promise<void> | undefined;
  private closing: Promise<void> | undefined;

  /** Opens the database at `path`, which must exist; `settings` are pragmas of the thread's connection. */
  constructor(path: string, settings: readonly string[]) {
    this.path = path;
    // Compiled code runs beside compiled code, sources (in tests) beside sources.
    const extension = import.meta.url.endsWith('.ts') ? 'ts' : 'js';
    const addressOf = (name: string): string =>
      new URL(`./${name}.${extension}`, import.meta.url).href;
    const { port1, port2 } = new MessageChannel();
    this.failures = port1;
    const workerData: WriterInput = {
      path,
      engine: createRequire(import.meta.url).resolve('better-sqlite3'),
      modules: { connection: addressOf('sqlite-connection'), statements: addressOf('statements') },
      settings,
      left: this.left,
      failedLeft,
      failures: port2,
    };
    this.worker = new Worker(new URL(addressOf('writer')), {
      workerData,
      transferList: [port2],
      resourceLimits: { maxOldGenerationSizeMb: heapMebibytesMax, maxYoungGenerationSizeMb: 4 },
      execArgv: [],
    });
    this.worker.unref();
    this.started = new Promise((resolve) => {
      this.worker.once('message', () => {
        this.isReady = true;
        resolve();
      });
      this.worker.on('error', (error) => {
        // One that does not even start is done without.
        if (this.isReady) this.fail(engineError(error, path, 'the thread that writes'));
        resolve();
      });
    });
  }

  /** Begins a transaction; undefined while the thread takes none. Throws what has made an earlier one fail. */
  begin(): Changes | undefined {
    this.forget();
    if (this.failure !== undefined) throw this.failure;
    if (!this.isReady) return undefined;
    this.open = new Changes(this.spare);
    this.unwritten.add(this.open);
    return this.open;
  }

  /** Hands over what is open. */
  commit(): void {
    const { open } = this;
    if (open === undefined) return;
    this.open = undefined;
    this.handedOver++;
    Atomics.add(this.left, 0, 1);
    this.send(open.share());
  }

  /** Gives up what is open. */
  rollback(): void {
    if (this.open === undefined) return;
    this.open = undefined;
    this.unwritten.dropNewest();
  }

  /** Forgets what has been written: it is to be read in the newest commit from here on. */
  forget(): void {
    if (this.unwritten.isEmpty || this.failure !== undefined) return;
    const left = Atomics.load(this.left, 0);
    if (left < 0) {
      this.fail(this.readFailure());
      return;
    }
    const written = this.unwritten.keepNewest(left + (this.open === undefined ? 0 : 1));
    this.forgotten += written.length;
    for (const { blocks } of written) this.reuse(blocks);
  }

  /** Waits, on this very thread, until all that was handed over is written. Throws if that has failed. */
  finish(): void {
    for (let waits = 0, before = 0; ; waits++) {
      const left = Atomics.load(this.left, 0);
      if (left <= 0) break;
      if (left !== before) waits = 0;
      before = left;
      if (waits === waitsMax) this.fail(this.silence());
      if (this.failure !== undefined) throw this.failure;
      Atomics.wait(this.left, 0, left, waitMs);
    }
    this.forget();
    if (this.failure !== undefined) throw this.failure;
  }

  /** Resolves when all that was handed over before the call is written; rejects if that has failed. */
  async idle(): Promise<void> {
    await this.whenWritten(this.handedOver);
    this.forget();
    if (this.failure !== undefined) throw this.failure;
  }

  /** While a promise is returned, enough is on its way: see `Backend.gate`. */
  gate(): Promise<void> | undefined {
    if (this.unwritten.bytes < unwrittenBytesMax) return undefined;
    this.forget();
    if (this.failure !== undefined || this.unwritten.bytes < unwrittenBytesMax) return undefined;
    this.pause ??= this.whenWritten(this.written + 1).finally(() => {
      this.pause = undefined;
    });
    return this.pause;
  }

  /** Ends the thread once what was handed over is written, or has failed. Idempotent. */
  close(): Promise<void> {
    this.closing ??= this.closeOnce();
    return this.closing;
  }

  private async closeOnce(): Promise<void> {
    await this.whenWritten(this.handedOver);
    const ended = new Promise((resolve) => this.worker.once('exit', resolve));
    if (this.isReady && this.failure === undefined) {
      this.worker.ref();
      this.send('close');
      await ended;
    }
    await this.worker.terminate();
    this.failures.close();
  }

  private get written(): number {
    return this.handedOver - Math.max(0, Atomics.load(this.left, 0));
  }

  private async whenWritten(count: number): Promise<void> {
    // While somebody waits, the process must not end for lack of other work.
    if (this.waiters++ === 0) this.worker.ref();
    try {
      for (;;) {
        const left = Atomics.load(this.left, 0);
        if (this.handedOver - left >= count || left < 0) return;
        const change = Atomics.waitAsync(this.left, 0, left);
        if (change.async) await change.value;
      }
    } finally {
      if (--this.waiters === 0) this.worker.unref();
    }
  }

  private send(request: WriterRequest): void {
    this.worker.postMessage(request);
  }

  private reuse(blocks: readonly RecordBlock[]): void {
    for (const block of blocks) {
      if (this.spare.length === spareBlocksMax) return;
      if (block.bytes.length !== blockBytes) continue;
      block.count = 0;
      this.spare.push(block);
    }
  }

  private readFailure(): MvccError {
    const received = receiveMessageOnPort(this.failures) as { message: WriterFailure } | undefined;
    const { code, message } = received?.message ?? { code: '', message: 'the thread has ended' };
    return engineError(Object.assign(new Error(message), { code }), this.path, 'writing');
  }

  private silence(): MvccError {
    const seconds = (waitMs * waitsMax) / 1000;
    return new MvccError('io', `${this.path}: a transaction was not written in ${seconds} s`);
  }

  /** Nothing is handed over any more; what is on its way stays readable. */
  private fail(failure: MvccError): void {
    this.failure ??= failure;
    this.isReady = false;
    Atomics.store(this.left, 0, failedLeft);
    Atomics.notify(this.left, 0);
  }
}
