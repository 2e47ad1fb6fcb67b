/**
 * Delays output that is not urgent while a call runs, such as the acknowledgement of a ping or a connection's first
 * frames. Clients of grpc-go and gRPC Core send a ping with nearly every request to measure the bandwidth. A separate
 * write for each acknowledgement would double the system calls of a small call.
 */
import type { SocketSession } from './socket-session.js';

/** Delayed output waits between one and two times this long for other output to join it. */
const PATIENCE_MS = 50;

export class LateWrites {
  readonly #sessions = new Set<SocketSession>();
  #timer: NodeJS.Timeout | undefined;
  readonly #sweep = (): void => {
    this.#timer = undefined;
    const latestMs = performance.now() - PATIENCE_MS;
    for (const session of this.#sessions) {
      if (!session.writeLate(latestMs)) this.#sessions.delete(session);
    }
    if (this.#sessions.size > 0) this.#arm();
  };

  /** Schedules a write of the session's delayed output, unless it is sent with other output first. */
  add(session: SocketSession): void {
    this.#sessions.add(session);
    if (this.#timer === undefined) this.#arm();
  }

  #arm(): void {
    this.#timer = setTimeout(this.#sweep, PATIENCE_MS).unref();
  }
}
