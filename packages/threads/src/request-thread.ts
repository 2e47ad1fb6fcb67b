/** The owner's side of a worker thread that replies to requests. This is the only file that creates a `Worker`. */
import { Worker } from 'node:worker_threads';
import type { ResourceLimits, Transferable } from 'node:worker_threads';
import { systemLimitOf } from '@kv/wire';
import { decodeError, type ErrorClass } from './error-codec.js';
import { threadModule } from './launch.js';
import type { FromWorker, ToWorker } from './protocol.js';
import { isRefusedThread, reportRefusal } from './refusal.js';
import { ThreadError } from './thread-error.js';

export interface ThreadOptions {
  /** The path or URL of the module that the thread runs. */
  readonly module: string | URL;
  /** The subject of error messages about the thread, such as `the storage worker`. */
  readonly name: string;
  /** Errors of these classes are still instances of them after they have crossed from the thread. All errors keep their `code`. */
  readonly errorClasses?: readonly ErrorClass[];
  readonly resourceLimits?: ResourceLimits;
  /** Aborting this signal terminates the thread. Requests then reject with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

export interface RequestThreadOptions<Notice = never> extends ThreadOptions {
  /** The value of `workerData` in the thread. */
  readonly workerData?: unknown;
  /** The ports and buffers in `workerData` that are moved to the thread instead of being copied. */
  readonly transferList?: readonly Transferable[];
  /** Receives the values that the thread passes to `notifyOwner`. */
  readonly onNotice?: (notice: Notice) => void;
  /** Called once if the thread crashes or exits unexpectedly, whether or not a request is pending. */
  readonly onFailure?: (error: ThreadError) => void;
}

interface PendingRequest<Reply> {
  readonly resolve: (reply: Reply) => void;
  readonly reject: (reason: unknown) => void;
}

function crashOf(name: string, cause: unknown): ThreadError {
  if (!(cause instanceof Error))
    return new ThreadError('crashed', `${name} failed: ${String(cause)}`, { cause });
  // Node's whole message may be "EAGAIN". The limit goes into the cause, because some owners pass on only that.
  const limit = systemLimitOf(`thread: ${cause.message}`);
  if (limit !== undefined && !cause.message.includes(limit)) cause.message += `; ${limit}`;
  const error = new ThreadError('crashed', `${name} failed: ${cause.message}`, { cause });
  if (isRefusedThread(cause)) reportRefusal(error);
  return error;
}

/**
 * Lets a thread start after the working directory was deleted. Node's bootstrap of a worker calls `process.cwd()` for a debug message, which
 * throws then. But only a worker's first call throws, and with any module to preload, Node makes that call earlier and ignores its error.
 * Changing the directory instead would redirect every relative path of the process.
 */
const TOLERATE_DELETED_DIRECTORY = '--require=node:path';

function startWorker(options: RequestThreadOptions): Worker {
  const { module, name, workerData, transferList = [], resourceLimits = {} } = options;
  try {
    // The Node options of the process are not inherited: some, such as `--input-type`, would keep the module from loading.
    return new Worker(threadModule(module), {
      workerData,
      transferList: [...transferList],
      resourceLimits,
      execArgv: [TOLERATE_DELETED_DIRECTORY],
    });
  } catch (error) {
    throw isRefusedThread(error) ? crashOf(name, error) : error;
  }
}

/**
 * A worker thread whose module calls `serveRequests`. It handles requests one at a time, in the order in which they were made. The thread
 * keeps the process alive only while a reply is awaited, during a `hold`, and while it is being closed.
 */
export class RequestThread<Request, Reply, Notice = never> {
  readonly #options: RequestThreadOptions<Notice>;
  readonly #worker: Worker;
  readonly #exited: Promise<void>;
  readonly #pending = new Map<number, PendingRequest<Reply>>();
  #nextId = 0;
  #holds = 0;
  /** Set once the thread accepts no more requests, with the reason that they are rejected with. */
  #refusal: { readonly reason: unknown } | undefined;
  /** Whether the thread has exited, has crashed or is being terminated, so that no more replies are expected. */
  #hasEnded = false;

  /** Starts the thread. Requests can be made at once; they wait until its module has loaded. Throws if `signal` is already aborted, or the system refuses the thread. */
  constructor(options: RequestThreadOptions<Notice>) {
    const { name, signal } = options;
    signal?.throwIfAborted();
    this.#options = options;
    const worker = startWorker(options);
    this.#worker = worker;
    const crash = (cause: unknown): void => {
      this.#fail(crashOf(name, cause));
    };
    const abort = (): void => {
      this.#end(signal?.reason);
    };
    worker.on('message', (message: FromWorker<Reply, Notice>) => {
      this.#receive(message);
    });
    worker.on('error', crash).on('messageerror', crash);
    signal?.addEventListener('abort', abort, { once: true });
    this.#exited = new Promise((resolve) => {
      worker.once('exit', (status) => {
        signal?.removeEventListener('abort', abort);
        resolve();
        if (this.#refusal !== undefined && this.#pending.size === 0) return;
        this.#fail(new ThreadError('exited', `${name} exited with status ${status}`));
      });
    });
    // This must come last, because adding a listener for `message` makes the thread keep the process alive again.
    worker.unref();
  }

  /** Whether the thread still accepts requests. */
  get isOpen(): boolean {
    return this.#refusal === undefined;
  }

  /** Resolves to the result of the thread's handler. Rejects with the error that the handler throws, or with a `ThreadError`. */
  async request(request: Request, transferList?: readonly Transferable[]): Promise<Reply> {
    if (this.#refusal !== undefined) throw this.#refusal.reason;
    const id = this.#nextId++;
    this.#post({ type: 'request', id, request }, transferList);
    const release = this.hold();
    try {
      return await new Promise<Reply>((resolve, reject) => {
        this.#pending.set(id, { resolve, reject });
      });
    } finally {
      release();
    }
  }

  /** Sends a request that gets no reply. If its handler throws, the thread crashes. A thread that is no longer open drops the request. */
  send(request: Request, transferList?: readonly Transferable[]): void {
    if (this.isOpen) this.#post({ type: 'one-way', request }, transferList);
  }

  /**
   * Keeps the process alive until the returned function is called, which must happen at most once. A caller needs this when it waits for
   * the thread in another way than by `request`, for example with `Atomics.waitAsync`, which Node does not count as pending work.
   */
  hold(): () => void {
    if (this.#holds++ === 0) this.#worker.ref();
    return () => {
      // A thread that is ending must keep the process alive, or a caller that awaits its exit would never continue.
      if (--this.#holds === 0 && this.isOpen) this.#worker.unref();
    };
  }

  /**
   * Lets the thread finish the requests made so far, and resolves when it has exited. It exits only once it has no timers, ports or sockets
   * left; `terminate` can cut the wait short. Idempotent.
   */
  close(): Promise<void> {
    if (this.isOpen) {
      this.#refusal = { reason: this.#closedError() };
      this.#worker.ref();
      this.#post({ type: 'close' });
    }
    return this.#exited;
  }

  /** Stops the thread at once, and resolves when it has exited. Pending requests reject with ThreadError `closed`. Idempotent. */
  terminate(): Promise<void> {
    this.#end(this.#closedError());
    return this.#exited;
  }

  #post(message: ToWorker<Request>, transferList?: readonly Transferable[]): void {
    this.#worker.postMessage(message, transferList);
  }

  #receive(message: FromWorker<Reply, Notice>): void {
    if (message.type === 'notice') {
      this.#options.onNotice?.(message.notice);
      return;
    }
    const pending = this.#pending.get(message.id);
    this.#pending.delete(message.id);
    if (message.type === 'reply') pending?.resolve(message.reply);
    else pending?.reject(decodeError(message.error, this.#options.errorClasses));
  }

  #fail(error: ThreadError): void {
    if (this.#hasEnded) return;
    this.#end(error);
    this.#options.onFailure?.(error);
  }

  #end(reason: unknown): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#refusal ??= { reason };
    for (const { reject } of this.#pending.values()) reject(reason);
    this.#pending.clear();
    this.#worker.ref();
    void this.#worker.terminate();
  }

  #closedError(): ThreadError {
    return new ThreadError('closed', `${this.#options.name} was closed`);
  }
}
