/** Updates what a member has observed of the others. */
import type { MemberId } from '../../../ports/ids.js';
import type { ClusterEffect, ClusterState, ClusterStep, ClusterView, Observed } from './types.js';

export function withObserved(
  state: ClusterState,
  view: ClusterView,
  id: MemberId,
  change: Partial<Observed>,
): ClusterState {
  const next = { aliveMs: view.monotonicMs, ...state.observed.get(id), ...change };
  return { ...state, observed: new Map(state.observed).set(id, next) };
}

/** Notes who is connected, and forgets the members that have left. A member that has returned or left is no longer refused. */
export function observe(state: ClusterState, { members, monotonicMs }: ClusterView): ClusterStep {
  const observed = new Map<MemberId, Observed>();
  for (const { id, isConnected } of members) {
    const before = state.observed.get(id) ?? { aliveMs: monotonicMs };
    observed.set(id, isConnected ? { ...before, aliveMs: monotonicMs, isRefused: false } : before);
  }
  const effects: ClusterEffect[] = [];
  for (const [id, { isRefused }] of state.observed) {
    if (isRefused === true && observed.get(id)?.isRefused !== true) {
      effects.push({ type: 'showRefusal', id, isRefused: false });
    }
  }
  return { state: { ...state, observed }, effects };
}

/** Returns how long a member has shown no sign of life. */
export function silentMs(state: ClusterState, view: ClusterView, id: MemberId): number {
  if (view.members.some((member) => member.id === id && member.isConnected)) return 0;
  return view.monotonicMs - (state.observed.get(id)?.aliveMs ?? view.monotonicMs);
}

/** Notes that the member under repair is still there. */
export function heard(state: ClusterState, { monotonicMs }: ClusterView): ClusterState {
  const { leading } = state;
  return leading === undefined
    ? state
    : { ...state, leading: { ...leading, heardMs: monotonicMs } };
}
