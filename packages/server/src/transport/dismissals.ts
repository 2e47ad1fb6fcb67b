/**
 * Turns away the gRPC connections of a member that has stepped aside, in such a way that their clients keep trying about once a second.
 *
 * A connection that is closed before the server's SETTINGS counts as failed, which moves a client to its next address. But each failure
 * lengthens gRPC's back-off, up to two minutes, and only a completed handshake resets it. So the two alternate: a client gets SETTINGS
 * with a GOAWAY, reconnects at once, is closed, and then waits for the first and shortest delay.
 */
import type { Socket } from 'node:net';
import { EMPTY_SESSION } from '@kv/rpc';

/** The clients that have just been sent away arrive within this time. They need no reset, and should move without a detour. */
const FIRST_WAVE_MS = 500;
/** A connection from the same host within this time after a handshake is taken for the same client's reconnection. */
const RECONNECT_MS = 500;
/** Each reset costs a second TLS handshake. Beyond this rate, the back-off of some clients grows, and thereby limits the work. */
const RESETS_PER_SECOND_MAX = 50;
/** The time that a client has to read the GOAWAY and close its end. */
const LINGER_MS = 1000;

export class Dismissals {
  readonly #beganMs: number;
  /** The host and the time of each handshake of the last second, oldest first. */
  #resets: { readonly host: string | undefined; readonly atMs: number; isUsed: boolean }[] = [];

  constructor(nowMs: number) {
    this.#beganMs = nowMs;
  }

  dismiss(socket: Socket, nowMs: number): void {
    if (!this.#resetsBackOff(socket.remoteAddress, nowMs)) {
      socket.destroy();
      return;
    }
    // Closing a socket with unread data would reset the connection, and could discard the frames before the client has read them.
    socket.setTimeout(LINGER_MS, () => socket.destroy());
    socket.resume().end(EMPTY_SESSION);
  }

  #resetsBackOff(host: string | undefined, nowMs: number): boolean {
    if (nowMs - this.#beganMs < FIRST_WAVE_MS) return false;
    this.#resets = this.#resets.filter(({ atMs }) => nowMs - atMs < 1000);
    const earlier = this.#resets.find(
      (reset) => reset.host === host && !reset.isUsed && nowMs - reset.atMs < RECONNECT_MS,
    );
    if (earlier !== undefined) earlier.isUsed = true;
    if (earlier !== undefined || this.#resets.length >= RESETS_PER_SECOND_MAX) return false;
    this.#resets.push({ host, atMs: nowMs, isUsed: false });
    return true;
  }
}
