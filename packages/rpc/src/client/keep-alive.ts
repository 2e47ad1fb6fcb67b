/** Watches over one connection: after a silence with calls open a ping, and without an answer the end. */

/** Largest delay of `setTimeout`; a longer one would fire at once. */
const DELAY_MS_MAX = 2 ** 31 - 1;
/** Longest wait for an answer where a call has just begun on a connection of which nothing was heard for long: there is time for another one. */
const FRESH_ANSWER_MS_MAX = 2_000;

export interface KeepAliveOptions {
  /** Silence before a ping, and the wait for its answer; milliseconds, Infinity for never. */
  readonly keepAliveMs: number;
  readonly keepAliveTimeoutMs: number;
}

/** What it looks after. */
export interface PingedConnection {
  readonly streamCount: number;
  ping(onAnswer: () => void): void;
}

/** Its timers do not keep the process alive; `stop` must follow all the same. */
export class KeepAlive {
  readonly #options: KeepAliveOptions;
  readonly #connection: PingedConnection;
  readonly #onSilent: (error: Error) => void;
  readonly #silence: NodeJS.Timeout;
  #answer: NodeJS.Timeout | undefined;
  #onAnswer: (() => void) | undefined;
  /** Whether nothing was heard for so long that the next call should ask. */
  isSilent = false;
  /** Rises with all that is heard. */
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
      // The server forbids pings without calls (`too_many_pings`): the next call asks.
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
      clearTimeout(this.#answer);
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

  /** Asks for a sign of life now, unless that has been done; `onAnswer` hears of one. */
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
    clearTimeout(this.#silence);
    clearTimeout(this.#answer);
  }
}

function timer(delayMs: number, callback: () => void): NodeJS.Timeout {
  return setTimeout(callback, Math.min(DELAY_MS_MAX, delayMs)).unref();
}
