/**
 * Speeds up the first election after the member starts (etcd's `--initial-election-tick-advance`). Once enough peers
 * are connected and no leader is known, most of the election timeout is skipped. This happens at most once per start.
 */

/**
 * The election timeout is shortened only within this time after the start. Later, the member waits for the full
 * timeout.
 */
const WITHIN_MS = 5000;
/**
 * The number of peers that must be connected before the election timeout is shortened. With fewer, an early campaign
 * might not reach a quorum.
 */
const CONNECTED_MIN = 2;

export interface InitialElectionParts {
  readonly enabled: boolean;
  readonly startedMs: number;
  /** Returns the number of other members that are currently connected. */
  readonly connectedCount: () => number;
  readonly advance: () => void;
}

export class InitialElection {
  readonly #parts: InitialElectionParts;
  #over: boolean;

  constructor(parts: InitialElectionParts) {
    this.#parts = parts;
    this.#over = !parts.enabled;
  }

  tick(nowMs: number): void {
    if (this.#over) return;
    const { startedMs, connectedCount, advance } = this.#parts;
    this.#over = nowMs - startedMs > WITHIN_MS;
    if (this.#over || connectedCount() < CONNECTED_MIN) return;
    this.#over = true;
    advance();
  }
}
