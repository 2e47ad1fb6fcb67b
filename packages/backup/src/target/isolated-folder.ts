/**
 * A backup folder that only a helper process touches. A call into a dead mount cannot be cancelled, and Node does not exit before the calls of
 * all its threads have returned. In a process of its own, such a call delays neither the member's syncs nor its exit.
 */
import type { ChildProcess } from 'node:child_process';
import { createRequire } from 'node:module';
import { errorOf, systemClock, type Clock } from '@kv/base';
import { FLAG_AGAINST_DEBUGGER } from '@kv/base/signals';
import { decodeError, forkHelper } from '@kv/threads';
import { withSystemLimit } from '@kv/wire';
import { STARTED, type FolderRequest, type FromHelper, type ToHelper } from './folder-protocol.js';
import type { BackupTarget, ScanRange, StoredFile } from './target.js';

/** The helper only passes bytes on, so it needs neither a large young generation nor compiler threads. */
const NODE_FLAGS = ['--expose-gc', '--max-semi-space-size=1', '--v8-pool-size=1', '--max-opt=1'];

/** With these settings, glibc returns the memory of a chunk to the system as soon as it is freed. */
const ALLOCATOR_ENV = { MALLOC_ARENA_MAX: '1', MALLOC_MMAP_THRESHOLD_: '8192' };

/**
 * How long a helper may take to start. One that takes longer is replaced by another, which gets twice the time. Requests wait for that, because
 * a member on a slow machine would otherwise fail at every start. They fail only when a helper has not started within the longest time.
 */
const START_MS = 10_000;
const START_MS_MAX = 80_000;

/** Node hangs or aborts without a word if it cannot start one of its own threads. */
const START_HINT =
  'check that further threads and processes may be started: TasksMax, the pids limit of the container, and "ulimit -u"';

export class IsolatedFolder implements BackupTarget {
  readonly address: string;
  readonly #pending = new Map<number, (reply: FromHelper | Error) => void>();
  /** The first request starts it, and so does the first request after it has died. */
  #helper: ChildProcess | undefined;
  #exited: Promise<void> = Promise.resolve();
  readonly #clock: Pick<Clock, 'after'>;
  /** The requests that wait for the helper's start, or undefined once it has started. A helper that is replaced has therefore got none. */
  #unsent: ToHelper[] | undefined;
  #nextId = 0;
  #isClosed = false;

  constructor(path: string, clock: Pick<Clock, 'after'> = systemClock) {
    this.#clock = clock;
    this.address = path;
  }

  /** Resolves when the helper has exited. A worker thread must wait for that, or the helper remains as a zombie. */
  get exited(): Promise<void> {
    return this.#exited;
  }

  list(after: string = '', onProgress?: () => void): Promise<readonly StoredFile[]> {
    return this.#request(
      { type: 'list', after, reportsProgress: onProgress !== undefined },
      onProgress,
    );
  }

  scan(range: ScanRange): AsyncGenerator<readonly StoredFile[]> {
    return this.#receive({ type: 'scan', transfer: this.#nextId++, range });
  }

  folders(): Promise<readonly string[]> {
    return this.#request({ type: 'folders' });
  }

  read(name: string): AsyncGenerator<Uint8Array> {
    return this.#receive({ type: 'read', transfer: this.#nextId++, name });
  }

  async *#receive<T>(first: FolderRequest & { readonly transfer: number }): AsyncGenerator<T> {
    const { transfer } = first;
    try {
      let chunk = await this.#request<T | undefined>(first);
      while (chunk !== undefined) {
        yield chunk;
        chunk = await this.#request({ type: 'next', transfer });
      }
    } finally {
      await this.#release(transfer);
    }
  }

  async write(name: string, chunks: AsyncIterable<Uint8Array>, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    const transfer = this.#nextId++;
    const abort = (): void => void this.#release(transfer);
    signal.addEventListener('abort', abort);
    try {
      await this.#request({ type: 'write', transfer, name });
      for await (const bytes of chunks) await this.#request({ type: 'chunk', transfer, bytes });
      await this.#request({ type: 'commit', transfer });
    } catch (error) {
      signal.throwIfAborted();
      throw error;
    } finally {
      signal.removeEventListener('abort', abort);
      await this.#release(transfer);
    }
  }

  remove(name: string): Promise<void> {
    return this.#request({ type: 'remove', name });
  }

  sweep(beforeMs: number): Promise<void> {
    return this.#request({ type: 'sweep', beforeMs });
  }

  close(): void {
    this.#isClosed = true;
    this.#helper?.kill('SIGKILL');
    this.#rejectPending(new Error('the backup folder was closed'));
  }

  async #release(transfer: number): Promise<void> {
    if (this.#helper === undefined) return;
    await this.#request({ type: 'release', transfer }).catch(() => undefined);
  }

  async #request<T = undefined>(request: FolderRequest, onProgress?: () => void): Promise<T> {
    if (this.#isClosed) throw new Error('the backup folder was closed');
    const helper = (this.#helper ??= this.#start(START_MS, []));
    const message: ToHelper = { id: this.#nextId++, request };
    const reply = await new Promise<FromHelper | Error>((resolve) => {
      this.#pending.set(message.id, (each) => {
        if (each instanceof Error || each.isProgress !== true) resolve(each);
        else onProgress?.();
      });
      // If the helper could not be started or has died, one of its events settles the request.
      if (this.#unsent !== undefined) this.#unsent.push(message);
      else if (helper.connected) helper.send(message, () => undefined);
    });
    this.#pending.delete(message.id);
    if (reply instanceof Error) throw reply;
    if (reply.error !== undefined) throw decodeError(reply.error);
    return reply.value as T;
  }

  #start(startMs: number, unsent: ToHelper[]): ChildProcess {
    this.#unsent = unsent;
    // The module is resolved by its package name, because the helper runs compiled code only.
    const module = createRequire(import.meta.url).resolve('@kv/backup/folder-process');
    const helper = forkHelper(module, [this.address], {
      execArgv: [FLAG_AGAINST_DEBUGGER, ...NODE_FLAGS],
      env: { ...process.env, ...ALLOCATOR_ENV, NODE_OPTIONS: '' },
      serialization: 'advanced',
      // A helper that hangs must not keep the pipes of the member's output open.
      stdio: ['ignore', 'ignore', 'ignore', 'ipc'],
    });
    let hasStarted = false;
    const giveUp = (how: string): void => {
      timer.cancel();
      if (this.#helper !== helper) return;
      this.#helper = undefined;
      this.#rejectPending(new Error(`the helper process for the backup folder ${how}`));
    };
    const timer = this.#clock.after(startMs, () => {
      helper.kill('SIGKILL');
      if (startMs >= START_MS_MAX || this.#isClosed) {
        giveUp(`has not started within ${startMs / 1000} s; ${START_HINT}`);
        return;
      }
      try {
        this.#helper = this.#start(2 * startMs, unsent);
      } catch (error) {
        giveUp(`failed: ${withSystemLimit(errorOf(error).message)}`);
      }
    });
    helper.on('message', (reply: FromHelper | typeof STARTED) => {
      if (reply !== STARTED) {
        this.#pending.get(reply.id)?.(reply);
        return;
      }
      if (this.#helper !== helper) return;
      hasStarted = true;
      timer.cancel();
      this.#unsent = undefined;
      for (const message of unsent) helper.send(message, () => undefined);
    });
    this.#exited = new Promise((resolve) => {
      helper.on('error', (error) => {
        resolve();
        giveUp(`failed: ${withSystemLimit(error.message)}`);
      });
      helper.once('exit', (code, signal) => {
        resolve();
        const hint =
          signal === 'SIGABRT' || (!hasStarted && signal !== 'SIGKILL') ? `; ${START_HINT}` : '';
        giveUp(`exited with ${signal ?? `code ${String(code)}`}${hint}`);
      });
    });
    return helper;
  }

  #rejectPending(error: Error): void {
    for (const settle of this.#pending.values()) settle(error);
  }
}
