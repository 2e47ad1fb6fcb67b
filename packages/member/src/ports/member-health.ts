/** A member's judgement of its own health. `docs/reference/health.md` defines the states and the causes. */

export const HEALTH_STATES = ['healthy', 'degraded', 'sick', 'recovering'] as const;
export type HealthState = (typeof HEALTH_STATES)[number];

export const HEALTH_CAUSES = [
  'disk-slow',
  'disk-stalled',
  'leader-unreachable',
  'no-quorum',
  'isolated',
] as const;
export type HealthCause = (typeof HEALTH_CAUSES)[number];

export interface MemberHealth {
  readonly state: HealthState;
  /** Undefined for a healthy member. One that is recovering keeps its last cause. */
  readonly cause: HealthCause | undefined;
  /** Set with the cause `leader-unreachable` if the member's links are not cut, but lose packets. */
  readonly losesPackets?: true;
  /** An explanation for operators. It is empty for a healthy member. */
  readonly reason: string;
  /** Whether readiness probes should pass. */
  readonly isReady: boolean;
  /** Whether the member sends its clients away. */
  readonly isAside: boolean;
}

export const HEALTHY: MemberHealth = Object.freeze({
  state: 'healthy',
  cause: undefined,
  reason: '',
  isReady: true,
  isAside: false,
});
