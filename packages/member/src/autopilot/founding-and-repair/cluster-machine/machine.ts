/**
 * The cluster's side of a repair, as a state machine. It does no I/O and reads no clock: `cluster-io/` passes it events together with a
 * view of the member, and carries out the effects. `autopilot/DESIGN.md` draws it.
 */
import { foundingMemberId } from '../../../startup/identity.js';
import { digestOfToken } from '../protocol.js';
import { heard, observe } from './observed.js';
import { respond } from './requests.js';
import { advance } from './steps.js';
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

/**
 * Records the cluster's token if the leader has it. The flag is ignored after a member's first start, so it may hold anything. It is the
 * cluster's token only if it yields the id of a present or former member.
 */
function recordToken(state: ClusterState, view: ClusterView): ClusterStep | undefined {
  const { repairs, members, config, decidingTerm: term } = view;
  const isDue = view.feature === 'on' && repairs.clusterToken === undefined && !state.lacksToken;
  if (!isDue || term === undefined) return undefined;
  const hasFounded = members.some(({ id, peerUrls }) => {
    const foundingId = foundingMemberId(peerUrls, config.initialClusterToken);
    return foundingId === id || view.isRemoved(foundingId);
  });
  if (!hasFounded) return { state: { ...state, lacksToken: true }, effects: [] };
  const next = { ...repairs, clusterToken: digestOfToken(config.initialClusterToken) };
  return { state, effects: [{ type: 'record', next, term }] };
}
