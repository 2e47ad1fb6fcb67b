/** The WebSockets that carry a channel's writes. Each carries one write at a time, and is kept briefly for the next one with the same method and token. */
import type { CallOptions } from '@kv/rpc/client';
import { systemClock, type Timer } from '../../calls/clock.js';
import { unlessAborted } from '../../calls/wait.js';
import { Limiter } from './limiter.js';
import { gatewayMetadata } from './messages.js';
import type { Route } from './routes.js';
import type { SocketCall, SocketHeaders } from './socket-call.js';

/** Chromium delays each new WebSocket exponentially in the number of pending handshakes. Streams do not queue here, so writes delay no renewal. */
const HANDSHAKES_MAX = 2;
/** This is short because an idle socket may die unnoticed, and a write on it would have an unknown outcome. */
const IDLE_MS = 2_000;

interface WriteSocket {
  readonly call: SocketCall;
  readonly token: string | undefined;
  readonly responses: AsyncIterator<Uint8Array>;
}

export class WriteSockets {
  readonly #open: (route: Route, headers: SocketHeaders) => SocketCall;
  readonly #handshakes = new Limiter(HANDSHAKES_MAX);
  readonly #idle = new Map<WriteSocket, Timer>();

  constructor(open: (route: Route, headers: SocketHeaders) => SocketCall) {
    this.#open = open;
  }

  async write(
    route: Route,
    request: Uint8Array,
    options: CallOptions,
    signal: AbortSignal,
  ): Promise<Uint8Array> {
    const { token, query } = gatewayMetadata(options);
    options.neverSent = true;
    signal.throwIfAborted();
    const socket =
      this.#takeIdle(route, token) ??
      (await this.#handshakes.run(
        signal,
        async () => this.#takeIdle(route, token) ?? this.#connect(route, token, signal),
      ));
    const { call } = socket;
    try {
      // If the handshake has failed, nothing is sent, and reading throws the reason.
      if (call.isOpen) {
        options.neverSent = false;
        call.sendText(query);
        call.stream.send(request);
      }
      const response = await unlessAborted(socket.responses.next(), signal);
      this.#idle.set(
        socket,
        systemClock.after(IDLE_MS, () => {
          this.#idle.delete(socket);
          call.end();
        }),
      );
      return response.value as Uint8Array;
    } catch (error) {
      // Closing the socket also cancels the call at the member.
      call.end();
      throw error;
    }
  }

  /** The channel closes the sockets themselves. */
  close(): void {
    for (const timer of this.#idle.values()) timer.cancel();
  }

  #takeIdle(route: Route, token: string | undefined): WriteSocket | undefined {
    for (const [socket, timer] of this.#idle) {
      if (socket.call.route !== route || socket.token !== token || !socket.call.isOpen) continue;
      timer.cancel();
      this.#idle.delete(socket);
      return socket;
    }
    return undefined;
  }

  async #connect(
    route: Route,
    token: string | undefined,
    signal: AbortSignal,
  ): Promise<WriteSocket> {
    const call = this.#open(route, { token, query: 'reuse' });
    try {
      await unlessAborted(call.settled, signal);
    } catch (error) {
      call.end();
      throw error;
    }
    return { call, token, responses: call.stream[Symbol.asyncIterator]() };
  }
}
