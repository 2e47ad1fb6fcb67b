/** One ZooKeeper session that pipelines requests. It is as light as `LoadConnection`, and is driven in the same way. */
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import type { LoadConnectionOptions } from '../load-connection.js';
import { ERROR_AT, closeSession, newSession } from './protocol.js';

export interface SessionOptions extends Pick<
  LoadConnectionOptions,
  'host' | 'port' | 'streams' | 'nextBody' | 'isDue'
> {
  readonly onAnswer: (latencyMs: number, response: Buffer) => void;
}

export class Session {
  /** Resolves when no request is left, and rejects at the first that fails. */
  readonly done: Promise<void>;
  readonly #options: SessionOptions;
  readonly #socket: Socket;
  readonly #closed: Promise<void>;
  /** When each request in flight was sent, oldest first. */
  readonly #startedMs: number[] = [];
  #state: 'opening' | 'open' | 'closing' = 'opening';
  #rest: Buffer = Buffer.alloc(0);
  #resolve: () => void = () => undefined;
  #reject: (error: Error) => void = () => undefined;

  constructor(options: SessionOptions) {
    this.#options = options;
    this.done = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    this.#socket = connect({ host: options.host, port: options.port, noDelay: true });
    this.#socket.write(newSession);
    this.#socket.on('data', (chunk: Buffer) => {
      if (this.#state !== 'closing') this.#receive(chunk);
    });
    this.#socket.on('error', this.#reject);
    this.#closed = new Promise((resolve) => {
      this.#socket.once('close', () => {
        this.#reject(new Error('ZooKeeper closed the connection'));
        resolve();
      });
    });
  }

  /** Sends the requests that have become due. */
  resume(): void {
    if (this.#state !== 'open') return;
    const { streams, nextBody, isDue } = this.#options;
    const out: Uint8Array[] = [];
    while (this.#startedMs.length < streams && isDue?.() !== false) {
      const body = nextBody();
      if (body === undefined) {
        if (this.#startedMs.length === 0) this.#resolve();
        break;
      }
      this.#startedMs.push(performance.now());
      out.push(body);
    }
    if (out.length > 0) this.#socket.write(Buffer.concat(out));
  }

  /** Ends the session properly. An abandoned one would expire, which is a write, during a later measurement. */
  close(): Promise<void> {
    if (this.#state === 'open' && !this.#socket.destroyed) this.#socket.write(closeSession);
    else this.#socket.destroy();
    this.#state = 'closing';
    return this.#closed;
  }

  #receive(chunk: Buffer): void {
    const bytes = this.#rest.length === 0 ? chunk : Buffer.concat([this.#rest, chunk]);
    let at = 0;
    while (bytes.length - at >= 4) {
      const end = at + 4 + bytes.readUInt32BE(at);
      if (end > bytes.length) break;
      if (this.#state === 'opening') this.#state = 'open';
      else this.#onResponse(bytes.subarray(at + 4, end));
      at = end;
    }
    this.#rest = bytes.subarray(at);
    this.resume();
  }

  #onResponse(response: Buffer): void {
    const startedMs = this.#startedMs.shift();
    const code = response.readInt32BE(ERROR_AT);
    if (startedMs === undefined) this.#reject(new Error('ZooKeeper sent a response too many'));
    else if (code !== 0) this.#reject(new Error(`ZooKeeper refused a request with code ${code}`));
    else this.#options.onAnswer(performance.now() - startedMs, response);
  }
}

/** Makes one request in a session of its own, and returns the response. */
export async function ask(host: string, port: number, request: Buffer): Promise<Buffer> {
  const requests = [request];
  let answer: Buffer = Buffer.alloc(0);
  const session = new Session({
    host,
    port,
    streams: 1,
    nextBody: () => requests.pop(),
    onAnswer: (_, response) => (answer = response),
  });
  try {
    await session.done;
    return answer;
  } finally {
    await session.close();
  }
}
