/** Asks the members of the source who they are, and chooses the one that bears a costly request best. */
import { hexOf } from '@kv/base';
import { clusterService, kvService, maintenanceService, RangeRequest } from '@kv/proto';
import type { Member as WireMember, ResponseHeader, StatusResponse } from '@kv/proto';
import { featuresService } from '@kv/proto/features';
import { followService, FollowSourceMember, type FollowStatusResponse } from '@kv/proto/follow';
import { FollowError, kindOf, type Source, type SourceEndpoint } from './ports.js';

export const REQUEST_TIMEOUT_MS = 5000;

/** A request for this key returns only a header, unless a client has written the key. */
export const PROBE: Partial<RangeRequest> = { key: Uint8Array.of(0), countOnly: true };

/** Before 3.5.17, a compaction could remove a deletion that a watcher had yet to receive. A later minor release may store other data. */
function isSupported(version: string): boolean {
  const [major, minor = 0, patch = 0] = version.split('.').map((part) => parseInt(part, 10));
  return major === 3 && (minor === 6 || minor === 7 || (minor === 5 && patch >= 17));
}

/** A gRPC proxy resumes watches by itself and caches reads, so the follower would not notice a restore of the source behind it. */
const proxyError = (url: string): FollowError =>
  new FollowError(
    'misconfigured',
    `${url} is a gRPC proxy, which hides the members of the source and would hide a restore`,
    {
      hint: "give --follow the client URLs of the members, which are in the proxy's --endpoints, or a load balancer in front of them",
    },
  );

function upstreamIn(status: FollowStatusResponse | undefined): readonly string[] | undefined {
  const { state = 'none', endpoints } = status ?? {};
  return state === 'none' || state === 'promoted' ? undefined : endpoints;
}

export class SourceMembers {
  /** Whether the watched member runs etcd, or undefined while that is unknown. */
  isEtcd: boolean | undefined;
  /** What `upstreamOf` would have returned when the member list was last read. */
  upstream: readonly string[] | undefined;
  /** The ID that every response must carry. Before the first snapshot, the first response sets it. */
  clusterId: bigint | undefined;
  readonly #source: Source;
  readonly #ownClusterId: bigint | undefined;
  readonly #statuses = new Map<SourceEndpoint, StatusResponse>();
  /** Unlike `#statuses`, this keeps the status of an endpoint that no longer responds. */
  readonly #lastSeen = new Map<SourceEndpoint, StatusResponse>();
  readonly #suspects = new Set<SourceEndpoint>();
  #listed: readonly WireMember[] = [];
  #turn = 0;

  constructor(source: Source, clusterId: bigint | undefined, ownClusterId?: bigint) {
    this.#ownClusterId = ownClusterId;
    this.#source = source;
    this.clusterId = clusterId;
  }

  /** Returns the endpoints in turn. It leaves out those whose store was found to differ, unless that leaves none. */
  next(): SourceEndpoint {
    const { endpoints } = this.#source;
    const trusted = endpoints.filter((each) => !this.#suspects.has(each));
    const choice = trusted.length > 0 ? trusted : endpoints;
    return choice[this.#turn++ % choice.length] as SourceEndpoint;
  }

  suspect(endpoint: SourceEndpoint): void {
    this.#suspects.add(endpoint);
  }

  /** Throws if a response comes from another cluster. */
  checkHeader(endpoint: SourceEndpoint, header: ResponseHeader | undefined): void {
    const { url } = endpoint;
    const found = header?.clusterId ?? 0n;
    // Only the responses that a proxy makes up have no cluster ID.
    if (found === 0n) throw proxyError(url);
    this.clusterId ??= found;
    if (found === this.clusterId) return;
    if (found === this.#ownClusterId) {
      // A load balancer chooses anew only for a new connection.
      endpoint.disconnect?.();
      throw new FollowError('unavailable', `${url} leads to this follower itself`, {
        hint: "list the source's members in --follow, or point the load balancer at them again",
      });
    }
    throw new FollowError(
      'otherCluster',
      `${url} belongs to cluster ${hexOf(found)}, but the source is cluster ${hexOf(this.clusterId)}`,
      {
        hint: 'keep this data directory, correct --follow or --data-dir, and start again. If the source is lost, give --follow an address where nothing listens',
      },
    );
  }

  /** Throws if the member cannot be followed. */
  async statusOf(endpoint: SourceEndpoint): Promise<StatusResponse> {
    try {
      const status = await endpoint.call(maintenanceService.status, {}, REQUEST_TIMEOUT_MS);
      this.checkHeader(endpoint, status.header);
      this.#statuses.set(endpoint, status);
      this.#lastSeen.set(endpoint, status);
      if (isSupported(status.version)) {
        // A gRPC proxy relays the status, but gives itself away by its member list. A learner refuses that request.
        if (!status.isLearner) await this.#listAt(endpoint);
        return status;
      }
      throw new FollowError(
        'misconfigured',
        `${endpoint.url} runs etcd ${status.version}, but only 3.5.17 to 3.7 can be followed`,
        { hint: 'run a supported release of etcd on all members of the source' },
      );
    } catch (error) {
      if (kindOf(error) !== 'misconfigured') this.#statuses.delete(endpoint);
      throw error;
    }
  }

  /** Returns the endpoints that the member follows, or undefined if it is no follower. */
  async upstreamOf(endpoint: SourceEndpoint): Promise<readonly string[] | undefined> {
    return upstreamIn(await this.#followStatusOf(endpoint));
  }

  /** Returns the largest figures that the members have last reported. etcd 3.5 reports no quota. */
  sizes(): { readonly quotaBytes: number; readonly inUseBytes: number } {
    const all = [...this.#statuses.values()];
    return {
      quotaBytes: Math.max(0, ...all.map(({ dbSizeQuota }) => Number(dbSizeQuota))),
      inUseBytes: Math.max(0, ...all.map(({ dbSizeInUse }) => Number(dbSizeInUse))),
    };
  }

  async #followStatusOf(endpoint: SourceEndpoint): Promise<FollowStatusResponse | undefined> {
    try {
      return await endpoint.call(followService.status, {}, REQUEST_TIMEOUT_MS);
    } catch (error) {
      // An unknown method has this kind. Neither etcd nor an older release has this one.
      if (kindOf(error) === 'misconfigured') return undefined;
      throw error;
    }
  }

  /** Reads the source's revision linearizably. Afterwards that member has applied it. */
  async revisionAt(endpoint: SourceEndpoint): Promise<number> {
    const request = RangeRequest.create(PROBE);
    const { header } = await endpoint.call(kvService.range, request, REQUEST_TIMEOUT_MS);
    this.checkHeader(endpoint, header);
    return Number(header?.revision);
  }

  /**
   * Returns one endpoint for each voter that responds, with the leader and suspects last. It throws if there is none, and if any endpoint
   * belongs to another cluster.
   */
  async survey(): Promise<readonly [SourceEndpoint, ...SourceEndpoint[]]> {
    const { endpoints } = this.#source;
    const results = await Promise.allSettled(endpoints.map((each) => this.statusOf(each)));
    const errors = results.flatMap((each): unknown[] => ('reason' in each ? [each.reason] : []));
    const foreign = errors.find((error) => kindOf(error) === 'otherCluster');
    if (foreign instanceof Error) throw foreign;
    const voters = new Map<bigint | undefined, { endpoint: SourceEndpoint; rank: number }>();
    endpoints.forEach((endpoint, n) => {
      const result = results[n];
      if (result?.status !== 'fulfilled' || result.value.isLearner) return;
      const id = result.value.header?.memberId;
      const rank = Number(result.value.leader === id) + 2 * Number(this.#suspects.has(endpoint));
      if (!voters.has(id)) voters.set(id, { endpoint, rank });
    });
    const [first, ...others] = [...voters.values()]
      .sort((a, b) => a.rank - b.rank)
      .map(({ endpoint }) => endpoint);
    if (first !== undefined) return [first, ...others];
    const telling = errors.find((error) => kindOf(error) !== 'unavailable') ?? errors[0];
    if (telling instanceof Error) throw telling;
    throw new FollowError('unavailable', 'only learners of the source respond');
  }

  async refreshList(endpoint: SourceEndpoint): Promise<void> {
    const [listed, status] = await Promise.all([
      this.#listAt(endpoint),
      this.#followStatusOf(endpoint),
    ]);
    this.#listed = listed;
    this.upstream = upstreamIn(status);
    try {
      // A source of ours that lacks the Follow service still knows this method.
      if (status === undefined) await endpoint.call(featuresService.list, {}, REQUEST_TIMEOUT_MS);
      this.isEtcd = false;
    } catch (error) {
      if (kindOf(error) !== 'misconfigured') throw error;
      this.isEtcd = true;
    }
  }

  async #listAt(endpoint: SourceEndpoint): Promise<readonly WireMember[]> {
    const request = { linearizable: false };
    const list = await endpoint.call(clusterService.memberList, request, REQUEST_TIMEOUT_MS);
    this.checkHeader(endpoint, list.header);
    return list.members;
  }

  describe(): FollowSourceMember[] {
    return this.#describe(this.#statuses);
  }

  describeLastSeen(): FollowSourceMember[] {
    return this.#describe(this.#lastSeen);
  }

  #describe(statuses: ReadonlyMap<SourceEndpoint, StatusResponse>): FollowSourceMember[] {
    return this.#listed.map(({ ID: id, name, peerURLs, clientURLs, isLearner }) => {
      const [endpoint, status] =
        [...statuses].find(([, { header }]) => header?.memberId === id) ?? [];
      return FollowSourceMember.create({
        id,
        name,
        peerUrls: peerURLs,
        clientUrls: clientURLs,
        isLearner,
        endpoint: endpoint?.url ?? '',
        version: status?.version ?? '',
        isLeader: status?.leader === id,
        dbSize: status?.dbSize ?? 0n,
        dbSizeInUse: status?.dbSizeInUse ?? 0n,
      });
    });
  }
}
