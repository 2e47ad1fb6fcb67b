/** The `etcdserverpb.Cluster` service: lists, adds, removes, updates and promotes members. */
import { hexOf, parseEtcdUrl, utf8, type Clock, type Logger } from '@kv/base';
import type { Scheduler } from '@kv/load';
import {
  MemberAddRequest,
  MemberAddResponse,
  MemberListRequest,
  MemberListResponse,
  MemberPromoteRequest,
  MemberPromoteResponse,
  MemberRemoveRequest,
  MemberRemoveResponse,
  MemberUpdateRequest,
  MemberUpdateResponse,
} from '@kv/proto';
import type { Member, ResponseHeader } from '@kv/proto';
import { provesNoEffect } from '@kv/proto/errors';
import type { ConfChange } from '@kv/raft';
import { RpcCode, RpcError, type UnaryCall, type UnaryHandler } from '@kv/rpc';
import { addedMemberId } from '../../startup/identity.js';
import { memberToJson, type MemberRecord } from '../../ports/member-record.js';
import type { Membership } from '../../state/membership.js';
import type { Promotion, PromotionListener } from '../../tasks/membership/promotion.js';
import type { Reconfiguration } from '../../tasks/membership/reconfiguration.js';
import type { StrictProblem } from '../../pipeline/membership-failures.js';
import { mayAdd, mayRemove, type StrictView } from '../../tasks/membership/strict-check.js';
import type { MemberId } from '../../ports/ids.js';
import type { ReadIndexRounds } from '../../replication/read-index-rounds.js';
import type { Identifiable } from '../../pipeline/caller.js';
import { tokenOf } from '../../pipeline/access/identities.js';
import { isAbandoned } from '../../pipeline/abandoned-call.js';
import { CallReader } from '../../pipeline/call-waiter.js';
import type { ResponseHeaders } from '../../context/header.js';
import { decoding, readRequest } from '../../pipeline/request-bytes.js';
import { rpcErrorOf, type CallProblem } from '../../pipeline/status.js';

export interface ClusterServiceParts {
  readonly membership: Membership;
  readonly reconfiguration: Pick<Reconfiguration, 'propose'>;
  readonly promotion: Pick<Promotion, 'promote'>;
  /**
   * Returns this member's current view of the cluster for `--strict-reconfig-check`, or undefined if that check is
   * disabled.
   */
  readonly strictView: () => StrictView | undefined;
  readonly readIndex: ReadIndexRounds;
  readonly scheduler: Scheduler;
  readonly headers: ResponseHeaders;
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly logger: Logger;
}

/** The fields that the responses of the Cluster service have in common. */
interface CommonFields {
  readonly header: ResponseHeader;
  readonly members: Member[];
}

const NO_CONTEXT: Uint8Array = new Uint8Array(0);
const NO_MEMBER: Omit<MemberRecord, 'id'> = {
  peerUrls: [],
  isLearner: false,
  name: '',
  clientUrls: [],
};

export class ClusterService {
  readonly #parts: ClusterServiceParts;

  constructor(parts: ClusterServiceParts) {
    this.#parts = parts;
  }

  readonly list: UnaryHandler = decoding(MemberListRequest, (call, request) => {
    const respond = (): undefined => {
      call.reply(MemberListResponse.encode(this.#commonFields()).finish());
    };
    if (!request.linearizable) respond();
    else {
      this.#parts.readIndex.join(new CallReader(this.#parts.scheduler, call, request, 0, respond));
    }
  });

  readonly add: UnaryHandler = decoding(MemberAddRequest, (call, request) => {
    const peerUrls = peerUrlsOf(request.peerURLs);
    if (peerUrls === undefined) {
      call.fail(rpcErrorOf('memberBadUrls'));
      return;
    }
    const { clock, strictView } = this.#parts;
    const { isLearner } = request;
    const view = strictView();
    const problem = view === undefined ? undefined : mayAdd(view, isLearner);
    if (problem !== undefined) {
      this.#refuse(call, problem, 'rejecting member add request', peerUrls.join(','));
      return;
    }
    const id = addedMemberId(peerUrls, Math.floor(clock.wallMs() / 1000));
    const record = { ...NO_MEMBER, id, peerUrls, isLearner };
    const type = isLearner ? 'addLearnerNode' : 'addNode';
    this.#change(call, { type, nodeId: id, context: utf8(memberToJson(record)) }, () => {
      const response = { ...this.#commonFields(), member: wireMemberOf(record) };
      return MemberAddResponse.encode(response).finish();
    });
  });

  readonly remove: UnaryHandler = decoding(MemberRemoveRequest, (call, request) => {
    const id = request.ID as MemberId;
    const view = this.#parts.strictView();
    const problem = view === undefined ? undefined : mayRemove(view, id);
    if (problem !== undefined) {
      this.#refuse(call, problem, 'rejecting member remove request', hexOf(id));
      return;
    }
    this.#change(call, { type: 'removeNode', nodeId: id, context: NO_CONTEXT }, () =>
      MemberRemoveResponse.encode(this.#commonFields()).finish(),
    );
  });

  /**
   * Updates a member's peer URLs. They are validated like those of a new member. etcd does not validate them, and
   * invalid ones can break it.
   */
  readonly update: UnaryHandler = decoding(MemberUpdateRequest, (call, request) => {
    if (peerUrlsOf(request.peerURLs) === undefined) {
      call.fail(rpcErrorOf('memberBadUrls'));
      return;
    }
    const id = request.ID as MemberId;
    const context = utf8(memberToJson({ ...NO_MEMBER, id, peerUrls: request.peerURLs }));
    this.#change(call, { type: 'updateNode', nodeId: id, context }, () =>
      MemberUpdateResponse.encode(this.#commonFields()).finish(),
    );
  });

  readonly promote = (call: UnaryCall & Identifiable): void => {
    const request = readRequest(call, () => MemberPromoteRequest.decode(call.request));
    if (request === undefined) return;
    let isUnsettled = false;
    const fail = (problem: CallProblem): void => {
      const error = rpcErrorOf(problem);
      // The code of a refusal would tell the client that nothing has changed. The text stays, because clients of etcd match on it.
      const impliesTooMuch = isUnsettled && provesNoEffect(error);
      call.fail(impliesTooMuch ? new RpcError(RpcCode.unavailable, error.message) : error);
    };
    const listener: PromotionListener = {
      promoted: (members) => {
        call.reply(MemberPromoteResponse.encode(this.#commonFields(members)).finish());
      },
      failed: fail,
      denied: fail,
      unsettled: () => {
        isUnsettled = true;
      },
    };
    // Forward the token to the leader only if it was validated here. While authentication is disabled, there is no
    // caller and no validation.
    const isIdentified = call.caller !== undefined;
    const token = isIdentified ? tokenOf(call) : undefined;
    const options = { token, mayProposeHere: isIdentified && token === undefined };
    call.onCancel(this.#parts.promotion.promote(request.ID as MemberId, listener, options));
  };

  #change(call: UnaryCall, change: Omit<ConfChange, 'id'>, response: () => Uint8Array): void {
    const cancel = this.#parts.reconfiguration.propose(change, {
      isAbandoned: () => isAbandoned(call),
      applied: () => {
        call.reply(response());
      },
      failed: (failure) => {
        call.fail(rpcErrorOf(failure));
      },
    });
    call.onCancel(cancel);
  }

  #refuse(call: UnaryCall, problem: StrictProblem, message: string, requested: string): void {
    const error = rpcErrorOf(problem);
    this.#parts.logger.log('warn', message, {
      'local-member-id': this.#parts.headers.memberId,
      requested,
      error: error.message,
    });
    call.fail(error);
  }

  /**
   * Builds the common fields of a response. The header has revision 0, because responses of the Cluster service report
   * no revision.
   */
  #commonFields(members: readonly MemberRecord[] = this.#parts.membership.members()): CommonFields {
    return { header: this.#parts.headers.message(0), members: members.map(wireMemberOf) };
  }
}

/**
 * Normalizes a new member's peer URLs as etcd stores them: trimmed, with a lower-case scheme, and sorted. Returns
 * undefined if one is invalid or there are none.
 */
function peerUrlsOf(texts: readonly string[]): readonly string[] | undefined {
  const urls: string[] = [];
  for (const text of texts) {
    const url = parseEtcdUrl(text.trim());
    if (!url.ok) return undefined;
    urls.push(url.value.text);
  }
  return urls.length === 0 ? undefined : urls.sort();
}

function wireMemberOf(member: MemberRecord): Member {
  return {
    ID: member.id,
    name: member.name,
    peerURLs: [...member.peerUrls],
    clientURLs: [...member.clientUrls],
    isLearner: member.isLearner,
  };
}
