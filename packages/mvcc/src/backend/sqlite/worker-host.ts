/** The main thread's handle on the storage worker. It starts the worker, and turns the worker's errors into those of the store. */
import { createRequire } from 'node:module';
import { RequestThread, ThreadError } from '@kv/threads';
import { invariant } from '@kv/wire';
import { MvccError } from '../../errors.js';
import { copyNiceness } from '../copy-priority.js';
import { DRIVE_CACHE_SETTINGS } from './drive-cache.js';
import { isSuspicion, judgeSuspicion, type SecondRead } from './second-read.js';
import { engineError, resultCode } from './sqlite-errors.js';
import type { WorkerInput, WorkerReply, WorkerRequest } from './worker-protocol.js';

/** The default limit of the worker's JavaScript heap. SQLite's page cache is not included. */
const HEAP_MEBIBYTES_MAX = 32;
const DOING = 'work in the background';

export class WorkerHost {
  readonly #path: string;
  readonly #thread: RequestThread<WorkerRequest, WorkerReply>;

  /** Starts the worker, which opens the existing database at `path`. */
  constructor(path: string, heapMebibytesMax: number = HEAP_MEBIBYTES_MAX) {
    this.#path = path;
    // Load the worker from TypeScript when this file runs from source, as in tests, and otherwise from compiled code.
    const extension = import.meta.url.endsWith('.ts') ? 'ts' : 'js';
    const workerData: WorkerInput = {
      path,
      engine: createRequire(import.meta.url).resolve('better-sqlite3'),
      settings: DRIVE_CACHE_SETTINGS,
      copyNiceness,
    };
    this.#thread = new RequestThread({
      module: new URL(`./worker.${extension}`, import.meta.url),
      name: 'the storage worker',
      workerData,
      resourceLimits: { maxOldGenerationSizeMb: heapMebibytesMax, maxYoungGenerationSizeMb: 4 },
    });
  }

  /** Reads the database again in a new worker, and resolves with the error that the suspicion turns out to be. */
  static async examine(suspicion: Error, path: string, doing: string): Promise<MvccError> {
    const thread = new WorkerHost(path).#thread;
    let second: SecondRead;
    try {
      const reply = await thread.request({ type: 'check' });
      invariant(reply.type === 'checked', 'the worker replies to a check with its report');
      second = reply;
    } catch (error) {
      second = { error: causeOf(error) };
    } finally {
      await thread.terminate();
    }
    return judgeSuspicion(suspicion, second, path, doing);
  }

  /** Resolves to the worker's reply, or rejects with an MvccError. The worker handles requests in the order in which they were made. */
  async ask(request: WorkerRequest): Promise<WorkerReply> {
    try {
      return await this.#thread.request(request);
    } catch (error) {
      const cause = causeOf(error);
      if (isSuspicion(cause)) throw await WorkerHost.examine(cause, this.#path, DOING);
      throw this.#storeError(cause);
    }
  }

  /** Lets the worker finish its pending requests, closes its connection and stops it. Idempotent. */
  async close(): Promise<void> {
    try {
      if (this.#thread.isOpen) await this.ask({ type: 'close' });
    } finally {
      await this.#thread.terminate();
    }
  }

  #storeError(error: unknown): MvccError {
    if (error instanceof ThreadError) {
      return new MvccError('io', `${this.#path}: ${error.message}`, { cause: error });
    }
    // If the worker has found corrupt data, the error must keep the code `corrupt`, so that the member learns that its
    // store is damaged.
    if (error instanceof Error && resultCode(error) === 'corrupt') {
      return new MvccError('corrupt', error.message);
    }
    return engineError(error, this.#path, DOING);
  }
}

/** A worker that cannot open the database crashes with SQLite's error, whose code tells damage from a full disk. */
function causeOf(error: unknown): unknown {
  return error instanceof ThreadError && error.code === 'crashed' ? error.cause : error;
}
