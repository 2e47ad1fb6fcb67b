/**
 * Feeds a socket's bytes in slices to a third-party parser (Node's HTTP parser, or that of `ws`), and charges the
 * memory that the connection holds to the memory budget.
 *
 * Those parsers listen for `data` events and parse everything they get, and one read of 64 KiB can contain thousands of
 * requests. While a stream has a `readable` listener, Node emits `data` only for the bytes that `read` returns, even if
 * the parser calls `resume`. This class uses that rule to control when the parser gets input, and how much.
 */
import type { Socket } from 'node:net';
import { httpWork, type MemoryBudget } from '@kv/load';
import { HeldBytes, SMALL_REQUEST_BYTES } from './held-bytes.js';

/**
 * Input of up to this size is parsed immediately. A health probe thus gets the event-loop time that the work queue
 * reserves for probes, without first waiting behind ordinary requests.
 */
export const SMALL_SLICE_BYTES: number = 1024;
export const SLICE_BYTES: number = 16 * 1024;
/** The memory that a buffer costs in addition to its contents. It matters when a client sends one byte at a time. */
export const BUFFER_OVERHEAD_BYTES: number = 256;

/** The protocol (HTTP/1.1 or WebSocket) that consumes the input of a metered socket. */
export interface SocketReader {
  /**
   * Returns how many bytes the protocol can accept now. After returning 0, the protocol must call `wake` when it can
   * accept more.
   */
  wantedBytes(): number;
  /** Processes one slice of input. The implementation must call `parse`, which passes `bytes` bytes to the parser. */
  read(bytes: number, parse: () => void): void;
  /** The number of bytes received so far of a request head or message that is still incomplete. */
  readonly partialBytes: number;
  /** The memory that the protocol holds in addition to `partialBytes`. */
  readonly heldBytes: number;
}

export class MeteredSocket {
  readonly #socket: Socket;
  readonly #client: string;
  readonly #reader: SocketReader;
  /** Tracks the memory that this connection has charged to the memory budget. */
  readonly held: HeldBytes;
  /** The state is `busy` while input is being parsed, and while parsing waits in the work queue or for free memory. */
  #state: 'idle' | 'busy' | 'stopped' = 'idle';
  #hasWaitedForRoom = false;
  /** The number of buffers that have arrived since the socket's read buffer was last empty. */
  #unreadBuffers = 0;
  #sliceBytes = 0;

  constructor(
    socket: Socket,
    reader: SocketReader,
    holder: { readonly client: string; readonly what: string },
    budget: MemoryBudget | undefined,
  ) {
    this.#socket = socket;
    this.#client = holder.client;
    this.#reader = reader;
    this.held = new HeldBytes(budget, {
      ...holder,
      shed: () => {
        abortSocket(socket);
      },
    });
    socket.on('readable', this.#onReadable);
    socket.on('drain', this.wake);
    socket.once('close', () => {
      this.#state = 'stopped';
      this.held.close();
    });
    socket.pause();
    process.nextTick(this.wake);
  }

  /** Feeds the parser as much input as the protocol accepts now, and updates the charge to the memory budget. */
  readonly wake = (): void => {
    if (this.#state === 'idle') this.#pump(this.#socket.readableLength <= SMALL_SLICE_BYTES);
    else this.count();
  };

  /**
   * The completion callback for writes. It records that the client is still reading, and updates the charge to the
   * memory budget.
   */
  readonly onWritten = (): void => {
    this.held.progress();
    this.count();
  };

  count(): void {
    const { readableLength, writableLength } = this.#socket;
    const { partialBytes, heldBytes } = this.#reader;
    const unread =
      this.#state === 'stopped' ? 0 : readableLength + this.#unreadBuffers * BUFFER_OVERHEAD_BYTES;
    const unsent = this.#state === 'stopped' ? 0 : writableLength;
    this.held.hold(unread + unsent + partialBytes + heldBytes);
  }

  /**
   * Stops reading, so that another protocol can take over the socket. The old protocol's memory stays charged until the
   * socket closes.
   */
  stop(): void {
    this.#state = 'stopped';
    this.#socket.off('readable', this.#onReadable);
    this.#socket.off('drain', this.wake);
  }

  readonly #onReadable = (): void => {
    this.#unreadBuffers += 1;
    this.wake();
  };

  readonly #resume = (): void => {
    if (this.#state !== 'stopped') this.#pump(true);
  };

  readonly #parse = (): void => {
    const socket = this.#socket;
    // Read without a size when the slice covers the whole buffer, because Node detects the end of the stream only in
    // such a read.
    socket.read(this.#sliceBytes === socket.readableLength ? undefined : this.#sliceBytes);
  };

  #pump(isScheduled: boolean): void {
    this.#state = 'busy';
    const isWaiting = this.#readSlices(isScheduled);
    if (this.#socket.readableLength === 0) this.#unreadBuffers = 0;
    if (!this.#isStopped()) {
      // Pause again, because the parser may have called `resume`. If an earlier `readable` listener was just removed,
      // that call would switch the stream to flowing mode and bypass the slicing.
      this.#socket.pause();
      if (!isWaiting) this.#state = 'idle';
    }
    this.count();
  }

  /** Feeds slices to the parser for as long as that is allowed. Returns true if a later continuation was scheduled. */
  #readSlices(isFirstScheduled: boolean): boolean {
    const socket = this.#socket;
    // Backpressure: stop reading requests from a client that does not read its responses.
    for (let isScheduled = isFirstScheduled; !socket.writableNeedDrain; isScheduled = false) {
      if (this.#isStopped() || socket.destroyed) return false;
      const available = socket.readableLength;
      const bytes = available === 0 ? 0 : Math.min(available, this.#reader.wantedBytes());
      if (bytes === 0) return false;
      if (this.#mustWaitForRoom()) {
        this.held.waitForRoom(this.#resume);
        return true;
      }
      const share = available <= SLICE_BYTES ? 'requests' : 'bulk';
      if (!isScheduled && !httpWork.mayRunNow(share)) {
        httpWork.enqueue(share, this.#client, this.#resume);
        return true;
      }
      this.#sliceBytes = bytes;
      this.#reader.read(bytes, this.#parse);
      this.held.progress();
    }
    return false;
  }

  /**
   * Returns whether to wait for free memory before reading on. A request head or message waits at most once, at the
   * point where it becomes large.
   */
  #mustWaitForRoom(): boolean {
    const hadWaited = this.#hasWaitedForRoom;
    this.#hasWaitedForRoom = this.#reader.partialBytes > SMALL_REQUEST_BYTES;
    return this.#hasWaitedForRoom && !hadWaited && this.held.isTight;
  }

  #isStopped(): boolean {
    return this.#state === 'stopped';
  }
}

/**
 * Closes a connection and drops its unsent data. A TCP reset also frees the kernel's buffers. And it tells an HTTP/1.0
 * client, for which a normal close marks the end of the response, that the response is incomplete.
 */
export function abortSocket(socket: Socket): void {
  try {
    socket.resetAndDestroy();
  } catch {
    // Only plain TCP sockets can be reset.
    socket.destroy();
  }
}
