/** Ties a proposal to its client's call, so that it is dropped if the call ends before Raft has it. */
import type { UnaryCall } from '@kv/rpc';
import type { Waiter } from '../requests/proposal.js';

/** Whether the client no longer waits for the call, because of a cancellation, its deadline or a closed connection. */
export function isAbandoned(call: Pick<UnaryCall, 'cancelled' | 'isOrphaned'>): boolean {
  return call.cancelled || call.isOrphaned === true;
}

/** Returns the fields that tie a proposal to a client's call. Every waiter of a call that is not a `CallWaiter` needs them. */
export function onBehalfOf(call: UnaryCall): Pick<Waiter, 'remote' | 'isAbandoned'> {
  return { remote: call.peer.address, isAbandoned: () => isAbandoned(call) };
}
