/**
 * The cluster's side of a repair, as a state machine. It does no I/O and reads no clock: `cluster-io/` passes it events together with a
 * view of the member, and carries out the effects. `autopilot/DESIGN.md` draws it.
 */
import { heard, observe } from './observed.js';
import { respond } from './requests.js';
import { advance } from './steps.js';
import { provenToken } from './token.js';
import type { ClusterEvent, ClusterState, ClusterStep, ClusterView, RequestStep } from './types.js';

export const INITIAL_CLUSTER_STATE: ClusterState = {
  observed: new Map(),
  leading: undefined,
  lacksToken: false,
};

export function stepCluster(
  state: ClusterState,
  event: Extract<ClusterEvent, { readonly type: 'request' }>,
  view: ClusterView,
): RequestStep;
export function stepCluster(
  state: ClusterState,
  event: ClusterEvent,
  view: ClusterView,
): ClusterStep;
export function stepCluster(
  state: ClusterState,
  event: ClusterEvent,
  view: ClusterView,
): ClusterStep {
  switch (event.type) {
    case 'request':
      return respond(state, view, event.request, event.proofs);
    case 'partRequested':
      return { state: heard(state, view), effects: [] };
    case 'tick': {
      const seen = observe(state, view);
      const next = recordToken(seen.state, view) ?? advance(seen.state, view);
      return { state: next.state, effects: [...seen.effects, ...next.effects] };
    }
  }
}

/** Records the cluster's token if the leader has it. */
function recordToken(state: ClusterState, view: ClusterView): ClusterStep | undefined {
  const { repairs, decidingTerm: term } = view;
  const isDue = view.feature === 'on' && repairs.clusterToken === undefined && !state.lacksToken;
  if (!isDue || term === undefined) return undefined;
  const clusterToken = provenToken(view);
  if (clusterToken === undefined) return { state: { ...state, lacksToken: true }, effects: [] };
  const next = { ...repairs, clusterToken };
  return { state, effects: [{ type: 'record', next, term }] };
}
