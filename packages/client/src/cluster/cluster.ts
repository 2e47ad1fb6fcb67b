/** Lists and changes the members of the cluster. */
import {
  MemberAddRequest,
  MemberListRequest,
  MemberPromoteRequest,
  MemberRemoveRequest,
  MemberUpdateRequest,
  clusterService,
  type Member as WireMember,
} from '@kv/proto/cluster';
import { checkList, checkString } from '../calls/arguments.js';
import { checked } from '../calls/call-options.js';
import { KvError } from '../calls/errors.js';
import type { CallSettings, RawClient } from '../calls/raw.js';
import { memberIdToWire } from '../data/data.js';
import { withJson } from '../data/to-json.js';

/** One server of the cluster. */
export interface Member {
  readonly id: bigint;
  /** Empty until the member has started. */
  readonly name: string;
  readonly peerUrls: readonly string[];
  readonly clientUrls: readonly string[];
  readonly isLearner: boolean;
}

/** Lists and changes the members of the cluster; available as `client.cluster`. */
export class ClusterClient {
  readonly #raw: RawClient;

  constructor(raw: RawClient) {
    this.#raw = raw;
  }

  /** Lists the members. With `serializable`, the result needs no quorum, but may be stale. */
  async members(
    options: CallSettings & { readonly serializable?: boolean } = {},
  ): Promise<readonly Member[]> {
    checked(options, 'cluster.members');
    const request = MemberListRequest.create({ linearizable: !(options.serializable ?? false) });
    const answer = await this.#raw.call(clusterService.memberList, request, options);
    return answer.members.map(memberFromWire);
  }

  /**
   * Adds a member to the cluster's configuration. Start that member afterwards. With `learner`, it copies the log but
   * does not vote until it is promoted.
   */
  async add(
    peerUrls: readonly string[],
    options: CallSettings & { readonly learner?: boolean } = {},
  ): Promise<Member> {
    const isLearner = checked(options, 'cluster.add').learner ?? false;
    const request = MemberAddRequest.create({ peerURLs: urlsToWire(peerUrls), isLearner });
    const { member } = await this.#raw.call(clusterService.memberAdd, request, options);
    if (member !== undefined) return memberFromWire(member);
    const message = 'the server added a member and did not say which';
    throw new KvError('protocol', message, { outcome: 'unknown' });
  }

  /** Promotes a learner to a voter. Rejects with `learnerNotReady` until the learner has caught up with the leader. */
  async promote(id: bigint, settings: CallSettings = {}): Promise<void> {
    const request = MemberPromoteRequest.create({ ID: memberIdToWire(id) });
    await this.#raw.call(clusterService.memberPromote, request, checked(settings, 'write'));
  }

  /** Replaces the peer URLs of a member. */
  async update(
    id: bigint,
    peerUrls: readonly string[],
    settings: CallSettings = {},
  ): Promise<void> {
    const request = MemberUpdateRequest.create({
      ID: memberIdToWire(id),
      peerURLs: urlsToWire(peerUrls),
    });
    await this.#raw.call(clusterService.memberUpdate, request, checked(settings, 'write'));
  }

  /** Removes a member permanently. Its ID can never be used again. */
  async remove(id: bigint, settings: CallSettings = {}): Promise<void> {
    const request = MemberRemoveRequest.create({ ID: memberIdToWire(id) });
    await this.#raw.call(clusterService.memberRemove, request, checked(settings, 'write'));
  }
}

function urlsToWire(urls: readonly string[]): string[] {
  return checkList('peerUrls', urls).map((url) => checkString('a peer URL', url));
}

function memberFromWire({ ID, name, peerURLs, clientURLs, isLearner }: WireMember): Member {
  return withJson({ id: ID, name, peerUrls: peerURLs, clientUrls: clientURLs, isLearner });
}
