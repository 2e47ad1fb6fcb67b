/**
 * Detects a dead connection. It pings after a silence with open calls, and ends the connection if no response arrives.
 */
import { realTime } from '../clock.js';

/** Largest delay of `setTimeout`; a longer one would fire at once. */
const DELAY_MS_MAX = 2 ** 31 - 1;
/**
 * The time limit of the ping that a new call sends on a long-silent connection. It is short, so that the call has time
 * for another connection.
 */
const FRESH_ANSWER_MS_MAX = 2_000;

export interface KeepAliveOptions {
  /** Silence before a ping, and the wait for its answer; milliseconds, Infinity for never. */
  readonly keepAliveMs: number;
  readonly keepAliveTimeoutMs: number;
}

/** The connection that is monitored. */
export interface PingedConnection {
  readonly streamCount: number;
  ping(onAnswer: () => void): void;
}

/** Its timers do not keep the process alive, but the owner must still call `stop`. */
export class KeepAlive {
  readonly #options: KeepAliveOptions;
  readonly #connection: PingedConnection;
  readonly #onSilent: (error: Error) => void;
  readonly #silence: NodeJS.Timeout;
  #answer: NodeJS.Timeout | undefined;
  #onAnswer: (() => void) | undefined;
  /** Whether the connection has been silent for so long that the next call should ping. */
  isSilent = false;
  /** Increases whenever anything is received. */
  heardCount = 0;

  constructor(
    options: KeepAliveOptions,
    connection: PingedConnection,
    onSilent: (error: Error) => void,
  ) {
    this.#options = options;
    this.#connection = connection;
    this.#onSilent = onSilent;
    this.#silence = timer(options.keepAliveMs, () => {
      // The server forbids pings without calls (`too_many_pings`), so the next call sends the ping.
      if (this.#connection.streamCount > 0) this.ask();
      else this.isSilent = true;
      this.#silence.refresh();
    });
  }

  /** Something came from the peer. */
  heard(): void {
    this.heardCount += 1;
    this.isSilent = false;
    if (this.#answer !== undefined) {
      realTime.clearTimeout(this.#answer);
      this.#answer = undefined;
      const onAnswer = this.#onAnswer;
      this.#onAnswer = undefined;
      onAnswer?.();
    }
    this.#silence.refresh();
  }

  /** A call begins after a silence. */
  began(): void {
    this.isSilent = false;
    this.ask(Math.min(FRESH_ANSWER_MS_MAX, this.#options.keepAliveTimeoutMs));
  }

  /** Sends a ping unless one is pending. `onAnswer` is called when the peer responds. */
  ask(answerMs: number = this.#options.keepAliveTimeoutMs, onAnswer?: () => void): void {
    this.#onAnswer = onAnswer ?? this.#onAnswer;
    if (this.#answer !== undefined) return;
    this.#answer = timer(answerMs, () => {
      this.#onSilent(new Error(`no answer to a ping within ${answerMs} ms`));
    });
    this.#connection.ping(() => {
      this.heard();
    });
  }

  stop(): void {
    realTime.clearTimeout(this.#silence);
    realTime.clearTimeout(this.#answer);
  }
}

function timer(delayMs: number, callback: () => void): NodeJS.Timeout {
  return realTime.setTimeout(callback, Math.min(DELAY_MS_MAX, delayMs)).unref();
}
