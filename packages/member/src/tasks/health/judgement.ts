/**
 * The states of a member's health, and the transitions between them.
 *
 * ```
 *   healthy ◀──▶ degraded ◀──▶ sick ◀──▶ recovering ──▶ healthy
 *       a cause applies   peers do better   the cause is gone
 * ```
 */
import {
  HEALTHY,
  type HealthCause,
  type HealthState,
  type MemberHealth,
} from '../../ports/member-health.js';
import type { Thresholds } from './thresholds.js';

const REASONS: Readonly<Record<HealthCause, string>> = {
  'disk-slow': 'its disk is slow to sync',
  'disk-stalled': 'a write to its disk does not finish',
  'leader-unreachable': 'it cannot exchange messages with the leader, although a peer can',
  'no-quorum': 'it has no working leader, and no peer reports one',
  isolated: 'no other member responds',
};

const LOSS_REASON = 'its links to the other members lose packets';

export interface Finding {
  readonly nowMs: number;
  readonly cause: HealthCause | undefined;
  readonly losesPackets: boolean;
  /** Whether the clients would be better off with the peers. */
  readonly arePeersBetter: boolean;
  /** See `Facts.readMs`. */
  readonly readMs: number;
}

export class Judgement {
  readonly #limits: Thresholds;
  readonly #acts: boolean;
  #health = HEALTHY;
  #sinceMs = -Infinity;
  #returnedMs = -Infinity;
  #probationMs = 0;

  constructor(limits: Thresholds, acts: boolean) {
    this.#limits = limits;
    this.#acts = acts;
  }

  get health(): MemberHealth {
    return this.#health;
  }

  update(finding: Finding): void {
    const { nowMs, cause, losesPackets, arePeersBetter } = finding;
    const before = this.#health;
    if (cause !== undefined)
      this.#enter(arePeersBetter ? 'sick' : 'degraded', cause, nowMs, losesPackets);
    else if (before.isAside && arePeersBetter && !this.#hasRecovered(finding))
      this.#enter('recovering', before.cause, nowMs);
    else this.#enter('healthy', undefined, nowMs);
  }

  /** A completed read shows that the member has a leader, and has applied what was committed while it was sick. */
  #hasRecovered({ nowMs, readMs }: Finding): boolean {
    if (this.#health.state !== 'recovering') return false;
    return nowMs - this.#sinceMs >= this.#probationMs && readMs >= this.#sinceMs;
  }

  #probationAfter(cause: HealthCause | undefined, nowMs: number): number {
    const { recentMs, probationMsMin, probationMsMax } = this.#limits;
    if (nowMs - this.#returnedMs < recentMs)
      return Math.min(Math.max(2 * this.#probationMs, probationMsMin), probationMsMax);
    // An isolated member has seen no peer that does better. It may be the only one that the clients still try.
    return cause === 'isolated' ? 0 : probationMsMin;
  }

  #enter(
    state: HealthState,
    cause: HealthCause | undefined,
    nowMs: number,
    losesPackets = false,
  ): void {
    const before = this.#health;
    const isSameCause = cause === before.cause && losesPackets === (before.losesPackets ?? false);
    if (state === before.state && isSameCause) return;
    const isAside = this.#acts && (state === 'sick' || state === 'recovering');
    if (isAside && !before.isAside) this.#probationMs = this.#probationAfter(cause, nowMs);
    if (before.isAside && !isAside) this.#returnedMs = nowMs;
    this.#sinceMs = nowMs;
    if (cause === undefined) {
      this.#health = HEALTHY;
      return;
    }
    if (losesPackets) {
      this.#health = { state, cause, losesPackets, reason: LOSS_REASON, isAside, isReady: false };
      return;
    }
    const reason =
      state === 'recovering'
        ? 'the cause is gone, and it waits until it has been well for a while'
        : REASONS[cause];
    this.#health = { state, cause, reason, isAside, isReady: !isAside && cause === 'disk-slow' };
  }
}
