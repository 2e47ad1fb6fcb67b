/**
 * Retries a proposal that was rejected for an outdated auth revision. That happens when users or roles change between
 * proposing a request and applying its entry. No member has executed the request, so it is safe to propose it again for
 * the same user at the current auth revision. A client that still has permission notices nothing.
 */
import type { Proposer } from '../../replication/proposer.js';
import { callerOf } from '../../requests/entry-codec.js';
import { requestIn } from '../../requests/request-field.js';
import type { Waiter } from '../../requests/proposal.js';
import type { UnaryCall } from '@kv/rpc';
import { rpcErrorOf } from '../status.js';
import type { Identities } from './identities.js';

export class ProposalRenewal {
  readonly #identities: Identities;
  readonly #proposer: Pick<Proposer, 'draft' | 'propose'>;

  constructor(identities: Identities, proposer: Pick<Proposer, 'draft' | 'propose'>) {
    this.#identities = identities;
    this.#proposer = proposer;
  }

  /** Identifies the caller again and proposes the request once more. `entry` is the log entry that was rejected. */
  renew(call: UnaryCall, entry: Buffer, waiter: Waiter): void {
    this.#identities.find(call, (identity) => {
      if (typeof identity === 'string') call.fail(rpcErrorOf(identity));
      // A signed token keeps the auth revision that it was issued with, so a retry would be rejected again.
      else if (identity.authRevision === callerOf(entry)?.authRevision) {
        call.fail(rpcErrorOf('authOldRevision'));
      } else if (!call.cancelled) {
        const { field, request } = requestIn(entry);
        this.#proposer.propose(this.#proposer.draft(field, request, identity), waiter);
      }
    });
  }
}
