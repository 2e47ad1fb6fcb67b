/**
 * The client's side of one HTTP/2 connection (RFC 9113): streams, flow control, settings and pings. It has no socket:
 * the owner passes bytes to `receive`, and writes those of `output`.
 *
 * It omits what a gRPC client does not need: push (which our SETTINGS refuse), priorities, CONNECT and request
 * trailers.
 */
import { HpackDecoder } from '../hpack/decoder.js';
import { TableSize } from '../hpack/encoder.js';
import {
  ConnectionError,
  ErrorCode,
  Flag,
  FrameType,
  SettingId,
  CLIENT_PREFACE,
  FRAME_PAYLOAD_BYTES_MAX,
  unpaddedEnd,
  WINDOW_BYTES_DEFAULT,
  WINDOW_BYTES_MAX,
  checkFrame,
  checkOrder,
  readSettings,
  settingsPayload,
} from '../http2/frame.js';
import { FrameReader } from '../http2/frame-reader.js';
import { HeaderBlock } from '../http2/header-block.js';
import { OPERATOR_SETTING } from '../http2/operator-setting.js';
import { Output } from '../http2/output.js';
import { ReceiveWindow } from '../http2/receive-window.js';
import { codeOf, GoneAway } from './gone-away.js';
import { headerFrames } from './header-frames.js';
import { Stream, type Opening, type StreamEvents } from './stream.js';
import { WaitingRoom } from './waiting-room.js';

export interface ConnectionEvents {
  /** There is output to write at the end of this event-loop iteration. */
  output(): void;
  /** The peer's first SETTINGS arrived: it speaks HTTP/2. */
  ready(): void;
  /** The connection accepts no new streams, because the peer has sent GOAWAY or the connection has ended. */
  draining(reason: Error): void;
  /** The last stream of a draining connection has ended, so the socket can be closed. */
  drained(): void;
  /** A stream has to wait, because the peer's limit on concurrent streams is reached. */
  full?(): void;
  /** The last stream is over. */
  quiet?(): void;
  /** The connection has failed and its streams have ended. The owner must destroy the socket. */
  failed(reason: Error): void;
}

/** The receive window of a stream bounds its unread data. That of the connection has room for many such streams. */
const STREAM_WINDOW_BYTES = 1 << 20;
const CONNECTION_WINDOW_BYTES = 1 << 26;
const STREAM_ID_MAX = 0x7fffffff;
/** A header block may be spread over CONTINUATION frames; this bounds it (CVE-2024-27316 and its kin). */
const HEADER_BLOCK_LIMITS = { headerBlockBytesMax: 64 * 1024, continuationFramesMax: 32 };
/**
 * The limits of HPACK: the protocol's default table size, and a header list size that a block of the size above exceeds
 * only by repeating fields.
 */
const HEADER_LIMITS = { tableBytesMax: 4096, listBytesMax: 256 * 1024 };
const NO_BYTES = new Uint8Array(0);

export class Http2Connection {
  /** What is to be written: taken by the socket's owner after {@link ConnectionEvents.output}. */
  readonly output: Output = new Output();
  readonly #events: ConnectionEvents;
  readonly #reader = new FrameReader(
    {
      onFrame: (type, flags, id, bytes, start, end) => {
        this.#onFrame(type, flags, id, bytes, start, end);
      },
    },
    'server',
  );
  readonly #headerBlock = new HeaderBlock(HEADER_BLOCK_LIMITS);
  readonly #hpack = new HpackDecoder(HEADER_LIMITS);
  /** Our header blocks put nothing into the peer's table, but must still acknowledge a smaller table size. */
  readonly #peerTable = new TableSize(0);
  readonly #streams = new Map<number, Stream>();
  readonly #waiting = new WaitingRoom();
  #nextId: number;
  #sendWindow = WINDOW_BYTES_DEFAULT;
  #peerInitialWindow = WINDOW_BYTES_DEFAULT;
  #peerFrameMax = FRAME_PAYLOAD_BYTES_MAX;
  /** The peer's limit on concurrent streams. */
  #peerStreamsMax = Infinity;
  readonly #receiveWindow = new ReceiveWindow(CONNECTION_WINDOW_BYTES);
  #isReady = false;
  #isOpen = true;
  #isOver = false;
  #pingAnswer: (() => void) | undefined;

  /** `firstId` is the first stream ID, and must be odd. Tests set it to reach the last ID. */
  constructor(events: ConnectionEvents, firstId = 1) {
    this.#events = events;
    this.#nextId = firstId;
  }

  /** Whether a new stream may be opened. */
  get isOpen(): boolean {
    return this.#isOpen && this.#isReady;
  }

  /** The number of streams, including those that wait to be opened. */
  get streamCount(): number {
    return this.#streams.size + this.#waiting.size;
  }

  /** Sends the client preface and our settings. */
  start(isOperator = false): void {
    this.output.append(CLIENT_PREFACE, 0, CLIENT_PREFACE.length);
    const settings = settingsPayload([
      ...(isOperator ? [[OPERATOR_SETTING, 1] as const] : []),
      [SettingId.enablePush, 0],
      [SettingId.initialWindowSize, STREAM_WINDOW_BYTES],
    ]);
    this.#write(FrameType.settings, 0, 0, settings);
    this.#writeNumber(FrameType.windowUpdate, 0, CONNECTION_WINDOW_BYTES - WINDOW_BYTES_DEFAULT);
  }

  /** A whole frame. */
  #write(type: number, flags: number, streamId: number, payload: Uint8Array): void {
    this.output.frame(type, flags, streamId, payload);
    this.#events.output();
  }

  /** A frame whose payload is one number: RST_STREAM, WINDOW_UPDATE. */
  #writeNumber(type: number, streamId: number, value: number): void {
    this.output.header(4, type, 0, streamId);
    this.output.uint32(value);
    this.#events.output();
  }

  /**
   * Opens a stream with an encoded header block (hpack/encoder.ts). If the windows allow it, `body` and the end of the
   * stream are sent in the same write. The stream waits while the peer's limit on concurrent streams is reached.
   */
  open(
    block: Uint8Array,
    body: Uint8Array | undefined,
    endStream: boolean,
    events: StreamEvents,
  ): Stream {
    const windows = { send: this.#peerInitialWindow, receive: STREAM_WINDOW_BYTES };
    const stream = new Stream(this, windows, events);
    if (body !== undefined) stream.enqueue(body, endStream);
    this.#admit(stream, { block, endStream: endStream && body === undefined, isCall: endStream });
    return stream;
  }

  #admit(stream: Stream, opening: Opening): void {
    if (this.hasRoom && this.#waiting.size === 0) {
      this.#launch(stream, opening);
      return;
    }
    this.#waiting.add(stream, opening);
    this.#events.full?.();
  }

  /** Whether the peer takes another stream now. */
  get hasRoom(): boolean {
    return this.#streams.size < this.#peerStreamsMax;
  }

  get waitingCount(): number {
    return this.#waiting.size;
  }

  /** Takes over the streams that wait on another connection, as far as this one has room. */
  relieve(other: Http2Connection): void {
    while (this.hasRoom) {
      const next = other.#waiting.next();
      if (next === undefined) return;
      next[0].moveTo(this);
      this.#admit(...next);
    }
  }

  /** Takes no new streams; `drained` follows the last. */
  retire(): void {
    this.#isOpen = false;
    this.#tellIfDrained();
  }

  #launch(stream: Stream, { block, endStream }: Opening): void {
    stream.id = this.#nextId;
    this.#nextId += 2;
    // The peer may have changed it while the stream waited.
    stream.sendWindow = this.#peerInitialWindow;
    this.#streams.set(stream.id, stream);
    this.#writeHeaders(stream.id, block, endStream);
    this.#writeQueued(stream);
    if (this.#nextId > STREAM_ID_MAX) this.#drain(new Error('all stream numbers are used up'));
  }

  /** Opens waiting streams, as far as the peer's limit allows. */
  #launchWaiting(): void {
    while (this.hasRoom) {
      const next = this.#waiting.next();
      if (next === undefined) return;
      this.#launch(...next);
    }
  }

  /** Stops accepting streams. The waiting ones fail as unprocessed, because they were never sent. */
  #drain(reason: Error): void {
    this.#isOpen = false;
    this.#dismissWaiting(reason);
    this.#events.draining(reason);
    this.#tellIfDrained();
  }

  /** Fails the waiting streams as unprocessed, because they were never sent. */
  #dismissWaiting(reason: Error): void {
    for (let next = this.#waiting.next(); next !== undefined; next = this.#waiting.next())
      next[0].events.closed(reason, true);
  }

  /** Removes a stream that has ended, which makes room for a waiting one. */
  #forget(stream: Stream): void {
    this.#streams.delete(stream.id);
    this.#launchWaiting();
    if (this.#streams.size === 0) this.#events.quiet?.();
    this.#tellIfDrained();
  }

  #tellIfDrained(): void {
    if (!this.#isOpen && !this.#isOver && this.#streams.size === 0) this.#events.drained();
  }

  #writeHeaders(id: number, encoded: Uint8Array, endStream: boolean): void {
    const block = this.#peerTable.updateDue ? this.#peerTable.announce(encoded) : encoded;
    for (const { type, flags, payload } of headerFrames(block, endStream))
      this.#write(type, flags, id, payload);
  }

  /** Sends what the windows allow of a stream's queue. */
  flush(stream: Stream): void {
    if (!this.#isLive(stream)) return;
    this.#writeQueued(stream);
  }

  #writeQueued(stream: Stream): void {
    for (;;) {
      const window = Math.min(this.#sendWindow, stream.sendWindow, this.#peerFrameMax);
      const piece = stream.take(window);
      if (piece === undefined) return;
      this.#sendWindow -= piece.bytes.length;
      const flags = piece.endStream ? Flag.endStream : 0;
      this.#write(FrameType.data, flags, stream.id, piece.bytes);
    }
  }

  #isLive(stream: Stream): boolean {
    return this.#streams.get(stream.id) === stream;
  }

  /** Lets the peer send `bytes` more on a stream, in steps of half a window. */
  credit(stream: Stream, bytes: number): void {
    if (!this.#isLive(stream)) return;
    const update = stream.receiveWindow.consume(bytes);
    if (update > 0) this.#writeNumber(FrameType.windowUpdate, stream.id, update);
  }

  /** Ends a stream from our side; nothing is sent of one that was still waiting. */
  reset(stream: Stream, errorCode: number): void {
    if (this.#waiting.delete(stream) || !this.#isLive(stream)) return;
    this.#writeNumber(FrameType.rstStream, stream.id, errorCode);
    this.#forget(stream);
  }

  /** Sends a ping, and calls `onAnswer` when it is acknowledged. */
  ping(onAnswer: () => void): void {
    this.#pingAnswer = onAnswer;
    this.#write(FrameType.ping, 0, 0, new Uint8Array(8));
  }

  /** Bytes from the socket. Never throws: a violation ends the connection through `failed`. */
  receive(chunk: Buffer): void {
    try {
      this.#reader.read(chunk);
    } catch (error) {
      this.#fail(error);
    }
  }

  #fail(error: unknown): void {
    const reason = error instanceof Error ? error : new Error(String(error));
    this.output.header(8, FrameType.goaway, 0, 0);
    this.output.uint32(0);
    this.output.uint32(codeOf(error));
    this.#events.output();
    this.end(reason);
    this.#events.failed(reason);
  }

  /** Ends every stream, because the socket is closed or about to be. It is safe to call this again. */
  end(reason: Error): void {
    this.#isOpen = false;
    this.#isOver = true;
    const sent = [...this.#streams.values()];
    this.#streams.clear();
    for (const stream of sent) stream.events.closed(reason, false);
    this.#dismissWaiting(reason);
  }

  #onFrame(
    type: number,
    flags: number,
    id: number,
    bytes: Buffer,
    start: number,
    end: number,
  ): void {
    if (this.#isOver) return;
    checkOrder(type, this.#isReady, this.#headerBlock.open);
    checkFrame(type, flags, id, end - start);
    switch (type) {
      case FrameType.data:
        this.#onData(flags, id, bytes, start, end);
        return;
      case FrameType.headers:
        if (this.#headerBlock.begin(flags, id, bytes, start, end)) this.#onHeaders();
        return;
      case FrameType.continuation:
        if (this.#headerBlock.continue(flags, id, bytes, start, end)) this.#onHeaders();
        return;
      case FrameType.rstStream:
        this.#onReset(id, bytes.readUInt32BE(start));
        return;
      case FrameType.settings:
        if ((flags & Flag.ack) === 0) this.#onSettings(bytes, start, end);
        return;
      case FrameType.ping:
        this.#onPing(flags, bytes.subarray(start, end));
        return;
      case FrameType.goaway:
        this.#onGoAway(bytes.subarray(start, end));
        return;
      case FrameType.windowUpdate:
        this.#onWindowUpdate(id, bytes.readUInt32BE(start) & WINDOW_BYTES_MAX);
        return;
      default:
        return; // Unknown types are ignored (RFC 9113 §4.1).
    }
  }

  #onData(flags: number, id: number, bytes: Buffer, start: number, end: number): void {
    const length = end - start;
    if (!this.#receiveWindow.receive(length)) {
      throw new ConnectionError(ErrorCode.flowControlError, 'the connection window is exceeded');
    }
    const update = this.#receiveWindow.consume(length);
    if (update > 0) this.#writeNumber(FrameType.windowUpdate, 0, update);
    const stream = this.#streams.get(id);
    if (stream === undefined) return; // We have reset the stream, and the peer did not know that yet.
    // The window is what bounds the messages that the caller has not read yet.
    if (!stream.receiveWindow.receive(length)) {
      const text = `more data on stream ${id} than its window allows`;
      throw new ConnectionError(ErrorCode.flowControlError, text);
    }
    const padded = (flags & Flag.padded) !== 0;
    const content = padded
      ? bytes.subarray(start + 1, unpaddedEnd(bytes, start, end))
      : bytes.subarray(start, end);
    if (padded) this.credit(stream, length - content.length);
    const endStream = (flags & Flag.endStream) !== 0;
    if (endStream) this.#forget(stream);
    stream.events.data(content, endStream);
  }

  #onHeaders(): void {
    const { streamId, endStream } = this.#headerBlock;
    // Decoded even when its stream is gone: the dynamic table belongs to the connection.
    const fields = this.#headerBlock.decode(this.#hpack);
    const stream = this.#streams.get(streamId);
    if (stream === undefined) return;
    if (endStream) this.#forget(stream);
    stream.events.headers(fields, endStream);
  }

  #onReset(id: number, errorCode: number): void {
    const stream = this.#streams.get(id);
    if (stream === undefined) return;
    this.#forget(stream);
    stream.events.reset(errorCode);
  }

  #onSettings(bytes: Buffer, start: number, end: number): void {
    const settings = readSettings(bytes, start, end);
    // The acknowledgement must precede any data that the new settings allow (§6.5.3).
    this.#write(FrameType.settings, Flag.ack, 0, NO_BYTES);
    if (settings.headerTableBytes !== undefined) this.#peerTable.limit(settings.headerTableBytes);
    this.#peerStreamsMax = settings.concurrentStreamsMax ?? this.#peerStreamsMax;
    this.#peerFrameMax = settings.framePayloadBytesMax ?? this.#peerFrameMax;
    if (settings.initialWindowBytes !== undefined) {
      this.#setInitialWindow(settings.initialWindowBytes);
    }
    this.#launchWaiting();
    if (this.#isReady) return;
    this.#isReady = true;
    this.#events.ready();
  }

  #setInitialWindow(bytes: number): void {
    const change = bytes - this.#peerInitialWindow;
    this.#peerInitialWindow = bytes;
    for (const stream of this.#streams.values()) {
      stream.sendWindow += change;
      this.flush(stream);
    }
  }

  #onPing(flags: number, payload: Uint8Array): void {
    if ((flags & Flag.ack) === 0) {
      this.#write(FrameType.ping, Flag.ack, 0, payload);
      return;
    }
    const onAnswer = this.#pingAnswer;
    this.#pingAnswer = undefined;
    onAnswer?.();
  }

  #onGoAway(payload: Buffer): void {
    if (payload.length < 8) {
      throw new ConnectionError(ErrorCode.frameSizeError, 'GOAWAY is 8 bytes or more');
    }
    const lastProcessed = payload.readUInt32BE(0) & STREAM_ID_MAX;
    const reason = new GoneAway(payload.readUInt32BE(4), payload.toString('latin1', 8));
    for (const stream of [...this.#streams.values()]) {
      if (stream.id <= lastProcessed) continue;
      this.#streams.delete(stream.id);
      stream.events.closed(reason, true);
    }
    this.#drain(reason);
  }

  #onWindowUpdate(id: number, bytes: number): void {
    if (id !== 0) {
      const stream = this.#streams.get(id);
      if (stream === undefined) return;
      stream.sendWindow += bytes;
      this.flush(stream);
      return;
    }
    this.#sendWindow += bytes;
    for (const stream of this.#streams.values()) {
      if (this.#sendWindow <= 0) return;
      this.flush(stream);
    }
  }
}
