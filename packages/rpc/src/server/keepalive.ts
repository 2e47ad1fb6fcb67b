/**
 * Pings in both directions: the server's, which detect dead peers, and the client's, which must not come too often
 * (grpc-go keepalive, ServerParameters and EnforcementPolicy).
 */

export interface KeepaliveLimits {
  /** Silence after which we ping; 0 turns it off. */
  readonly keepaliveIntervalMs: number;
  /** Silence after our ping that ends the connection. */
  readonly keepaliveTimeoutMs: number;
  /** The minimum time between two pings of a client with open calls. 0 allows any rate. */
  readonly keepaliveMinTimeMs: number;
}

/** The minimum time between two pings of a client without open calls, as in grpc-go. */
const IDLE_MIN_TIME_MS = 2 * 3_600_000;
/** How many pings may come too early before the connection is closed. */
const STRIKES_MAX = 2;

export class Keepalive {
  readonly #limits: KeepaliveLimits;
  #nowMs: number;
  #lastReadMs: number;
  #pingedAtMs: number | undefined;
  #lastPingMs: number | undefined;
  #strikes = 0;

  constructor(limits: KeepaliveLimits, nowMs: number) {
    this.#limits = limits;
    this.#nowMs = nowMs;
    this.#lastReadMs = nowMs;
  }

  onRead(nowMs: number): void {
    this.#nowMs = nowMs;
    this.#lastReadMs = nowMs;
    this.#pingedAtMs = undefined;
  }

  onPong(): void {
    this.#pingedAtMs = undefined;
  }

  /** We sent HEADERS or DATA: clients measure the bandwidth by a ping after each (grpc-go's bdp_estimator, gRPC core's). */
  onAnswer(): void {
    this.#strikes = 0;
    this.#lastPingMs = undefined;
  }

  /** The client pinged. */
  onPing(callsOpen: boolean): 'allowed' | 'tooMany' {
    const { keepaliveMinTimeMs } = this.#limits;
    if (keepaliveMinTimeMs === 0) return 'allowed';
    const last = this.#lastPingMs;
    this.#lastPingMs = this.#nowMs;
    const minTimeMs = callsOpen ? keepaliveMinTimeMs : IDLE_MIN_TIME_MS;
    if (last === undefined || this.#nowMs - last >= minTimeMs) return 'allowed';
    this.#strikes += 1;
    return this.#strikes > STRIKES_MAX ? 'tooMany' : 'allowed';
  }

  tick(nowMs: number): 'quiet' | 'ping' | 'dead' {
    this.#nowMs = nowMs;
    const { keepaliveIntervalMs, keepaliveTimeoutMs } = this.#limits;
    if (keepaliveIntervalMs === 0) return 'quiet';
    if (this.#pingedAtMs !== undefined) {
      return nowMs - this.#pingedAtMs >= keepaliveTimeoutMs ? 'dead' : 'quiet';
    }
    if (nowMs - this.#lastReadMs < keepaliveIntervalMs) return 'quiet';
    this.#pingedAtMs = nowMs;
    return 'ping';
  }
}
