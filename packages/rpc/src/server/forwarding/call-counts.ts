/**
 * Sums up the counts for the observers of methods over one event-loop iteration, because the observers are in the other
 * thread.
 */
import type { RpcCode } from '../../errors.js';
import type { MethodObserver } from '../transport.js';

/** The counts of one method, in the form in which they are sent. */
interface Counts {
  readonly started: number;
  readonly received: number;
  readonly receivedBytes: number;
  readonly sent: number;
  readonly sentBytes: number;
  /** A status for each call that ended. */
  readonly codes: readonly RpcCode[];
  readonly durationsMs: readonly number[];
}

export class CallCounter implements MethodObserver {
  readonly #onFirst: () => void;
  #counted = false;
  #started = 0;
  #received = 0;
  #receivedBytes = 0;
  #sent = 0;
  #sentBytes = 0;
  #codes: RpcCode[] = [];
  #durationsMs: number[] = [];
  readonly lasted?: (durationMs: number) => void;

  /** `onFirst` is called when there is something to {@link take}. */
  constructor(isTimed: boolean, onFirst: () => void) {
    this.#onFirst = onFirst;
    if (isTimed) {
      this.lasted = (durationMs) => {
        this.#durationsMs.push(durationMs);
        this.#count();
      };
    }
  }

  started(): void {
    this.#started += 1;
    this.#count();
  }

  received(bytes: number): void {
    this.#received += 1;
    this.#receivedBytes += bytes;
    this.#count();
  }

  sent(bytes: number): void {
    this.#sent += 1;
    this.#sentBytes += bytes;
    this.#count();
  }

  handled(code: RpcCode): void {
    this.#codes.push(code);
    this.#count();
  }

  /** What was counted since the last call, for {@link replay}. */
  take(): string {
    const counts: Counts = {
      started: this.#started,
      received: this.#received,
      receivedBytes: this.#receivedBytes,
      sent: this.#sent,
      sentBytes: this.#sentBytes,
      codes: this.#codes,
      durationsMs: this.#durationsMs,
    };
    this.#counted = false;
    this.#started = this.#received = this.#receivedBytes = this.#sent = this.#sentBytes = 0;
    this.#codes = [];
    this.#durationsMs = [];
    return JSON.stringify(counts);
  }

  #count(): void {
    if (this.#counted) return;
    this.#counted = true;
    this.#onFirst();
  }
}

/** Tells the observer what was counted. Sizes of messages arrive as their sum. */
export function replay(text: string, observer: MethodObserver): void {
  const counts = JSON.parse(text) as Counts;
  for (let call = 0; call < counts.started; call += 1) observer.started();
  sizes(counts.received, counts.receivedBytes, (bytes) => {
    observer.received(bytes);
  });
  sizes(counts.sent, counts.sentBytes, (bytes) => {
    observer.sent(bytes);
  });
  for (const code of counts.codes) observer.handled(code);
  for (const durationMs of counts.durationsMs) observer.lasted?.(durationMs);
}

function sizes(count: number, sum: number, tell: (bytes: number) => void): void {
  for (let at = 0; at < count; at += 1) tell(at === 0 ? sum : 0);
}
