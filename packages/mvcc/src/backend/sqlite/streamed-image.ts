/**
 * A snapshot that is produced while it is read, so that a large store needs no second copy on the disk. Only the rows are copied, in one
 * short transaction, into a small database: the *skeleton*. A worker thread then reads the records from the live database, without keeping
 * a transaction open. The caller ensures that none of them is deleted meanwhile.
 */
import { rm } from 'node:fs/promises';
import { invariant } from '@kv/wire';
import { MvccError } from '../../errors.js';
import type { BackendImage, RowAddress } from '../backend.js';
import { copyError } from './sqlite-image.js';
import { WorkerHost } from './worker-host.js';
import type { WorkerReply, WorkerRequest } from './worker-protocol.js';

export class StreamedImage {
  readonly #worker: WorkerHost;
  readonly #skeleton: string;
  readonly #onClosed: () => void;
  /** Set once the image is closed. Its reader then fails with this error. */
  #ended: MvccError | undefined;
  #closing: Promise<void> | undefined;

  /** Takes ownership of the empty file `skeleton`. */
  constructor(path: string, skeleton: string, onClosed: () => void) {
    this.#worker = new WorkerHost(path);
    this.#skeleton = skeleton;
    this.#onClosed = onClosed;
  }

  /** Copies the rows and computes the size. `module` exports `streamDatabase`, and `check` cancels the work by throwing. */
  async open(
    rows: readonly RowAddress[],
    module: string,
    check: () => void,
  ): Promise<BackendImage> {
    const target = this.#skeleton;
    let reply = await this.#ask({
      type: 'export',
      target,
      rows,
      module: undefined,
      isSkeleton: true,
    });
    while (reply.type === 'exporting') reply = await this.#ask({ type: 'export-more' });
    invariant(reply.type === 'exported', 'an export is answered by one', { reply: reply.type });
    let step = await this.#step({ type: 'stream', module, skeleton: target });
    while (step === 'sizing') {
      check();
      step = await this.#step({ type: 'stream-more' });
    }
    invariant(typeof step === 'number', 'a stream begins with its size');
    const chunks = this.#chunks(step);
    return { bytes: step, rows: reply.rows, chunks, close: () => this.close() };
  }

  /** Stops the worker and deletes the skeleton. A reader that is not finished fails with `reason`. Idempotent. */
  close(reason?: MvccError): Promise<void> {
    this.#ended ??= reason ?? new MvccError('io', `${this.#skeleton}: the copy is closed`);
    this.#closing ??= this.#closeOnce();
    return this.#closing;
  }

  async #closeOnce(): Promise<void> {
    try {
      // A worker that has crashed has reported that to the reader already.
      await this.#worker.close().catch(() => undefined);
      await rm(this.#skeleton, { force: true });
    } finally {
      this.#onClosed();
    }
  }

  async *#chunks(bytes: number): AsyncGenerator<Uint8Array, void, undefined> {
    let sent = 0;
    for (let chunk = await this.#step({ type: 'stream-more' }); chunk !== undefined;) {
      invariant(chunk instanceof Uint8Array, 'only bytes follow the size of a stream');
      sent += chunk.length;
      // The worker produces the next chunk while the caller uses this one. Its error is thrown when the caller asks for that chunk.
      const next = this.#step({ type: 'stream-more' });
      next.catch(() => undefined);
      // The last bytes are held back until the worker has finished all of its checks.
      if (sent >= bytes) invariant((await next) === undefined, 'a stream ends at its size');
      yield chunk;
      chunk = await next;
    }
    invariant(sent === bytes, 'a stream has the size that was announced', { sent, bytes });
  }

  async #step(request: WorkerRequest): Promise<Extract<WorkerReply, { type: 'streamed' }>['step']> {
    const reply = await this.#ask(request);
    invariant(reply.type === 'streamed', 'a stream is answered by one', { reply: reply.type });
    return reply.step;
  }

  async #ask(request: WorkerRequest): Promise<WorkerReply> {
    if (this.#ended !== undefined) throw this.#ended;
    return this.#worker.ask(request).catch((error: unknown) => {
      throw this.#ended ?? copyError(error, this.#skeleton);
    });
  }
}
