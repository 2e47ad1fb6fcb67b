/** Pauses between two attempts, and logs what the member is waiting for without repeating it at every attempt. */
import { sleep } from '@kv/base';
import type { JoinError, WaitPorts } from './ports.js';

const RETRY_MS = 250;
const REPEAT_LOG_MS = 10_000;

export class Waiting {
  readonly #message: string;
  readonly #ports: WaitPorts;
  /** The reasons that were logged since `#periodStartMs`. */
  readonly #logged = new Set<string>();
  #periodStartMs: number;

  constructor(message: string, ports: WaitPorts) {
    this.#message = message;
    this.#ports = ports;
    this.#periodStartMs = ports.clock.monotonicMs();
  }

  /** Logs the reason, as a warning if it has a hint for the operator, and pauses. */
  because({ message: reason, hint }: Pick<JoinError, 'message' | 'hint'>): Promise<void> {
    const { clock, logger, report } = this.#ports;
    report?.({ phase: 'joining', reason: `${this.#message}: ${reason}`, hint });
    if (clock.monotonicMs() - this.#periodStartMs >= REPEAT_LOG_MS) {
      this.#logged.clear();
      this.#periodStartMs = clock.monotonicMs();
    }
    if (!this.#logged.has(reason)) {
      this.#logged.add(reason);
      if (hint === undefined) logger.log('info', this.#message, { reason });
      else logger.log('warn', this.#message, { reason, hint });
    }
    return this.pause(RETRY_MS);
  }

  pause(ms: number): Promise<void> {
    return sleep(this.#ports.clock, ms);
  }
}
