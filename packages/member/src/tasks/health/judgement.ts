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

export interface Finding {
  readonly nowMs: number;
  readonly cause: HealthCause | undefined;
  /** Whether the clients would be better off with the peers. */
  readonly arePeersBetter: boolean;
  readonly appliedIndex: number;
  /** The lowest applied index among the healthy peers, if any has reported one. */
  readonly peersIndex: number | undefined;
}

export class Judgement {
  readonly #limits: Thresholds;
  readonly #acts: boolean;
  #health = HEALTHY;
  #sinceMs = -Infinity;
  #returnedMs = -Infinity;
  #probationMs = 0;
  /** The index that ends the catching up. It is fixed, because a busy member is always a little behind. */
  #targetIndex: number | undefined;

  constructor(limits: Thresholds, acts: boolean) {
    this.#limits = limits;
    this.#acts = acts;
  }

  get health(): MemberHealth {
    return this.#health;
  }

  update(finding: Finding): void {
    const { nowMs, cause, arePeersBetter } = finding;
    const before = this.#health;
    if (cause !== undefined) this.#enter(arePeersBetter ? 'sick' : 'degraded', cause, nowMs);
    else if (before.isAside && arePeersBetter && !this.#hasRecovered(finding))
      this.#enter('recovering', before.cause, nowMs);
    else this.#enter('healthy', undefined, nowMs);
  }

  #hasRecovered({ nowMs, appliedIndex, peersIndex }: Finding): boolean {
    if (this.#health.state !== 'recovering') return false;
    this.#targetIndex ??= peersIndex;
    return nowMs - this.#sinceMs >= this.#probationMs && appliedIndex >= (this.#targetIndex ?? 0);
  }

  #enter(state: HealthState, cause: HealthCause | undefined, nowMs: number): void {
    const before = this.#health;
    if (state === before.state && cause === before.cause) return;
    const isAside = this.#acts && (state === 'sick' || state === 'recovering');
    if (isAside && !before.isAside) {
      const { recentMs, probationMsMin, probationMsMax } = this.#limits;
      const isRelapse = nowMs - this.#returnedMs < recentMs;
      this.#probationMs = isRelapse
        ? Math.min(2 * this.#probationMs, probationMsMax)
        : probationMsMin;
    }
    if (before.isAside && !isAside) this.#returnedMs = nowMs;
    this.#sinceMs = nowMs;
    this.#targetIndex = undefined;
    if (cause === undefined) {
      this.#health = HEALTHY;
      return;
    }
    const reason =
      state === 'recovering'
        ? 'the cause is gone, and it waits until it has been well for a while'
        : REASONS[cause];
    this.#health = { state, cause, reason, isAside, isReady: !isAside && cause === 'disk-slow' };
  }
}
