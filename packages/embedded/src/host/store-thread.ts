/** The application's handle on the thread that runs the member. It opens and closes the store, and learns of its failure. */
import { MessageChannel } from 'node:worker_threads';
import { decodeError, RequestThread, ThreadError } from '@kv/threads';
import { EmbeddedError } from '../shared/embedded-error.js';
import { PortSocket } from '../shared/port-socket.js';
import type { Failure, StoreReply, StoreRequest, StoreSettings } from '../shared/protocol.js';
import { claim } from './claim.js';
import { installationError, storeModule } from './installation.js';

const MIB = 1024 * 1024;
/** V8's default would let the young generation take up to 192 MiB beside the limit. */
const YOUNG_MIB = 24;

export class StoreThread {
  /** Resolves when the store has failed and has released the path of its data directory, which can then be opened again. */
  readonly failed: Promise<EmbeddedError>;
  readonly #settings: StoreSettings;
  readonly #failure = new AbortController();
  #reportFailure: (error: EmbeddedError) => void = () => undefined;
  #release: () => void = () => undefined;
  #unhold: (() => void) | undefined;
  #loss: EmbeddedError | undefined;
  #thread: RequestThread<StoreRequest, StoreReply, Failure> | undefined;
  #closed: Promise<void> | undefined;

  constructor(settings: StoreSettings) {
    this.#settings = settings;
    this.failed = new Promise((resolve) => {
      this.#reportFailure = resolve;
    });
  }

  /** Aborts as soon as the store is known to have failed, unless it stays readable (see `loss`). Its reason is the `EmbeddedError`. */
  get failure(): AbortSignal {
    return this.#failure.signal;
  }

  /** Set if the store's files were deleted or moved. The thread then runs until `close`, but serves only snapshots. */
  get loss(): EmbeddedError | undefined {
    return this.#loss;
  }

  /** Resolves to `loss` after asking the thread. A response to a call can overtake the notice, because it arrives on another port. */
  async checkLoss(): Promise<EmbeddedError | undefined> {
    if (this.#closed === undefined) {
      // A thread that cannot reply reports its failure by itself.
      await this.#thread?.request({ type: 'check' }).catch(() => undefined);
    }
    return this.#loss;
  }

  /** Resolves to the URLs on which the store listens. If it rejects, the thread has ended. */
  async open(): Promise<readonly string[]> {
    const settings = this.#settings;
    this.#release = claim(settings.dataDir);
    try {
      const thread = this.#startThread();
      this.#thread = thread;
      const reply = await thread.request({ type: 'open', settings });
      if (reply?.type !== 'opened') throw errorOf(reply);
      // Like any server, a store that listens keeps the process alive until it is closed.
      if (reply.urls.length > 0 && this.#loss === undefined) this.#unhold = thread.hold();
      return reply.urls;
    } catch (error) {
      await this.close().catch(() => undefined);
      throw this.#explain(error);
    }
  }

  /** Makes a new client connection. If the store has stopped, the connection closes at once. */
  connect(): PortSocket {
    const { port1, port2 } = new MessageChannel();
    const socket = new PortSocket(port1);
    if (this.#closed === undefined) this.#thread?.send({ type: 'connect', port: port2 }, [port2]);
    else port2.close();
    return socket;
  }

  /** Stops the member and ends the thread. Rejects if that fails, unless the store had failed before. Idempotent. */
  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  #startThread(): RequestThread<StoreRequest, StoreReply, Failure> {
    return new RequestThread({
      module: storeModule(),
      name: 'the thread of the embedded store',
      resourceLimits: {
        // A limit that is too low is refused by the thread itself, which needs some memory to do so.
        maxOldGenerationSizeMb: Math.max(128, Math.floor(this.#settings.memoryBytes / MIB)),
        maxYoungGenerationSizeMb: YOUNG_MIB,
      },
      onNotice: (failure) => {
        if (failure.isReadable === true) this.#lose(errorOf(failure));
        else this.#fail(errorOf(failure));
      },
      onFailure: (error) => {
        this.#fail(this.#explain(error));
      },
    });
  }

  #lose(error: EmbeddedError): void {
    if (this.failure.aborted) return;
    this.#loss = error;
    this.#unhold?.();
    this.#release();
    // A later `close` must not give up the claim of a store that has opened the same path since.
    this.#release = () => undefined;
    this.#reportFailure(error);
  }

  #fail(error: EmbeddedError): void {
    if (this.failure.aborted) return;
    this.#failure.abort(error);
    const report = (): void => {
      this.#reportFailure(error);
    };
    this.close().then(report, report);
  }

  async #close(): Promise<void> {
    const thread = this.#thread;
    const hadFailed = this.failure.aborted || this.#loss !== undefined;
    try {
      const reply = thread?.isOpen === true ? await thread.request({ type: 'close' }) : undefined;
      if (reply?.type === 'failure') throw errorOf(reply);
    } catch (error) {
      if (!hadFailed) throw this.#explain(error);
    } finally {
      // Terminating also ends the member's own helper threads, and closes every file that a failed member has left open.
      await thread?.terminate();
      this.#release();
    }
  }

  #explain(error: unknown): EmbeddedError {
    // An optional package that is missing, such as the client for S3, has a `config` error of its own.
    if (error instanceof EmbeddedError && error.code === 'config') return error;
    const known = installationError(error) ?? error;
    if (known instanceof EmbeddedError) return known;
    const cause = error instanceof ThreadError ? error.cause : undefined;
    if ((cause as { readonly code?: unknown } | undefined)?.code === 'ERR_WORKER_OUT_OF_MEMORY') {
      const limit = `${Math.floor(this.#settings.memoryBytes / MIB)} MiB`;
      const message = `the embedded store ran out of memory: open it again with a memoryBytes above ${limit}; no acknowledged write is lost`;
      return new EmbeddedError('outOfMemory', message, { cause });
    }
    const message = error instanceof Error ? error.message : String(error);
    return new EmbeddedError('internal', message, { cause: error });
  }
}

function errorOf(failure: Failure | undefined): EmbeddedError {
  if (failure === undefined)
    return new EmbeddedError('internal', 'the embedded store did not reply');
  const { code, message, cause } = failure;
  return new EmbeddedError(code, message, cause && { cause: decodeError(cause) });
}
