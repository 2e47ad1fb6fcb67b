/** The helper process of `IsolatedFolder`, which starts it through the entry point `@kv/backup/folder-process`. Its argument is the folder. */
import { encodeError } from '@kv/threads/worker';
import { STARTED, type FolderRequest, type FromHelper, type ToHelper } from './folder-protocol.js';
import { FolderTarget } from './folder.js';

const target = new FolderTarget(process.argv[2] ?? '', { mayBlock: true });
const readers = new Map<number, AsyncIterator<unknown, undefined>>();
const uploads = new Map<number, Upload>();

/** One file that is being written, from chunks that arrive in separate requests. */
class Upload {
  readonly #released = new AbortController();
  readonly #written: Promise<void>;
  #give: ((chunk: Uint8Array | undefined) => void) | undefined;
  #onWanted: (() => void) | undefined;

  constructor(name: string) {
    this.#written = target.write(name, this.#chunks(), this.#released.signal);
  }

  /** Passes a chunk on, or the end of the file. Settles when the next chunk is wanted, or when the write is over. */
  step(chunk: Uint8Array | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#onWanted = resolve;
      this.#written.then(resolve, reject);
      this.#give?.(chunk);
    });
  }

  async release(): Promise<void> {
    this.#released.abort();
    this.#give?.(undefined);
    await this.#written.catch(() => undefined);
  }

  async *#chunks(): AsyncGenerator<Uint8Array> {
    while (!this.#released.signal.aborted) {
      const chunk = await new Promise<Uint8Array | undefined>((resolve) => {
        this.#give = resolve;
        this.#onWanted?.();
      });
      if (chunk === undefined) return;
      yield chunk;
    }
  }
}

/** A transfer is unknown if it began in an earlier helper process. Going on without it would lose a part of the file. */
function known<T>(transfer: T | undefined): T {
  if (transfer === undefined) throw new Error('the transfer of the backup file was interrupted');
  return transfer;
}

/** V8 would let some 70 MiB of dead chunks pile up, which count towards the memory limit of the member's cgroup. */
const COLLECT_EVERY_BYTES: number = 8 * 1024 * 1024;
/** Between transfers, less garbage is worth a collection, because it would otherwise stay for long. */
const IDLE_GARBAGE_BYTES_MAX: number = 512 * 1024;
/** A request without chunks leaves garbage too. A member that does not lead sends only those, and its helper would grow for hours. */
const REQUEST_GARBAGE_BYTES: number = 8 * 1024;
let uncollectedBytes = 0;

function collectFrom(bytes: number): void {
  if (uncollectedBytes < bytes) return;
  uncollectedBytes = 0;
  globalThis.gc?.();
}

function counted<T>(chunk: T): T {
  if (chunk instanceof Uint8Array) uncollectedBytes += chunk.length;
  collectFrom(COLLECT_EVERY_BYTES);
  return chunk;
}

async function handle(request: FolderRequest, onProgress: () => void): Promise<unknown> {
  switch (request.type) {
    case 'list':
      return target.list(request.after, request.reportsProgress ? onProgress : undefined);
    case 'remove':
      return target.remove(request.name);
    case 'sweep':
      return target.sweep(request.beforeMs);
    case 'folders':
      return target.folders();
    case 'scan':
    case 'read': {
      const chunks =
        request.type === 'scan' ? target.scan(request.range) : target.read(request.name);
      const reader = (chunks as AsyncIterable<unknown, undefined>)[Symbol.asyncIterator]();
      readers.set(request.transfer, reader);
      return (await reader.next()).value;
    }
    case 'next':
      return counted((await known(readers.get(request.transfer)).next()).value);
    case 'write': {
      const upload = new Upload(request.name);
      uploads.set(request.transfer, upload);
      return upload.step(undefined);
    }
    case 'chunk':
      return known(uploads.get(request.transfer)).step(counted(request.bytes));
    case 'commit':
      return known(uploads.get(request.transfer)).step(undefined);
    case 'release':
      await readers.get(request.transfer)?.return?.();
      await uploads.get(request.transfer)?.release();
      readers.delete(request.transfer);
      uploads.delete(request.transfer);
      collectFrom(IDLE_GARBAGE_BYTES_MAX);
      return undefined;
  }
}

// The callback drops the error of a member that has exited meanwhile.
const reply = (message: FromHelper | typeof STARTED): unknown =>
  process.send?.(message, () => undefined);

// systemd and a terminal signal all processes of a service. The member still needs this one then, to write the end of its backup.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGBREAK', 'SIGUSR2'])
  process.on(signal, () => undefined);
// `process.exit` would wait for a call that hangs.
const terminate = (): unknown => process.kill(process.pid, 'SIGKILL');
process.on('disconnect', terminate);
if (!process.connected) terminate();
process.on('message', ({ id, request }: ToHelper) => {
  if (readers.size + uploads.size === 0) {
    uncollectedBytes += REQUEST_GARBAGE_BYTES;
    collectFrom(IDLE_GARBAGE_BYTES_MAX);
  }
  handle(request, () => void reply({ id, isProgress: true })).then(
    (value) => reply({ id, value }),
    (error: unknown) => reply({ id, error: encodeError(error) }),
  );
});
reply(STARTED);
