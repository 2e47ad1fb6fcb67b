/**
 * The HTTP/1.1 client for requests to other members, with or without TLS: ordinary requests, snapshot uploads and
 * long-lived streams. All connections to peers are opened here.
 */
import type { ClientRequest, IncomingMessage, RequestOptions } from 'node:http';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { errorOf, systemClock, type Clock } from '@kv/base';
import { PeerError } from '@kv/member';
import { httpAgent } from '@kv/rpc/network';
import { explainRefusal } from './certificate-refusal.js';
import { collect } from './collect-body.js';
import { ConnectionPools, type Pool } from './connection-pools.js';
import { proxyOfPeer } from '../proxy-of-peer.js';
import { StreamReader, type BodyListener } from './stream-reader.js';
import { afterReading, watchSilence, type SilenceWatch } from './timeouts.js';
import type { ConnectingTls } from '../tls/connecting-tls.js';
import {
  BODY_BYTES_MAX,
  FIRST_RESPONSE_MS_MAX,
  LATE_RESPONSE_MS_MAX,
  SNAPSHOT_IDLE_MS_MAX,
  STREAM_IDLE_MS_MAX,
} from './limits.js';

// An ES import of node:http would evaluate every export, and so load Node's WebSocket client and `fetch`, which cost 7
// MiB.
const { request } = process.getBuiltinModule('node:http');
const { request: secureRequest } = process.getBuiltinModule('node:https');

type Headers = Readonly<Record<string, string>>;

export interface HttpRequest {
  readonly method: 'GET' | 'POST';
  readonly url: string;
  readonly headers: Headers;
  readonly body: Uint8Array;
  readonly timeoutMs: number;
  /** The default is `calls`. */
  readonly pool?: Pool;
  /** Aborts the request and closes its connection. */
  readonly signal?: AbortSignal;
}

export interface HttpResponse {
  readonly status: number;
  readonly headers: IncomingMessage['headers'];
  readonly body: Buffer;
}

/** A POST request whose body is produced while it is being sent. */
export interface HttpUpload {
  readonly url: string;
  readonly headers: Headers;
  readonly bytes: number;
  readonly chunks: AsyncIterable<Uint8Array>;
  /** Aborts the upload. */
  readonly signal: AbortSignal;
}

/**
 * The callbacks for one stream. At most one of `opened` and `refused` is called, once. `chunk` is called only after
 * `opened`. `ended` is always called exactly once, as the last callback.
 */
export interface HttpStreamListener {
  opened(headers: IncomingMessage['headers']): void;
  /** Called if the peer responded with a status other than 200. `body` is the text of that response. */
  refused(status: number, body: string, headers: IncomingMessage['headers']): void;
  /** Called with each piece of the response body. The listener may keep the bytes. */
  chunk(bytes: Uint8Array): void;
  ended(error: Error | undefined): void;
}

/** The size limit for the body of a response that refuses a stream. */
const REFUSAL_BYTES_MAX = 1024;

const isSecure = (url: string): boolean => /^(https|unixs):/i.test(url);

/**
 * Matches a Unix socket URL such as `unix://name:1/raft`. As in etcd, host and port together are the name of the socket
 * file, relative to the working directory.
 */
const SOCKET_URL = /^unixs?:\/\/(?:[^/]*@)?(([^/:]+)(?::\d*)?)(\/.*)?$/i;

export class HttpClient {
  readonly #pools: ConnectionPools;
  readonly #clock: Clock;
  readonly #proxy: { readonly allowsPlainProxy: boolean };

  /**
   * Without `tls`, peers with https URLs are verified against the machine's CAs, and no client certificate is
   * presented to them. Without `allowsPlainProxy`, peers with http URLs are reached directly, whatever `HTTP_PROXY` says.
   */
  constructor(tls?: ConnectingTls, clock: Clock = systemClock, allowsPlainProxy = false) {
    this.#pools = new ConnectionPools(tls, allowsPlainProxy);
    this.#clock = clock;
    this.#proxy = { allowsPlainProxy };
  }

  /** Names the proxy through which a request to this URL goes, if any. */
  proxyOf(url: string): string | undefined {
    return isSecure(url) || this.#proxy.allowsPlainProxy ? proxyOfPeer(url) : undefined;
  }

  /**
   * Sends a request and reads the whole response. Every failure rejects with PeerError('unreachable'), including a
   * timeout and an oversized response. The connection survives a timeout if the response arrives within
   * {@link LATE_RESPONSE_MS_MAX}.
   */
  send({
    method,
    url,
    headers,
    body,
    timeoutMs,
    pool = 'calls',
    signal,
  }: HttpRequest): Promise<HttpResponse> {
    return new Promise((resolve, reject) => {
      const outgoing = this.#request(url, {
        method,
        agent: this.#pools.agentOf(pool, isSecure(url)),
        headers: { ...headers, 'content-length': body.length.toString() },
        signal,
      });
      const failed = (cause: unknown): void => {
        reject(
          new PeerError('unreachable', `${method} ${url}: ${errorOf(cause).message}`, { cause }),
        );
      };
      let timer = afterReading(this.#clock, timeoutMs, () => {
        failed(new Error(`no response within ${Math.ceil(timeoutMs)} ms`));
        // A request that still waits for a connection is never sent. The next probe must not wait behind this one.
        const isUrgent = pool === 'probes' || pool === 'copies';
        let keptMs = outgoing.socket === null || isUrgent ? 0 : LATE_RESPONSE_MS_MAX;
        // A copy gets a connection of its own, so a late one is of no use.
        if (pool !== 'copies' && awaitsFirstResponse(outgoing)) keptMs = FIRST_RESPONSE_MS_MAX;
        const lateMs = keptMs - timeoutMs;
        if (lateMs <= 0) outgoing.destroy();
        else timer = afterReading(this.#clock, lateMs, () => outgoing.destroy());
      });
      outgoing.once('close', () => {
        timer.cancel();
      });
      const explained = explainRefusal(outgoing);
      outgoing.on('error', (error) => {
        failed(explained(error));
      });
      outgoing.once('response', (response) => {
        collect(response, BODY_BYTES_MAX).then((bytes) => {
          const { statusCode: status = 0, headers: received } = response;
          resolve({ status, headers: received, body: bytes });
        }, failed);
      });
      outgoing.end(body);
    });
  }

  /**
   * Posts a large body over a dedicated connection, as fast as the peer reads it. Rejects with PeerError('unreachable')
   * if sending fails or makes no progress for {@link SNAPSHOT_IDLE_MS_MAX}. If the peer responds before the body is
   * complete, the upload stops.
   */
  async upload({ url, headers, bytes, chunks, signal }: HttpUpload): Promise<HttpResponse> {
    const outgoing = this.#request(url, {
      method: 'POST',
      agent: httpAgent(isSecure(url), this.#proxy),
      headers: { ...headers, 'content-length': bytes.toString() },
      timeout: SNAPSHOT_IDLE_MS_MAX,
      signal,
    });
    outgoing.once('timeout', () => {
      outgoing.destroy(new Error(`the upload made no progress for ${SNAPSHOT_IDLE_MS_MAX} ms`));
    });
    const responded = new Promise<HttpResponse>((resolve, reject) => {
      outgoing.once('error', reject);
      outgoing.once('response', (response) => {
        collect(response, BODY_BYTES_MAX).then((body) => {
          const { statusCode = 0, headers: received } = response;
          resolve({ status: statusCode, headers: received, body });
          outgoing.destroy();
        }, reject);
      });
    });
    const sent = pipeline(Readable.from(chunks, { objectMode: false }), outgoing);
    try {
      const [response] = await Promise.all([
        responded,
        sent.catch((error: unknown) => unlessResponded(error, responded)),
      ]);
      return response;
    } catch (error) {
      outgoing.destroy();
      throw new PeerError('unreachable', `POST ${url}: ${errorOf(error).message}`, {
        cause: error,
      });
    }
  }

  /**
   * Opens a long-lived response stream from a peer. Returns a function that closes it. The listener's `ended` is called
   * in either case.
   */
  open(url: string, headers: Headers, listener: HttpStreamListener): () => void {
    const reader = new StreamReader((bytes) => outgoing.socket?.emit('data', bytes));
    const options = { method: 'GET', headers, onread: reader.onread };
    const outgoing = this.#request(url, {
      ...options,
      agent: httpAgent(isSecure(url), this.#proxy),
    });
    // The idle timeout also applies while the socket is connecting.
    let silentMs = 0;
    const watch = (): SilenceWatch =>
      watchSilence(this.#clock, STREAM_IDLE_MS_MAX, () => {
        const limitMs = awaitsFirstResponse(outgoing) ? FIRST_RESPONSE_MS_MAX : STREAM_IDLE_MS_MAX;
        silentMs += STREAM_IDLE_MS_MAX;
        if (silentMs < limitMs) silence = watch();
        else outgoing.destroy(new Error(`no data was received for ${limitMs} ms`));
      });
    let silence = watch();
    let over = false;
    const ended = (error: Error | undefined): void => {
      if (over) return;
      over = true;
      silence.cancel();
      listener.ended(error);
    };
    const explained = explainRefusal(outgoing);
    outgoing.once('error', (error) => {
      ended(explained(error));
    });
    outgoing.once('close', () => {
      ended(undefined);
    });
    outgoing.once('response', (response) => {
      silence.heard();
      if (response.statusCode !== 200) {
        refuse(outgoing, response, listener);
        return;
      }
      listener.opened(response.headers);
      follow(response, reader, {
        chunk: (bytes) => {
          silence.heard();
          listener.chunk(bytes);
        },
        ended: (error) => {
          ended(error);
          outgoing.destroy();
        },
      });
    });
    outgoing.end();
    return () => {
      outgoing.destroy();
    };
  }

  /** Closes the pooled connections. Requests that are in flight on them fail. */
  close(): void {
    this.#pools.close();
  }

  #request(url: string, options: RequestOptions): ClientRequest {
    const send = isSecure(url) ? secureRequest : request;
    const all = isSecure(url) ? { ...this.#pools.tlsOptions(), ...options } : options;
    const [, socketPath, host, path = '/'] = SOCKET_URL.exec(url) ?? [];
    return socketPath === undefined ? send(url, all) : send({ ...all, socketPath, host, path });
  }
}

/** Whether a request has a TLS connection that the peer's machine has accepted, but on which the peer has not responded yet. */
function awaitsFirstResponse({ socket, protocol }: ClientRequest): boolean {
  return protocol === 'https:' && socket !== null && !socket.connecting && socket.bytesRead === 0;
}

/**
 * Handles a failure to send an upload. A peer that refuses the upload closes the connection while we are still sending,
 * so the send error is ignored if the peer's response has arrived.
 */
async function unlessResponded(error: unknown, responded: Promise<unknown>): Promise<void> {
  await responded.catch(() => {
    throw error;
  });
}

function follow(response: IncomingMessage, reader: StreamReader, body: BodyListener): void {
  // This also reports a connection that breaks while the reader has the body.
  response.once('error', (error: Error) => {
    body.ended(error);
  });
  if (response.headers['transfer-encoding'] === 'chunked' && reader.takeOver(body)) return;
  response.on('data', (chunk: Buffer) => {
    body.chunk(chunk);
  });
  response.once('end', () => {
    body.ended(undefined);
  });
}

function refuse(
  outgoing: ClientRequest,
  response: IncomingMessage,
  listener: HttpStreamListener,
): void {
  collect(response, REFUSAL_BYTES_MAX).then(
    (body) => {
      listener.refused(response.statusCode ?? 0, body.toString('utf8').trim(), response.headers);
      outgoing.destroy();
    },
    (error: unknown) => {
      outgoing.destroy(errorOf(error));
    },
  );
}
