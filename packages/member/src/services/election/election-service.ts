/**
 * The `v3electionpb.Election` service. Each candidate has a key in a wait queue, which holds the value that it wants to
 * proclaim. The candidate at the head of the queue is the election's leader (etcd v3.7.1 api/v3election/election.go,
 * client/v3/concurrency/election.go).
 */
import type { MemoryBudget } from '@kv/load';
import {
  CampaignRequest,
  CampaignResponse,
  kvService,
  LeaderRequest,
  LeaderResponse,
  ProclaimRequest,
  ProclaimResponse,
  PutRequest,
  RequestOp,
  ResignRequest,
  ResignResponse,
  type LeaderKey,
  type ResponseHeader,
} from '@kv/proto';
import {
  RpcCode,
  RpcError,
  type InProcessCalls,
  type StreamHandler,
  type UnaryHandler,
} from '@kv/rpc';
import type { AbandonedPositions } from '../lock/abandoned-positions.js';
import { respondWith, CallerClient } from '../lock/caller-client.js';
import {
  firstOf,
  ifStillQueued,
  leaveRequest,
  waitQueueOf,
  type Position,
} from '../lock/wait-queue.js';
import { leaseOf, reachHead } from '../lock/queueing.js';
import { readRequest } from '../../pipeline/request-bytes.js';
import { observe } from './observe.js';

export interface ElectionServiceParts {
  /**
   * In-process access to the KV, Lease and Watch services, on which elections are built. Each request passes the
   * caller's permission checks.
   */
  readonly calls: InProcessCalls;
  readonly abandoned: AbandonedPositions;
  readonly budget: MemoryBudget;
}

export interface ElectionHandlers {
  readonly campaign: UnaryHandler;
  readonly proclaim: UnaryHandler;
  readonly leader: UnaryHandler;
  readonly observe: StreamHandler;
  readonly resign: UnaryHandler;
}

export function electionHandlers({
  calls,
  abandoned,
  budget,
}: ElectionServiceParts): ElectionHandlers {
  /**
   * Builds a unary method. The request's bytes are borrowed, so `respond` must copy what it needs before its first
   * `await`.
   */
  const unary =
    <Request>(
      codec: { decode(bytes: Uint8Array): Request },
      respond: (client: CallerClient, request: Request) => Promise<Uint8Array>,
    ): UnaryHandler =>
    (call) => {
      const request = readRequest(call, () => codec.decode(call.request));
      if (request !== undefined) respondWith(call, respond(new CallerClient(calls, call), request));
    };

  return {
    campaign: unary(CampaignRequest, (client, request) =>
      client.counted(budget, request.name.length + request.value.length, () =>
        campaign(client, request, abandoned),
      ),
    ),
    proclaim: unary(ProclaimRequest, proclaim),
    leader: unary(LeaderRequest, leader),
    observe: (call) => {
      call.onMessage((message) => {
        const request = readRequest(call, () => LeaderRequest.decode(message));
        if (request !== undefined) observe(call, calls, budget, waitQueueOf(request.name));
      });
    },
    resign: unary(ResignRequest, resign),
  };
}

/**
 * Resolves when the candidate is elected. If the lease already has a key in the queue, the new value is written to that
 * key at once.
 */
async function campaign(
  client: CallerClient,
  request: CampaignRequest,
  abandoned: AbandonedPositions,
): Promise<Uint8Array> {
  const queue = waitQueueOf(request.name);
  const name = Uint8Array.from(request.name);
  const value = Uint8Array.from(request.value);
  const lease = await leaseOf(client, request.lease);
  const head = await reachHead(client, { queue, lease, value }, abandoned, notLeader);
  const key = { name, key: head.key, rev: head.createRevision, lease };
  return CampaignResponse.encode({ header: head.joined, leader: key }).finish();
}

async function proclaim(client: CallerClient, request: ProclaimRequest): Promise<Uint8Array> {
  const position = positionOf(request.leader);
  const value = Uint8Array.from(request.value);
  const lease = await leaseOf(client, request.leader?.lease ?? 0n);
  const header = await change(client, position, lease, value);
  return ProclaimResponse.encode({ header }).finish();
}

async function leader(client: CallerClient, { name }: LeaderRequest): Promise<Uint8Array> {
  const { header, kvs } = await client.range(firstOf(waitQueueOf(name)));
  const kv = kvs[0];
  if (kv === undefined) throw new RpcError(RpcCode.unknown, 'election: no leader');
  return LeaderResponse.encode({ header, kv }).finish();
}

/** Deletes the candidate's key. If the key no longer exists, nothing changes, and that is not an error. */
async function resign(client: CallerClient, request: ResignRequest): Promise<Uint8Array> {
  const { header } = await client.call(kvService.txn, leaveRequest(positionOf(request.leader)));
  return ResignResponse.encode({ header }).finish();
}

/**
 * Writes a new value to a candidate's key. Throws "not leader" if the key has been deleted or recreated since the
 * campaign.
 */
async function change(
  client: CallerClient,
  position: Position,
  lease: bigint,
  value: Uint8Array,
): Promise<ResponseHeader | undefined> {
  const put = PutRequest.create({ key: position.key, value, lease });
  const op = RequestOp.create({ request: { $case: 'requestPut', value: put } });
  const { header, succeeded } = await client.call(kvService.txn, ifStillQueued(position, op));
  if (!succeeded) throw notLeader();
  return header;
}

function notLeader(): RpcError {
  return new RpcError(RpcCode.unknown, 'election: not leader');
}

/**
 * Returns the position in the wait queue that a `LeaderKey` names. It copies the key, because the request's bytes are
 * borrowed.
 */
function positionOf(key: LeaderKey | undefined): Position {
  if (key === undefined) throw new RpcError(RpcCode.unknown, '"leader" field must be provided');
  return { key: Uint8Array.from(key.key), createRevision: key.rev };
}
