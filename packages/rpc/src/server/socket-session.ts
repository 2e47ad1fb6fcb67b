/**
 * Connects one HTTP/2 connection to its socket. It passes received bytes on, writes the output of each event-loop
 * iteration at once, applies backpressure, and closes the socket.
 *
 * Unsent output is bounded in two ways. If the *socket* does not accept it, the session stops reading until the peer
 * reads. If the peer's *windows* hold it back, the session must keep reading, because the WINDOW_UPDATE arrives on the
 * same socket. New calls wait instead (`call-queue.ts`).
 */
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import { InputPacer, PacedInput } from '@kv/load';
import { Connection } from './connection.js';
import type { ConnectionHost, ConnectionOptions, RequestSink } from './connection-host.js';
import type { ConnectionError } from '../http2/frame.js';
import type { Backlog } from './transport.js';
import { freeBytes } from '../http2/single-use.js';

export interface SessionEvents {
  /** The peer broke the protocol or a limit; the connection ends. */
  onProblem(session: SocketSession, message: string): void;
  /** The socket is closed; nothing follows. */
  onClose(session: SocketSession): void;
  /**
   * Called when output is being delayed, until {@link SocketSession.writeLate} sends it. Without this callback, no
   * output is delayed.
   */
  onPatient?(session: SocketSession): void;
}

/** How long a peer may take to close its side after we have closed ours. */
const CLOSE_MS = 1000;
/** A connection that opens this many streams in one read waits while the handlers' thread is behind. Ids rise by two. */
const BURST_STREAM_IDS = 2 * 32;
/** A connection that sends this much in one read waits while the handlers' thread is far behind. */
const UPLOAD_BYTES = 8 * 1024;
/** Output that follows an acknowledgement this soon shows that delaying it would have saved a write. */
const FOLLOWED_MS_MAX = 10;
const NOTHING = new Uint8Array(0);

export class SocketSession implements ConnectionHost {
  readonly connection: Connection;
  readonly #socket: Duplex;
  readonly #events: SessionEvents;
  readonly #input: PacedInput;
  readonly #backlog: Backlog | undefined;
  #waitsForBacklog = false;
  #flushDue = false;
  /** Since when the socket has not taken all that it was given. */
  #stalledSinceMs: number | undefined;
  readonly #flush = (): void => {
    const { connection } = this;
    connection.beforeFlush();
    const { patient } = connection;
    if (this.#wroteAloneMs !== undefined) this.#reconsiderPatience(patient, this.#wroteAloneMs);
    if (patient && this.#wroteAloneMs === undefined && this.#events.onPatient !== undefined) {
      this.#heldSinceMs = connection.nowMs;
      this.#events.onPatient(this);
    } else if (connection.calm) {
      // Clients that renew leases end each call in the packet that begins the next one, whose response follows in this
      // event-loop iteration.
      setImmediate(this.#writeAll);
    } else {
      this.#writeAll();
    }
    this.#flushDue = false;
  };
  readonly #writeAll = (): void => {
    this.#write();
    this.#throttle();
  };
  /** Since when the output has been delayed, so that more can join it. */
  #heldSinceMs: number | undefined;
  /**
   * Set while delaying has been in vain, as on a watch with a few events a second: the time at which output that could have waited was last
   * written. Such a delay saves no write, and costs wake-ups.
   */
  #wroteAloneMs: number | undefined;

  /** Takes the socket over: it is ended or destroyed here, and its errors are handled. */
  constructor(
    socket: Duplex,
    requests: RequestSink,
    options: ConnectionOptions,
    events: SessionEvents,
    pacer: InputPacer = new InputPacer(),
  ) {
    this.#input = new PacedInput(pacer, (chunk, nowMs) => {
      this.#take(chunk, nowMs);
    });
    this.#socket = socket;
    this.#events = events;
    this.#backlog = options.backlog;
    this.connection = new Connection(this, requests, options);
    this.#listen();
    if (!this.connection.memory.admit()) this.cut();
  }

  /** Processes bytes from the socket, including those that the listener read before this session existed. */
  receive(chunk: Buffer): void {
    // After the end the socket is read without pause. Its bytes would pile up behind the input that waits for its turn.
    if (this.connection.ended) return;
    this.#input.offer(chunk);
    if (this.#input.waitingBytes > 0) this.#throttle();
  }

  #take(chunk: Buffer, nowMs: number): void {
    const idBefore = this.connection.lastStreamId;
    this.connection.receive(chunk, nowMs);
    const isBurst = this.connection.lastStreamId - idBefore >= BURST_STREAM_IDS;
    if (isBurst || (chunk.length >= UPLOAD_BYTES && this.#backlog?.isVeryLong === true)) {
      this.#waitForBacklog();
    }
    this.#throttle();
    // A call has begun that needs more input from its client, so the output must not be delayed.
    if (this.#heldSinceMs !== undefined && !this.connection.patient) this.onOutput();
  }

  tick(nowMs: number): void {
    this.connection.tick(nowMs);
    // The socket reports nothing when it has sent a remainder below its high-water mark.
    this.#throttle();
    if (this.#stalledSinceMs === undefined) return;
    if (nowMs - this.#stalledSinceMs < this.connection.limits.stalledMs) return;
    this.#events.onProblem(this, 'the peer takes nothing of what it was sent');
    this.cut();
  }

  /** Closes the socket at once. */
  cut(): void {
    this.connection.end(undefined);
    this.#socket.destroy();
  }

  /** Writes what was held back since `latestMs` or longer, or for a call that is over. Returns whether something is still held back. */
  writeLate(latestMs: number): boolean {
    if (this.#heldSinceMs === undefined || this.connection.ended) return false;
    if (this.#heldSinceMs > latestMs && this.connection.patient) return true;
    if (this.connection.patient) this.#wroteAloneMs = -Infinity;
    this.#write();
    return false;
  }

  #reconsiderPatience(isPatient: boolean, wroteAloneMs: number): void {
    const nowMs = performance.now();
    if (isPatient) this.#wroteAloneMs = nowMs;
    else if (nowMs - wroteAloneMs < FOLLOWED_MS_MAX) this.#wroteAloneMs = undefined;
  }

  onRoom(): void {
    this.#throttle();
  }

  onOutput(): void {
    if (this.#flushDue) return;
    this.#flushDue = true;
    queueMicrotask(this.#flush);
  }

  onEnd(reason: ConnectionError | undefined): void {
    const socket = this.#socket;
    if (reason !== undefined) this.#events.onProblem(this, reason.message);
    this.#write();
    if (socket.readableEnded && socket.writableLength === 0 && !(socket instanceof TLSSocket)) {
      // The peer has closed its side and has all our output, so there is nothing left to send.
      socket.destroy();
      return;
    }
    // Keep reading for a short time, so that the peer gets our last frames instead of a TCP reset.
    socket.end();
    socket.resume();
    const timer = setTimeout(() => socket.destroy(), CLOSE_MS).unref();
    socket.once('close', () => {
      clearTimeout(timer);
    });
  }

  /**
   * Otherwise this thread would accept streams faster than the other one can serve or shed them. Shedding does not bound what is on
   * its way there: the bytes of a shed stream stay in the link, and the client opens another stream.
   */
  #waitForBacklog(): void {
    if (this.#waitsForBacklog || this.#backlog?.isLong !== true) return;
    this.#waitsForBacklog = true;
    this.#backlog.whenShort(() => {
      this.#waitsForBacklog = false;
      this.#throttle();
    });
  }

  #listen(): void {
    const socket = this.#socket;
    const { connection } = this;
    socket.on('data', (chunk: Buffer) => {
      this.receive(chunk);
    });
    socket.on('drain', () => {
      this.#stalledSinceMs = undefined;
      connection.sender.setSocketTakes(true);
      this.#throttle();
    });
    socket.on('end', () => {
      this.#input.flush();
      connection.end(undefined);
    });
    // An error on the socket means that the peer is lost, and 'close' follows.
    socket.on('error', () => undefined);
    socket.on('close', () => {
      connection.end(undefined);
      this.#events.onClose(this);
    });
  }

  #write(): void {
    this.#heldSinceMs = undefined;
    const socket = this.#socket;
    if (!socket.writable) return;
    const { sender, memory } = this.connection;
    // Data that waited for room in the output follows immediately, as long as the socket accepts it.
    for (let pieces = sender.output.take(); pieces.length > 0; pieces = sender.output.take()) {
      let takes = true;
      const used = sender.output.takeUsed();
      if (pieces.length > 1) socket.cork();
      for (const piece of pieces) {
        memory.movedBytes += piece.length;
        takes = socket.write(piece);
      }
      // The callback runs after the earlier writes. A destroyed socket may still hold their buffers, so they are freed
      // only on success.
      if (used.length > 0) {
        socket.write(NOTHING, (error) => {
          if (error === null || error === undefined) used.forEach(freeBytes);
        });
      }
      if (pieces.length > 1) socket.uncork();
      sender.setSocketTakes(takes);
      if (!takes) {
        this.#stalledSinceMs ??= performance.now();
        return;
      }
    }
  }

  /**
   * Reports what the connection holds, and stops reading a peer that does not read or whose calls pile up: every frame may cost a
   * response.
   */
  #throttle(): void {
    const socket = this.#socket;
    const { connection } = this;
    if (connection.ended) return;
    const { writableLength } = socket;
    const { waitingBytes } = this.#input;
    // A paused socket still reads until its own buffer is full.
    connection.memory.socketBytes = writableLength + waitingBytes + socket.readableLength;
    connection.memory.update();
    const isBehind = writableLength > connection.limits.outputBytesMax || connection.isBacklogged;
    if (isBehind || waitingBytes > 0 || this.#waitsForBacklog) socket.pause();
    else if (socket.isPaused()) socket.resume();
  }
}
