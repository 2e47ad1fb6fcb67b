/**
 * The `etcdserverpb.Lease` service. Grants and revocations go through the Raft log. Renewals and remaining TTLs are
 * served from the leader's memory.
 */
import { counterFromInt64, int64FromCounter } from '@kv/base';
import type { LeaseId } from '@kv/lease';
import type { MvccStore } from '@kv/mvcc';
import {
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseLeasesRequest,
  LeaseLeasesResponse,
  LeaseRevokeResponse,
  LeaseTimeToLiveRequest,
  LeaseTimeToLiveResponse,
} from '@kv/proto';
import type { StreamCall, UnaryCall, UnaryHandler } from '@kv/rpc';
import { unreachable } from '@kv/wire';
import { RequestField } from '../../requests/entry-codec.js';
import type { Quota } from '../../state/quota.js';
import { encodeLeaseGrant } from '../../requests/state-codec.js';
import type { ProposalRenewal } from '../../pipeline/access/renewed-proposal.js';
import type { LeaseEngine } from '../../tasks/leases/lease-engine.js';
import { encodeTimeToLive } from '../../tasks/leases/lease-questions.js';
import type { RemainingTime } from '../../tasks/leases/primary-answers.js';
import { KeepAliveCall, type KeepAliveParts } from './keep-alive.js';
import { RESPONSE_BYTES_MAX } from '../../ports/request-limits.js';
import type { Draft, Proposer } from '../../replication/proposer.js';
import type { RequestIds } from '../../requests/request-id.js';
import { CallWaiter, type AnswerOutcome } from '../../pipeline/call-waiter.js';
import type { ResponseHeaders } from '../../context/header.js';
import type { KeyedWrites } from '../../pipeline/keyed-writes.js';
import { decoding, readRequest } from '../../pipeline/request-bytes.js';
import { responseTooLarge, quotaError, rpcErrorOf } from '../../pipeline/status.js';

export interface LeaseServiceParts extends KeepAliveParts {
  readonly store: MvccStore;
  readonly engine: LeaseEngine;
  readonly proposer: Proposer;
  readonly writes: KeyedWrites;
  readonly ids: RequestIds;
  readonly quota: Quota;
  readonly renewal: ProposalRenewal;
  readonly headers: ResponseHeaders;
  readonly raiseNoSpace: () => void;
}

export class LeaseService {
  readonly #parts: LeaseServiceParts;

  constructor(parts: LeaseServiceParts) {
    this.#parts = parts;
  }

  readonly keepAlive = (call: StreamCall): void => {
    new KeepAliveCall(call, this.#parts).start();
  };

  readonly grant = (call: UnaryCall): void => {
    const { quota, proposer, raiseNoSpace } = this.#parts;
    const draft = this.#grantDraft(call);
    if (draft === undefined) return;
    if (!quota.fits(draft.command)) {
      raiseNoSpace();
      call.fail(quotaError(quota));
      return;
    }
    proposer.propose(draft, new CallWaiter(call, this.#respond));
  };

  /**
   * Builds the log entry for a lease grant. If the client passed id 0, the lease id is chosen here, before proposing,
   * so that all members grant the same one.
   */
  #grantDraft(call: UnaryCall): Draft | undefined {
    const { writes, ids } = this.#parts;
    const asked = readRequest(call, () => LeaseGrantRequest.decode(call.request));
    if (asked === undefined) return undefined;
    if (asked.ID !== 0n) return writes.draft(call, RequestField.leaseGrant);
    const request = encodeLeaseGrant(ids.leaseId() as LeaseId, counterFromInt64(asked.TTL));
    return writes.draft(call, RequestField.leaseGrant, request);
  }

  readonly revoke = (call: UnaryCall): void => {
    const draft = this.#parts.writes.draft(call, RequestField.leaseRevoke);
    if (draft === undefined) return;
    const { proposer, renewal } = this.#parts;
    proposer.propose(draft, new CallWaiter(call, this.#respond, renewal));
  };

  readonly #respond: AnswerOutcome = (call, outcome) => {
    const { headers } = this.#parts;
    if (outcome.type === 'leaseGrant') {
      call.reply(
        LeaseGrantResponse.encode({
          header: headers.message(outcome.revision),
          ID: outcome.id,
          TTL: int64FromCounter(outcome.ttlSeconds),
          error: '',
        }).finish(),
      );
    } else if (outcome.type === 'leaseRevoke') {
      const header = headers.message(outcome.revision);
      call.reply(LeaseRevokeResponse.encode({ header }).finish());
    } else unreachable('a request of the Lease service has an outcome of it', { ...outcome });
  };

  readonly timeToLive: UnaryHandler = decoding(LeaseTimeToLiveRequest, (call, request) => {
    const id = request.ID as LeaseId;
    const cancel = this.#parts.questions.timeToLive(id, request.keys, (result) => {
      switch (result.type) {
        case 'known':
          this.#respondTimeToLive(call, id, result.value);
          return;
        case 'notFound': {
          const none = { header: this.#header(), ID: id, TTL: -1n, grantedTTL: 0n, keys: [] };
          call.reply(LeaseTimeToLiveResponse.encode(none).finish());
          return;
        }
        case 'failed':
          call.fail(rpcErrorOf(result.problem));
          return;
      }
    });
    call.onCancel(cancel);
  });

  #header(): ReturnType<ResponseHeaders['message']> {
    return this.#parts.headers.message(this.#parts.store.revision);
  }

  #respondTimeToLive(call: UnaryCall, id: LeaseId, time: RemainingTime): void {
    const { keys } = time;
    const problem = this.#parts.access.keys(call, keys);
    if (problem !== undefined) {
      call.fail(rpcErrorOf(problem));
      return;
    }
    const size = keys.reduce((sum, key) => sum + key.length + 4, 0);
    if (size > RESPONSE_BYTES_MAX) {
      call.fail(responseTooLarge(size, RESPONSE_BYTES_MAX));
      return;
    }
    call.reply(encodeTimeToLive(this.#header(), id, time));
  }

  readonly leases: UnaryHandler = decoding(LeaseLeasesRequest, (call) => {
    const { access, engine, headers, store } = this.#parts;
    const leases = engine.list();
    const problem = access.leases(call, leases);
    if (problem !== undefined) {
      call.fail(rpcErrorOf(problem));
      return;
    }
    call.reply(
      LeaseLeasesResponse.encode({
        header: headers.message(store.revision),
        leases: leases.map((ID) => ({ ID })),
      }).finish(),
    );
  });
}
