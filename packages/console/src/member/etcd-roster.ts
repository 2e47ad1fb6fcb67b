/** Builds the table of members for etcd, whose members do not ask each other. kvctl asks each of its endpoints for the status instead. */
import type { MemberListResponse } from '@kv/proto';
import { clusterService } from '@kv/proto/cluster';
import { maintenanceService, type StatusResponse } from '@kv/proto/maintenance';
import {
  type MemberStatus,
  MemberStatus_Kind,
  type MembersStatusResponse,
} from '@kv/proto/members';
import { addressedTo, urlOf, type Kvctl } from './kvctl.js';
import type { Session } from './session.js';

const TIMEOUT_MS = 3000;

/** The response of one of kvctl's endpoints. */
export interface Asked {
  readonly url: string;
  readonly status: StatusResponse | undefined;
}

export interface Survey {
  readonly response: MembersStatusResponse;
  /** The members, in hexadecimal, that none of kvctl's endpoints is known to lead to. Their silence means nothing. */
  readonly unasked: ReadonlySet<string>;
}

/** The member that last responded at each URL. Through a tunnel, that URL is not the one that the member advertises. */
const lastSeenAt = new Map<string, bigint | undefined>();

export async function surveyOf(
  session: Session,
  kvctl: Kvctl,
  signal: AbortSignal,
): Promise<Survey> {
  const { raw } = session.client;
  const ask = async (endpoint: string): Promise<Asked> => {
    const status = await raw
      .call(
        maintenanceService.status,
        {},
        { signal, timeoutMs: TIMEOUT_MS, ...addressedTo(endpoint) },
      )
      .catch(() => undefined);
    return { url: urlOf(endpoint, kvctl), status };
  };
  const [list, asked] = await Promise.all([
    raw.call(clusterService.memberList, { linearizable: false }, { signal }),
    Promise.all(kvctl.endpoints.map(ask)),
  ]);
  return combined(list, asked);
}

export function combined({ header, members }: MemberListResponse, asked: readonly Asked[]): Survey {
  const statuses = new Map<bigint | undefined, StatusResponse>();
  for (const { url, status } of asked) {
    if (status === undefined || status.header?.clusterId !== header?.clusterId) continue;
    statuses.set(status.header?.memberId, status);
    lastSeenAt.set(url, status.header?.memberId);
  }
  const committed = [...statuses.values()].reduce(
    (max, { raftIndex }) => (raftIndex > max ? raftIndex : max),
    0n,
  );
  const unasked = members.filter(
    ({ ID, name, clientURLs }) =>
      name !== '' &&
      !statuses.has(ID) &&
      !asked.some(({ url }) => lastSeenAt.get(url) === ID || clientURLs.includes(url)),
  );
  const rows = members.map(({ ID, name, clientURLs, isLearner }): MemberStatus => {
    const status = statuses.get(ID);
    return {
      id: ID,
      name,
      clientUrls: clientURLs,
      isLearner,
      connected: status !== undefined && status.leader !== 0n,
      kind: status === undefined ? MemberStatus_Kind.UNKNOWN : MemberStatus_Kind.OTHER,
      version: status?.version ?? '',
      lag: status === undefined || committed === 0n ? -1n : committed - status.raftAppliedIndex,
    };
  });
  const leader = members.find(({ ID }) => ID === statuses.get(header?.memberId)?.leader)?.ID ?? 0n;
  return {
    response: { header, leader, members: rows },
    unasked: new Set(unasked.map(({ ID }) => ID.toString(16))),
  };
}
