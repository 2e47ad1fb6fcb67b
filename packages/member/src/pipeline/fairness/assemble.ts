/** Builds the scheduler, which shares the main thread fairly among clients, and the window that limits the proposals in flight. */
import { ProposalWindow, Scheduler, WindowSize, type Client } from '@kv/load';
import type { Access } from '../access/access.js';
import type { MemberContext } from '../../context/context.js';

/** The member's own long work, such as a scan of all keys, takes its turns in the scheduler as this client. */
export const MEMBER_ITSELF: Client = {
  metadata: { get: () => undefined, getBinary: () => undefined },
  peer: { address: 'member' },
};

export interface FairnessParts {
  readonly scheduler: Scheduler;
  readonly proposals: ProposalWindow;
}

export function assembleFairness(context: MemberContext, access: Access): FairnessParts {
  const { clock, budget, metrics } = context.ports;
  const { pending, proposer } = context.replica;
  const windowSize = new WindowSize(
    clock,
    () => scheduler.otherWorkMs,
    () => scheduler.isBulkLoad,
  );
  const proposals = new ProposalWindow(pending, proposer, budget, windowSize);
  const scheduler: Scheduler = new Scheduler({
    clock,
    budget,
    userOf: (client) => {
      const identity = access.isEnabled ? access.identities.known(client) : undefined;
      return typeof identity === 'object' ? identity.user : undefined;
    },
    isBlocked: (kind, extra) => proposals.isFull(kind, extra),
    isRaftDue: () => context.replica.isLoopDue,
    onStep: () => {
      context.replica.busyWindow.countStep();
    },
    requestTimeoutMs: context.config.requestTimeoutMs,
  });
  pending.onChange(() => {
    proposals.count();
    scheduler.unblock();
  });
  metrics.gaugeOf(
    'kv_server_requests_waiting',
    'Requests that are queued because the member is saturated.',
    () => scheduler.waiting,
  );
  return { scheduler, proposals };
}
