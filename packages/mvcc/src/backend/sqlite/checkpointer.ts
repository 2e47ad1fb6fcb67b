/**
 * Makes commits durable and keeps SQLite's WAL short, without syncing on the main thread.
 *
 * A commit is durable once the WAL file is synced, and that is all that `run` guarantees. Afterwards a worker thread
 * moves the WAL's frames into the database file (an SQLite checkpoint, called a move here). SQLite can restart the WAL
 * from its beginning only if all frames were moved and nothing was written meanwhile. If writes never stop and the WAL
 * has grown past its limit, `gate` therefore asks the store to pause its writes once.
 *
 * SQLite syncs the WAL before it moves any frame, and the database file before it lets the WAL restart. A move of all
 * frames is therefore durable by itself, and a calm store needs no other sync.
 *
 * Operators copy the database file without its WAL, so a move should leave a complete state in that file. SQLite does
 * not ensure this: while a reader uses an older commit, it moves only the pages that have not changed since, and the
 * file mixes pages of different commits until the next move. So the backend ends its read transaction during a move,
 * and a move that left frames behind is repeated.
 */
import { closeSync, fdatasync, openSync } from 'node:fs';
import { open, realpath } from 'node:fs/promises';
import type { FileHandle } from 'node:fs/promises';
import { promisify } from 'node:util';
import Database from 'better-sqlite3';
import { isRefusedThread } from '@kv/threads';
import { invariant } from '@kv/wire';
import { MvccError } from '../../errors.js';
import { DRIVE_CACHE_SETTINGS } from './drive-cache.js';
import { engineError } from './sqlite-errors.js';
import { WorkerHost } from './worker-host.js';
import type { Checkpointed, WorkerReply } from './worker-protocol.js';

/**
 * If a long read transaction has kept this many bytes in SQLite's WAL, they count as a backlog. Checkpointing and
 * truncating a backlog in the usual way would stall puts for a long time.
 */
const BACKLOG_BYTES_MIN = 8 * 1024 * 1024;

/**
 * How many times moving the WAL's frames into the database file is tried. A short read can block one attempt; a reader
 * that blocks all of them is a long one, such as a snapshot.
 */
const MOVE_ATTEMPTS_MAX = 4;

interface Moved {
  /** The number of frames that the WAL held, or 0 if another connection was running a checkpoint. */
  readonly logFrames: number;
  /** The number of frames that are still only in the WAL. */
  readonly left: number;
  /** Whether SQLite could not get a lock, and so moved no frames from the WAL into the database file. */
  readonly wasBusy: boolean;
}

/** What a checkpoint needs from its backend. */
export interface CheckpointedBackend {
  /** Called before and after a move. The backend must not keep a read transaction open in between. */
  onMoving(isMoving: boolean): void;
  /** Resolves when the writer thread has written all transactions that it has received so far. */
  writerIdle(): Promise<void> | undefined;
  /** Lets the writer thread make a move, which saves the memory of the storage worker. The result is undefined if it declines. */
  moveInWriter(): Promise<Checkpointed | undefined> | undefined;
}

export class Checkpointer {
  readonly #path: string;
  readonly #pageBytes: number;
  readonly #logBytesMax: number;
  readonly #backend: CheckpointedBackend;
  #worker: WorkerHost | undefined;
  /** Resolves when the workers that were stopped have exited. Never rejects. */
  #stoppedWorkers: Promise<unknown> | undefined;
  #log: FileHandle | undefined;
  /**
   * A file descriptor of the database. Closing it drops every lock that this process holds on the file, including
   * SQLite's (see fcntl(2)).
   */
  #database: number | undefined;
  #running: Promise<number> | undefined;
  /** The checkpoint that will start after the running one, if a caller has asked for it. */
  #next: Promise<number> | undefined;
  #pause: Promise<void> | undefined;
  #hasBacklog = false;
  #closed = false;

  constructor(path: string, pageBytes: number, logBytesMax: number, backend: CheckpointedBackend) {
    this.#backend = backend;
    this.#path = path;
    this.#pageBytes = pageBytes;
    this.#logBytesMax = logBytesMax;
  }

  /** The descriptor of the database file, for reads too. It is undefined if the file cannot be opened, and after `close`. */
  get descriptor(): number | undefined {
    if (this.#closed) return undefined;
    try {
      return (this.#database ??= openSync(this.#path, 'r+'));
    } catch {
      // The next checkpoint reports this.
      return undefined;
    }
  }

  gate(): Promise<void> | undefined {
    return this.#pause;
  }

  /**
   * Resolves when everything committed before the call is durable, with the number of WAL frames that are not yet in
   * the database file. Calls made during a checkpoint share the next one. `commitOpen` is called when writes are
   * paused, because the changes of an open transaction could not be moved into the database file.
   */
  run(commitOpen: () => Promise<void>): Promise<number> {
    if (this.#closed) {
      return Promise.reject(new MvccError('closed', `${this.#path}: checkpoints have stopped`));
    }
    if (this.#running === undefined) return this.#start(commitOpen);
    this.#next ??= this.#running
      .catch(() => undefined)
      .then(() => {
        this.#next = undefined;
        return this.#start(commitOpen);
      });
    return this.#next;
  }

  /** Frees the memory of the storage worker, which first finishes its move. A later move starts another if it needs one. */
  stopWorker(): void {
    const worker = this.#worker;
    if (worker === undefined || this.#closed) return;
    this.#worker = undefined;
    this.#stoppedWorkers = Promise.allSettled([this.#stoppedWorkers, worker.close()]).then(
      () => undefined,
    );
  }

  /** Waits for a running checkpoint and ends the worker. */
  async close(): Promise<void> {
    this.#closed = true;
    await (this.#next ?? this.#running)?.catch(() => undefined);
    await this.#stoppedWorkers;
    await this.#worker?.close();
    await this.#log?.close();
    this.#worker = undefined;
    this.#log = undefined;
  }

  /** Closes the database's file descriptor. Call this after `close`, and only once SQLite has closed the database. */
  release(): void {
    if (this.#database !== undefined) closeSync(this.#database);
    this.#database = undefined;
  }

  #start(commitOpen: () => Promise<void>): Promise<number> {
    this.#running = this.#runOnce(commitOpen).finally(() => {
      this.#running = undefined;
    });
    return this.#running;
  }

  async #runOnce(commitOpen: () => Promise<void>): Promise<number> {
    const hadBacklog = this.#hasBacklog;
    if (!hadBacklog && (await this.#moveAllInWriter())) return 0;
    await this.#syncLog();
    const { logFrames, left } = await (hadBacklog ? this.#moveBacklog() : this.#move());
    this.#hasBacklog = left * this.#pageBytes >= BACKLOG_BYTES_MIN;
    await this.#syncDatabase();
    if (logFrames * this.#pageBytes < this.#logBytesMax) return left;
    // A long reader, such as a snapshot, still uses an older commit. Pausing writes cannot shorten the WAL until that
    // reader ends.
    if (left * this.#pageBytes >= this.#logBytesMax / 2) return left;
    if (hadBacklog) await this.#catchUp(commitOpen);
    let open: () => void = () => undefined;
    this.#pause = new Promise((resolve) => {
      open = resolve;
    });
    try {
      await commitOpen();
      return (await this.#move()).left;
    } finally {
      this.#pause = undefined;
      open();
    }
  }

  /** Returns whether the writer thread has moved every frame of a short WAL, which leaves nothing else to do. */
  async #moveAllInWriter(): Promise<boolean> {
    try {
      this.#backend.onMoving(true);
      const { logFrames = -1, movedFrames } = (await this.#backend.moveInWriter()) ?? {};
      const isShort = logFrames * this.#pageBytes < this.#logBytesMax;
      return logFrames >= 0 && movedFrames === logFrames && isShort;
    } finally {
      this.#backend.onMoving(false);
    }
  }

  /**
   * Moves a large backlog of WAL frames into the database file, and syncs that file repeatedly meanwhile. SQLite moves
   * all frames in one call, and a single sync at the end would delay the syncs of the Raft log: by 300 ms for 160 MB.
   */
  async #moveBacklog(): Promise<Moved> {
    const moving = this.#move();
    const move = { hasEnded: false };
    const ending = Promise.allSettled([moving]).then(() => (move.hasEnded = true));
    try {
      while (!move.hasEnded) await this.#syncDatabase();
    } finally {
      await ending;
    }
    return moving;
  }

  /**
   * After a large backlog, moves WAL frames into the database file once more before writes are paused, so that the
   * pause is short. Much was written while the backlog was moved, and the next commit may restart the WAL and truncate
   * its file, which takes a millisecond per megabyte.
   */
  async #catchUp(commitOpen: () => Promise<void>): Promise<void> {
    await this.#move();
    await this.#syncDatabase();
    await commitOpen();
  }

  /**
   * Syncs the WAL through a file descriptor of our own. This is safe because SQLite locks the database and the `-shm`
   * file but never the WAL, so closing this descriptor releases none of SQLite's locks.
   */
  async #syncLog(): Promise<void> {
    try {
      // If the store is a symbolic link, SQLite keeps its WAL beside the target.
      this.#log ??= await open(`${await realpath(this.#path)}-wal`, 'r+');
      await this.#log.datasync();
    } catch (error) {
      throw engineError(error, `${this.#path}-wal`, 'sync');
    }
  }

  /**
   * Syncs the database file. SQLite itself does so only if nothing was written during its checkpoint. Under steady load
   * that happens only while writes are paused, and every put would then wait for the disk to write all pages
   * checkpointed since the previous pause.
   */
  async #syncDatabase(): Promise<void> {
    try {
      this.#database ??= openSync(this.#path, 'r+');
      await promisify(fdatasync)(this.#database);
    } catch (error) {
      throw engineError(error, this.#path, 'sync');
    }
  }

  /**
   * Moves as many WAL frames as possible into the database file. Durability does not depend on this, because the WAL
   * was synced before.
   */
  async #move(): Promise<Moved> {
    try {
      this.#backend.onMoving(true);
      for (let attempt = 1; ; attempt++) {
        const moved = await this.#moveOnce();
        if ((moved.left === 0 && !moved.wasBusy) || attempt === MOVE_ATTEMPTS_MAX) return moved;
        // Wait for the writer thread before trying the checkpoint again, because it also holds a read lock while it
        // works. If it was descheduled then, immediate retries would all be blocked by the same read.
        await this.#backend.writerIdle();
      }
    } finally {
      this.#backend.onMoving(false);
    }
  }

  async #moveOnce(): Promise<Moved> {
    const reply = (await this.#backend.moveInWriter()) ?? (await this.#moveInWorker());
    invariant(reply.type === 'checkpointed', 'a checkpoint is answered by one', {
      reply: reply.type,
    });
    const { logFrames, movedFrames } = reply;
    return {
      logFrames: Math.max(0, logFrames),
      left: Math.max(0, logFrames - movedFrames),
      wasBusy: logFrames < 0,
    };
  }

  async #moveInWorker(): Promise<WorkerReply> {
    try {
      this.#worker ??= new WorkerHost(this.#path);
      return await this.#worker.ask({ type: 'checkpoint' });
    } catch (error) {
      if (!isRefusedThread(error)) throw error;
      // The next move tries to start a worker again.
      this.#worker = undefined;
      return this.#moveHere();
    }
  }

  /** Blocks the main thread, which is better than a WAL that grows for as long as the system refuses a thread. */
  #moveHere(): Checkpointed {
    let database: Database.Database | undefined;
    try {
      // The backend's own connection may be in a transaction.
      database = new Database(this.#path, { fileMustExist: true, timeout: 1000 });
      for (const setting of ['synchronous = NORMAL', ...DRIVE_CACHE_SETTINGS])
        database.pragma(setting);
      const [row] = database.pragma('wal_checkpoint(PASSIVE)') as {
        readonly log: number;
        readonly checkpointed: number;
      }[];
      return {
        type: 'checkpointed',
        logFrames: row?.log ?? -1,
        movedFrames: row?.checkpointed ?? -1,
      };
    } catch (error) {
      throw engineError(error, this.#path, 'checkpointing');
    } finally {
      database?.close();
    }
  }
}
