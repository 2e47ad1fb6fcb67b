/**
 * A stream that this member opens to receive a peer's Raft messages. When the stream ends, each of the peer's addresses
 * is dialled again immediately. While the peer does not respond, the delay between further attempts grows up to a
 * limit.
 */
import { errorOf, hexOf, PeriodicTask, type Clock, type LogFields, type Logger } from '@kv/base';
import type { Message } from '@kv/raft';
import type { LocalMember, MemberId } from '@kv/member';
import { directHint } from '../proxy-of-peer.js';
import { AppendDecoder } from './append-codec.js';
import { CLUSTER_ID_HINT, headersOf, mismatchIn, type ReceivedHeaders } from './headers.js';
import type { HttpClient } from './http-client.js';
import { REDIAL_MS_MAX, REDIAL_MS_MIN } from './limits.js';
import type { LinkStatus } from './link-status.js';
import type { PeerLoss } from './peer-loss.js';
import type { LogThrottle } from './log-throttle.js';
import {
  MessageDecoder,
  STREAM_NAMES,
  type StreamDecoder,
  type StreamKind,
} from './stream-codec.js';
import type { UrlRotation } from './url-rotation.js';

export interface IncomingStreamParts {
  readonly kind: StreamKind;
  readonly local: LocalMember;
  readonly peer: MemberId;
  readonly urls: UrlRotation;
  readonly client: HttpClient;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly status: LinkStatus;
  readonly loss: Pick<PeerLoss, 'opened' | 'ended' | 'failed'>;
  /** Throttles the log messages about the peer refusing the stream. */
  readonly refusals: LogThrottle;
  /**
   * Returns false if the response headers show that the peer's cluster started from a different state (its fingerprint
   * differs), or is another founding (its identity differs).
   */
  readonly admits: (headers: ReceivedHeaders) => boolean;
  readonly receive: (message: Message) => void;
  /** Called with the size of each received chunk, for the metrics. */
  readonly received: (bytes: number) => void;
  /** Called when the peer has sent data that cannot be decoded. */
  readonly malformed: () => void;
  /** Called when the peer reports that this member was removed from the cluster. */
  readonly removed: () => void;
}

/**
 * For each response body with which a peer refuses an incompatible member: the message that etcd logs for it, and our
 * hint for the operator.
 */
const REFUSAL_LINES: Readonly<Record<string, { readonly message: string; readonly hint: string }>> =
  {
    'cluster ID mismatch': {
      message: 'request sent was ignored by remote peer due to cluster ID mismatch',
      hint: CLUSTER_ID_HINT,
    },
    'incompatible version': {
      message: 'request sent was ignored by remote peer due to server version incompatibility',
      hint: 'the versions of the two members are too far apart: upgrade one minor version at a time',
    },
  };

/** The HTTP status with which a peer refuses a stream to a member that was removed from the cluster. */
const STATUS_GONE = 410;

export class IncomingStream {
  readonly #parts: IncomingStreamParts;
  #redialMs: number = REDIAL_MS_MIN;
  /** The number of upcoming dials that are made without a delay. */
  #immediateDials = 0;
  /** The time at which dials without a delay were last allowed. */
  #immediateDialsGrantedMs: number = -Infinity;
  #isOpen = false;
  /** The decoding error for which this member closed the current connection, if any. */
  #decodeError: Error | undefined;
  readonly #redial: PeriodicTask;
  #end: () => void = () => undefined;

  constructor(parts: IncomingStreamParts) {
    this.#parts = parts;
    this.#redial = new PeriodicTask(parts.clock);
  }

  get isOpen(): boolean {
    return this.#isOpen;
  }

  start(): void {
    const { kind, local, peer, urls, client, status, loss, admits } = this.#parts;
    if (this.#redial.isClosed) return;
    const url = urls.current();
    const decoder = decoderOf(this.#parts);
    let opened = false;
    // Chunks that were already read from the socket may still be delivered after we have closed the connection. They
    // must be ignored.
    let isEnded = false;
    const end = client.open(
      `${url}/raft/stream/${kind}/${hexOf(local.memberId)}`,
      headersOf(local, peer),
      {
        opened: (headers) => {
          if (!admits(headers)) {
            this.#end();
            return;
          }
          opened = true;
          this.#opened();
        },
        refused: (code, body, headers) => {
          urls.failed(url);
          // A peer with another fingerprint or identity is not logged here, because the member logs it with both values.
          if (admits(headers)) this.#refused(url, code, body);
          else status.lost(mismatchIn(local, headers), true);
        },
        chunk: (bytes) => {
          if (!isEnded) this.#chunk(decoder, bytes);
        },
        ended: (error) => {
          if (opened || error !== undefined) {
            status.lost(`${kind} stream: ${error?.message ?? 'the peer has ended it'}`);
          }
          if (opened) this.#ended(error);
          else urls.failed(url);
          if (this.#redial.isClosed) return;
          if (opened) loss.ended();
          else loss.failed(url, error);
          this.#scheduleRedial();
        },
      },
    );
    this.#end = () => {
      isEnded = true;
      end();
    };
  }

  /** Closes the current connection. The stream is then reopened, as after any other disconnect. */
  reconnect(): void {
    this.#end();
  }

  close(): void {
    this.#redial.close();
    this.#end();
  }

  #opened(): void {
    const { logger, status, loss } = this.#parts;
    this.#redialMs = REDIAL_MS_MIN;
    this.#isOpen = true;
    status.reached();
    loss.opened();
    logger.log('info', 'established TCP streaming connection with remote peer', this.#logFields());
  }

  #logFields(): LogFields {
    const { kind, local, peer } = this.#parts;
    return {
      'stream-reader-type': STREAM_NAMES[kind],
      'local-member-id': local.memberId,
      'remote-peer-id': peer,
    };
  }

  /**
   * Handles the end of an open stream. Immediate redials are allowed only once per {@link REDIAL_MS_MAX}. Otherwise two
   * processes with the same member ID, whose streams replace each other at the peer, would redial in a tight loop.
   */
  #ended(error: Error | undefined): void {
    const { clock, logger, urls } = this.#parts;
    if (!this.#redial.isClosed) {
      logger.log('warn', 'lost TCP streaming connection with remote peer', {
        ...this.#logFields(),
        error: this.#decodeError ?? error ?? 'EOF',
      });
    }
    this.#decodeError = undefined;
    const nowMs = clock.monotonicMs();
    this.#isOpen = false;
    if (nowMs - this.#immediateDialsGrantedMs < REDIAL_MS_MAX) return;
    this.#immediateDialsGrantedMs = nowMs;
    this.#immediateDials = urls.count;
  }

  #refused(url: string, code: number, body: string): void {
    const { local, peer, logger, removed, status, refusals } = this.#parts;
    if (code === STATUS_GONE) {
      removed();
      return;
    }
    const proxy = this.#parts.client.proxyOf(url);
    const route = proxy === undefined ? '' : ` through ${proxy}`;
    status.lost(`refused with ${code}${route}: ${body}`, true);
    // The stream is retried twice a second, so the log message is throttled.
    if (!refusals.isDue(body)) return;
    const fields = { 'remote-peer-id': peer, status: code, error: body };
    const line = REFUSAL_LINES[body];
    if (line === undefined && proxy !== undefined) {
      const hint = directHint(proxy, url);
      logger.log('warn', 'a proxy or the peer behind it refused a stream', { ...fields, hint });
    } else if (line === undefined) logger.log('warn', 'a peer refused a stream', fields);
    else {
      const ids = { 'local-member-id': local.memberId, 'local-member-cluster-id': local.clusterId };
      logger.log('warn', line.message, { ...fields, ...ids, hint: line.hint });
    }
  }

  #chunk(decoder: StreamDecoder, bytes: Uint8Array): void {
    if (this.#redial.isClosed) return;
    this.#parts.received(bytes.length);
    try {
      decoder.push(bytes, this.#parts.receive);
    } catch (error) {
      this.#parts.malformed();
      // Close the stream. The earlier messages were intact, but after a decoding error the start of the next message
      // cannot be found.
      this.#decodeError = errorOf(error);
      this.#end();
    }
  }

  #scheduleRedial(): void {
    this.#redial.after(this.#pauseMs(), () => {
      this.start();
    });
  }

  #pauseMs(): number {
    if (this.#immediateDials > 0) {
      this.#immediateDials -= 1;
      return 0;
    }
    const pauseMs = this.#redialMs;
    this.#redialMs = Math.min(2 * pauseMs, REDIAL_MS_MAX);
    return pauseMs;
  }
}

function decoderOf({ kind, local, peer }: IncomingStreamParts): StreamDecoder {
  return kind === 'msgapp' ? new AppendDecoder(local.memberId, peer) : new MessageDecoder();
}
