/** Decides when a channel makes its next attempt to connect, and how long that may take. A round tries each address of the endpoint once. */
import { realTime } from '../clock.js';

/**
 * The pause after a round doubles from the first value to the last, with 20% jitter. gRPC's own backoff of 1 s to
 * 120 s is too slow for a command with a limit of 5 s.
 */
const PAUSE_FIRST_MS = 100;
const PAUSE_LAST_MS = 5_000;
/** The first time limit for TLS and the server's SETTINGS, where another attempt may reach another member. */
const HANDSHAKE_FIRST_MS = 1_000;

export interface FailedAttempt {
  /** How many of the endpoint's addresses the attempt has tried, and how many there are. */
  readonly triedCount: number;
  readonly addressCount: number;
  /** Whether the server accepted the TCP connection, and then sent nothing in time. */
  readonly wasSilent: boolean;
}

export class Backoff {
  readonly #random: () => number;
  #triedCount = 0;
  #silenceCount = 0;
  #pauseEndsAtMs = 0;
  /** The number of rounds that have failed in a row. */
  roundCount = 0;

  constructor(random: () => number) {
    this.#random = random;
  }

  /** The rest of the pause after the last round, in milliseconds. */
  get remainingMs(): number {
    return this.#pauseEndsAtMs === 0
      ? 0
      : Math.max(0, this.#pauseEndsAtMs - realTime.monotonicMs());
  }

  /**
   * A frozen member must not hold up the others for long, but an overloaded cluster must get enough time in the end. So the limit doubles
   * only while most attempts time out.
   */
  handshakeMs(addressCount: number): number {
    return HANDSHAKE_FIRST_MS * 2 ** Math.floor(this.#silenceCount / addressCount);
  }

  /** Returns the pause before the next attempt in milliseconds, which is 0 while the round has addresses left. */
  failed({ triedCount, addressCount, wasSilent }: FailedAttempt): number {
    this.#silenceCount = Math.max(0, this.#silenceCount + (wasSilent ? 1 : -1));
    this.#triedCount += triedCount;
    if (this.#triedCount < addressCount) return 0;
    this.#triedCount = 0;
    const baseMs = Math.min(PAUSE_LAST_MS, PAUSE_FIRST_MS * 2 ** this.roundCount);
    const pauseMs = baseMs * (0.8 + 0.4 * this.#random());
    this.roundCount += 1;
    this.#pauseEndsAtMs = realTime.monotonicMs() + pauseMs;
    return pauseMs;
  }

  endPause(): void {
    this.#pauseEndsAtMs = 0;
  }

  /** A connection has proved useful. A handshake alone does not show that, because the server may send GOAWAY right after it. */
  reset(): void {
    this.roundCount = this.#triedCount = this.#silenceCount = this.#pauseEndsAtMs = 0;
  }
}
