/**
 * One HTTP/2 connection as a state machine (RFC 9113). The owner passes bytes to `receive` and time to `tick`, and
 * writes `sender.output`. It has no socket or clock, and knows nothing of gRPC.
 *
 * Invariant C1: after `end`, nothing is read and every stream has been aborted. C2: every header block is decoded, even
 * that of a refused stream, so that the HPACK tables of both sides stay equal. The stream table has the invariants T1
 * to T3, and the sender S1 and S2.
 */
import { MemoryBudget } from '@kv/load';
import { HpackDecoder, HpackError } from '../hpack/decoder.js';
import type { DecodedBlock } from '../hpack/decoder.js';
import type { ConnectionLimits } from './limits.js';
import { FloodGuard } from './flood-guard.js';
import {
  ConnectionError,
  ErrorCode,
  Flag,
  FrameType,
  unpaddedEnd,
  WINDOW_BYTES_DEFAULT,
  checkFrame,
  checkOrder,
  readSettings,
} from '../http2/frame.js';
import { FrameReader } from '../http2/frame-reader.js';
import { HeaderBlock } from '../http2/header-block.js';
import { Keepalive } from './keepalive.js';
import { ReceiveWindow } from '../http2/receive-window.js';
import type { ConnectionHost, ConnectionOptions, RequestSink } from './connection-host.js';
import { CallQueue } from './call-queue.js';
import { ConnectionMemory } from './connection-memory.js';
import { UploadGate } from './upload-gate.js';
import { ownSettings } from './own-settings.js';
import { Sender } from './sender.js';
import { StreamTable } from './stream-table.js';
import type { Http2Stream } from './stream.js';

const noBytes = Buffer.alloc(0);

export class Connection {
  readonly limits: ConnectionLimits;
  readonly sender: Sender;
  readonly memory: ConnectionMemory;
  readonly uploads: UploadGate = new UploadGate(this);
  /** Bytes of incomplete and unread messages. */
  heldBytes = 0;
  /** Memory of the unary calls that wait in a {@link CallQueue}. */
  queuedCallBytes = 0;
  /** When the bytes that are being read arrived, on the caller's clock. */
  nowMs: number;
  readonly #host: ConnectionHost;
  readonly #requests: RequestSink;
  readonly #options: ConnectionOptions;
  readonly #reader: FrameReader;
  readonly #hpack: HpackDecoder;
  readonly #headerBlock: HeaderBlock;
  readonly #keepalive: Keepalive;
  readonly #guard: FloodGuard;
  readonly #streams = new StreamTable();
  readonly #callQueues = new Map<string, CallQueue>();
  #settingsSeen = false;
  readonly #receiveWindow: ReceiveWindow;
  #draining = false;
  #ended = false;
  /** Set if the only pending output is the acknowledgement of one ping, or the connection's first frames. */
  #onlyControl: 'pong' | 'greeting' | undefined;

  constructor(host: ConnectionHost, requests: RequestSink, options: ConnectionOptions) {
    const { limits } = options;
    this.nowMs = options.nowMs;
    this.#host = host;
    this.#requests = requests;
    this.#options = options;
    this.limits = limits;
    this.memory = new ConnectionMemory(
      this,
      options.budgets ?? {
        client: '',
        transit: new MemoryBudget({ limitBytes: Infinity }),
        standing: undefined,
      },
    );
    this.sender = new Sender(
      {
        onOutput: () => {
          this.#onlyControl = undefined;
          host.onOutput();
        },
        onAnswer: (data) => {
          if (data) this.#guard.dataSent();
          this.#keepalive.onAnswer();
        },
        onLocalEnd: (stream) => {
          this.#localEnded(stream);
        },
      },
      limits,
    );
    this.#reader = new FrameReader({
      onFrame: (type, flags, streamId, bytes, start, end) => {
        this.#onFrame(type, flags, streamId, bytes, start, end);
      },
    });
    this.#hpack = new HpackDecoder({
      tableBytesMax: limits.headerTableBytes,
      listBytesMax: limits.headerListBytesMax,
    });
    this.#headerBlock = new HeaderBlock(limits);
    this.#keepalive = new Keepalive(options.keepalive, options.nowMs);
    this.#guard = new FloodGuard(limits, options.nowMs);
    this.#receiveWindow = new ReceiveWindow(limits.connectionWindowBytes);
    this.sender.control(
      FrameType.settings,
      0,
      0,
      ownSettings(limits, options.concurrentStreamsMax),
    );
    const more = limits.connectionWindowBytes - WINDOW_BYTES_DEFAULT;
    if (more > 0) this.sender.number(FrameType.windowUpdate, 0, more);
    this.#onlyControl = 'greeting';
  }

  get ended(): boolean {
    return this.#ended;
  }

  /**
   * Whether the output can be delayed, because it only acknowledges a ping and the response of a running call will
   * follow. The first frames are delayed only for calls that need nothing more from the client, which may be waiting
   * for those frames.
   */
  get patient(): boolean {
    if (this.#onlyControl === undefined || this.sender.output.bytes === 0) return false;
    if (this.#streams.size === 0) return false;
    return (
      this.#onlyControl === 'pong' || this.#streams.values().every((stream) => stream.remoteClosed)
    );
  }

  /**
   * Whether the output can wait for one event-loop iteration, because it only ends calls whose responses have been
   * sent, while other calls are running.
   */
  get calm(): boolean {
    return this.sender.output.calm && this.#streams.size > 0;
  }

  /** Memory of a frame or header block that has begun and not ended. */
  get framingBytes(): number {
    return this.#reader.heldBytes + this.#headerBlock.heldBytes;
  }

  /**
   * Whether so many calls wait to be started that the socket should not be read. Never while responses wait for the client's windows:
   * its WINDOW_UPDATE comes in by the same socket.
   */
  get isBacklogged(): boolean {
    if (this.queuedCallBytes === 0 || this.sender.waitingBytes > 0) return false;
    return this.queuedCallBytes > this.memory.allowance(this.limits.heldBytesMax / 4);
  }

  /** The highest stream id that the client has used. */
  get lastStreamId(): number {
    return this.#streams.lastId;
  }

  get streamCount(): number {
    return this.#streams.size;
  }

  streams(): readonly Http2Stream[] {
    return this.#streams.values();
  }

  /** The queue of a method's calls. Without a path, the queue of all calls that are not paced by an estimate. */
  callQueue(path = ''): CallQueue {
    let queue = this.#callQueues.get(path);
    if (queue === undefined) {
      queue = new CallQueue(this, path !== '');
      this.#callQueues.set(path, queue);
    }
    return queue;
  }

  /** Calls that waited have been started. */
  onRoom(): void {
    this.#host.onRoom?.();
  }

  /** Ends now, without writing what is left. */
  cut(): void {
    this.end(undefined);
    this.#host.cut?.();
  }

  /** Processes bytes from the socket. It never throws; a protocol violation ends the connection. */
  receive(chunk: Buffer, nowMs: number): void {
    if (this.#ended) return;
    this.nowMs = nowMs;
    this.#keepalive.onRead(nowMs);
    this.memory.movedBytes += chunk.length;
    try {
      this.#reader.read(chunk);
    } catch (error) {
      if (error instanceof ConnectionError) this.#fail(error);
      else if (error instanceof HpackError) {
        this.#fail(new ConnectionError(ErrorCode.compressionError, error.message));
      } else throw error;
    }
  }

  /** Called about once a second. It detects slow and silent peers, and replenishes the flood allowances. */
  tick(nowMs: number): void {
    if (this.#ended) return;
    this.#guard.forgive(nowMs);
    this.memory.tick(this.#streams.size, this.#streams.forgottenCount);
    const handshaking = !this.#settingsSeen || this.#headerBlock.open;
    if (this.#guard.tooSlow(handshaking, nowMs)) {
      this.#fail(new ConnectionError(ErrorCode.enhanceYourCalm, 'the handshake took too long'));
      return;
    }
    const verdict = this.#keepalive.tick(nowMs);
    if (verdict === 'ping') this.sender.control(FrameType.ping, 0, 0, Buffer.alloc(8));
    else if (verdict === 'dead') this.end(undefined);
  }

  /**
   * Resets the streams whose response is complete while their client is still sending. Call it before taking the
   * output.
   */
  beforeFlush(): void {
    for (const stream of this.#streams.takeLingering()) {
      this.sender.number(FrameType.rstStream, stream.id, ErrorCode.noError);
      this.#forget(stream);
    }
  }

  /** Takes no more calls and ends when those that run have ended. */
  drain(): void {
    if (this.#draining || this.#ended) return;
    this.#draining = true;
    this.sender.goaway(this.#streams.lastId, ErrorCode.noError, '');
    if (this.#streams.size === 0) this.end(undefined);
  }

  /** Ends the connection and aborts all streams. Pending output is still sent. It is safe to call this again. */
  end(reason: ConnectionError | undefined): void {
    if (this.#ended) return;
    this.#ended = true;
    for (const stream of this.#streams.takeAll()) {
      this.sender.drop(stream);
      stream.onAbort();
    }
    this.memory.close();
    this.#host.onEnd(reason);
  }

  /**
   * Resets one stream because of what the peer did. It counts like a reset by the peer: either way the server has begun work
   * for nothing, and a new call may take the place (CVE-2025-8671).
   */
  resetForPeer(id: number, code: ErrorCode): void {
    this.#guard.reset();
    this.reset(id, code);
  }

  /** Resets one stream from our side. */
  reset(id: number, code: ErrorCode): void {
    this.sender.number(FrameType.rstStream, id, code);
    const stream = this.#streams.get(id);
    if (stream === undefined) {
      this.#streams.forget(id);
      return;
    }
    this.#forget(stream);
    this.sender.drop(stream);
    stream.localClosed = true;
    stream.onAbort();
  }

  /** Gives bytes that need not be held any more back to the window of a stream. */
  consumed(stream: Http2Stream, bytes: number): void {
    const update = stream.receiveWindow.consume(bytes);
    if (update === 0 || stream.remoteClosed || stream.localClosed) return;
    this.sender.number(FrameType.windowUpdate, stream.id, update);
  }

  #onFrame(
    type: number,
    flags: number,
    id: number,
    bytes: Buffer,
    start: number,
    end: number,
  ): void {
    if (this.#ended) return;
    checkOrder(type, this.#settingsSeen, this.#headerBlock.open);
    checkFrame(type, flags, id, end - start);
    switch (type) {
      case FrameType.data:
        this.#onData(flags, id, bytes, start, end);
        break;
      case FrameType.headers:
        if (this.#headerBlock.begin(flags, id, bytes, start, end)) this.#onHeaders();
        break;
      case FrameType.continuation:
        if (this.#headerBlock.continue(flags, id, bytes, start, end)) this.#onHeaders();
        break;
      case FrameType.rstStream:
        this.#onReset(id);
        break;
      case FrameType.settings:
        this.#onSettings(flags, bytes, start, end);
        break;
      case FrameType.ping:
        this.#onPing(flags, bytes, start, end);
        break;
      case FrameType.windowUpdate:
        this.#onWindowUpdate(id, bytes, start);
        break;
      case FrameType.priority:
        this.#onPriority(id, bytes, start, end);
        break;
      default:
        // GOAWAY of a client changes nothing, and frames of unknown types are ignored (RFC 9113 §4.1).
        this.#guard.idleFrame();
    }
  }

  #onHeaders(): void {
    const { streamId: id, endStream, selfDependent } = this.#headerBlock;
    // The block is decoded even if it is refused, because the HPACK tables of both sides must stay equal.
    const fields = this.#headerBlock.decode(this.#hpack);
    const known = this.#streams.get(id);
    if (known !== undefined) {
      this.#onTrailers(known, fields, endStream);
    } else if (id <= this.#streams.lastId) {
      if (this.#streams.wasForgotten(id)) return;
      throw new ConnectionError(ErrorCode.streamClosed, `HEADERS on closed stream ${String(id)}`);
    } else if (!this.#draining) {
      this.#streams.use(id);
      if (selfDependent) this.resetForPeer(id, ErrorCode.protocolError);
      else this.#open(id, fields, endStream);
    }
  }

  #open(id: number, fields: DecodedBlock, endStream: boolean): void {
    if (this.#streams.size >= this.#options.concurrentStreamsMax) {
      this.resetForPeer(id, ErrorCode.refusedStream);
      return;
    }
    this.memory.onStream();
    const stream = this.#requests.openStream(this, id, fields);
    if (stream === undefined) return;
    this.uploads.onStream(stream);
    if (!stream.localClosed) this.#streams.add(stream);
    if (endStream) this.#remoteEnded(stream);
    else if (stream.localClosed) this.#streams.linger(stream);
  }

  #onTrailers(stream: Http2Stream, fields: DecodedBlock, endStream: boolean): void {
    if (stream.remoteClosed) {
      this.resetForPeer(stream.id, ErrorCode.streamClosed);
    } else if (!endStream || this.#requests.checkTrailers(fields) !== undefined) {
      this.resetForPeer(stream.id, ErrorCode.protocolError);
    } else {
      this.#remoteEnded(stream);
    }
  }

  #onData(flags: number, id: number, bytes: Buffer, start: number, end: number): void {
    this.#countReceived(end - start);
    const stream = this.#streams.get(id);
    if (stream === undefined) {
      this.#onDataWithoutStream(id, end - start);
      return;
    }
    if (stream.remoteClosed) {
      this.resetForPeer(id, ErrorCode.streamClosed);
      return;
    }
    if (!stream.receiveWindow.receive(end - start)) {
      this.resetForPeer(id, ErrorCode.flowControlError);
      return;
    }
    const padded = (flags & Flag.padded) !== 0;
    const first = padded ? start + 1 : start;
    const last = padded ? unpaddedEnd(bytes, start, end) : end;
    if (padded) this.consumed(stream, end - start - (last - first));
    const endStream = (flags & Flag.endStream) !== 0;
    if (last > first) stream.onData(bytes, first, last);
    else if (!endStream) this.#guard.idleFrame();
    if (endStream) this.#remoteEnded(stream);
  }

  #onDataWithoutStream(id: number, bytes: number): void {
    if (id > this.#streams.lastId) {
      if (this.#draining) return;
      throw new ConnectionError(ErrorCode.protocolError, `DATA on idle stream ${String(id)}`);
    }
    if (!this.#streams.wasForgotten(id)) this.resetForPeer(id, ErrorCode.streamClosed);
    // Data that was in flight when we reset the stream does not count as a flood, however much it is.
    else if (bytes === 0) this.#guard.idleFrame();
  }

  /** The connection's window is given back at once: each stream's own window bounds what is held for it. */
  #countReceived(bytes: number): void {
    if (!this.#receiveWindow.receive(bytes)) {
      throw new ConnectionError(ErrorCode.flowControlError, 'the connection window is exceeded');
    }
    const update = this.#receiveWindow.consume(bytes);
    if (update > 0) this.sender.number(FrameType.windowUpdate, 0, update);
  }

  #onReset(id: number): void {
    if (id > this.#streams.lastId && !this.#draining) {
      throw new ConnectionError(ErrorCode.protocolError, `RST_STREAM on idle stream ${String(id)}`);
    }
    this.#guard.reset();
    const stream = this.#streams.get(id);
    if (stream === undefined) return;
    this.#streams.remove(id);
    stream.remoteClosed = true;
    stream.localClosed = true;
    this.sender.drop(stream);
    stream.onAbort();
    this.#endIfDrained();
  }

  #onSettings(flags: number, bytes: Buffer, start: number, end: number): void {
    this.#guard.idleFrame();
    if ((flags & Flag.ack) !== 0) return;
    this.#settingsSeen = true;
    const settings = readSettings(bytes, start, end);
    const isGreeting = this.#onlyControl === 'greeting' && this.sender.output.bytes > 0;
    // The acknowledgement must precede any data that the new settings allow (§6.5.3).
    this.sender.control(FrameType.settings, Flag.ack, 0, noBytes);
    if (isGreeting) this.#onlyControl = 'greeting';
    if (!this.sender.apply(settings, this.#streams.values())) {
      throw new ConnectionError(ErrorCode.flowControlError, 'SETTINGS overflow a window');
    }
  }

  #onPing(flags: number, bytes: Buffer, start: number, end: number): void {
    this.#guard.idleFrame();
    if ((flags & Flag.ack) !== 0) {
      this.#keepalive.onPong();
      return;
    }
    if (this.#keepalive.onPing(this.#streams.size > 0) === 'tooMany') {
      throw new ConnectionError(ErrorCode.enhanceYourCalm, 'too_many_pings');
    }
    const { output } = this.sender;
    const before = output.bytes;
    this.sender.control(FrameType.ping, Flag.ack, 0, bytes.subarray(start, end));
    output.calmSince(before);
    if (before === 0) this.#onlyControl = 'pong';
  }

  #onWindowUpdate(id: number, bytes: Buffer, start: number): void {
    this.#guard.windowUpdate();
    const increment = bytes.readUInt32BE(start) & 0x7fff_ffff;
    if (id === 0) {
      if (increment === 0) throw new ConnectionError(ErrorCode.protocolError, 'WINDOW_UPDATE of 0');
      if (!this.sender.openConnectionWindow(increment)) {
        throw new ConnectionError(ErrorCode.flowControlError, 'the connection window overflows');
      }
      return;
    }
    if (id > this.#streams.lastId && !this.#draining) {
      throw new ConnectionError(
        ErrorCode.protocolError,
        `WINDOW_UPDATE on idle stream ${String(id)}`,
      );
    }
    const stream = this.#streams.get(id);
    if (stream === undefined) return;
    if (increment === 0) this.resetForPeer(id, ErrorCode.protocolError);
    else if (!this.sender.openStreamWindow(stream, increment)) {
      this.resetForPeer(id, ErrorCode.flowControlError);
    }
  }

  #onPriority(id: number, bytes: Buffer, start: number, end: number): void {
    this.#guard.idleFrame();
    if (end - start !== 5) this.resetForPeer(id, ErrorCode.frameSizeError);
    else if ((bytes.readUInt32BE(start) & 0x7fff_ffff) === id)
      this.resetForPeer(id, ErrorCode.protocolError);
  }

  #remoteEnded(stream: Http2Stream): void {
    stream.remoteClosed = true;
    stream.onRemoteEnd();
    if (stream.localClosed) this.#streams.remove(stream.id);
    this.#endIfDrained();
  }

  #localEnded(stream: Http2Stream): void {
    stream.localClosed = true;
    this.#guard.finished();
    if (stream.remoteClosed) {
      this.#streams.remove(stream.id);
      this.#endIfDrained();
    } else if (this.#streams.get(stream.id) !== undefined) {
      this.#streams.linger(stream);
    }
  }

  #forget(stream: Http2Stream): void {
    if (stream.remoteClosed) this.#streams.remove(stream.id);
    else this.#streams.forget(stream.id);
    this.#endIfDrained();
  }

  #endIfDrained(): void {
    if (this.#draining && this.#streams.size === 0) this.end(undefined);
  }

  #fail(error: ConnectionError): void {
    this.sender.goaway(this.#streams.lastId, error.code, error.message);
    this.end(error);
  }
}
