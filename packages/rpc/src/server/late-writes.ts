/**
 * Output that can wait for more: the answer to a ping, or what a connection begins with, while a call runs. Clients of grpc-go and gRPC
 * Core send a ping with nearly every request, to learn the bandwidth, and a write of its own for each answer would double what a small
 * call costs in system calls.
 */
import type { SocketSession } from './socket-session.js';

/** How long an answer to a ping waits at least for company, and half of what it waits at most. */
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

  /** Writes what this session holds back, unless it leaves with something else before. */
  add(session: SocketSession): void {
    this.#sessions.add(session);
    if (this.#timer === undefined) this.#arm();
  }

  #arm(): void {
    this.#timer = setTimeout(this.#sweep, PATIENCE_MS).unref();
  }
}
