/**
 * The `v3lockpb.Lock` service. A lock is a wait queue of ordinary keys, so any client of the store can inspect it or
 * compete for it (etcd v3.7.1 api/v3lock/lock.go).
 */
import type { MemoryBudget } from '@kv/load';
import {
  DeleteRangeRequest,
  kvService,
  LockRequest,
  LockResponse,
  UnlockRequest,
  UnlockResponse,
} from '@kv/proto';
import { RpcCode, RpcError, type InProcessCalls, type UnaryHandler } from '@kv/rpc';
import { decoding } from '../../pipeline/request-bytes.js';
import type { AbandonedPositions } from './abandoned-positions.js';
import { respondWith, CallerClient } from './caller-client.js';
import { waitQueueOf } from './wait-queue.js';
import { leaseOf, reachHead } from './queueing.js';

export interface LockServiceParts {
  /**
   * In-process access to the KV, Lease and Watch services, on which locks are built. Each request passes the caller's
   * permission checks.
   */
  readonly calls: InProcessCalls;
  readonly abandoned: AbandonedPositions;
  readonly budget: MemoryBudget;
}

export function lockHandlers({
  calls,
  abandoned,
  budget,
}: LockServiceParts): Record<'lock' | 'unlock', UnaryHandler> {
  /** Joins the lock's wait queue, and resolves to the encoded response once the caller holds the lock. */
  async function lock(client: CallerClient, request: LockRequest): Promise<Uint8Array> {
    const queue = waitQueueOf(request.name);
    const lease = await leaseOf(client, request.lease);
    const candidate = { queue, lease, value: undefined };
    const { key, header } = await reachHead(client, candidate, abandoned, sessionExpired);
    return LockResponse.encode({ header, key }).finish();
  }

  return {
    lock: decoding(LockRequest, (call, request) => {
      const client = new CallerClient(calls, call);
      respondWith(
        call,
        client.counted(budget, call.request.length, () => lock(client, request)),
      );
    }),
    unlock: decoding(UnlockRequest, (call, request) => {
      respondWith(call, unlock(new CallerClient(calls, call), request));
    }),
  };
}

async function unlock(client: CallerClient, { key }: UnlockRequest): Promise<Uint8Array> {
  const { header } = await client.call(kvService.deleteRange, DeleteRangeRequest.create({ key }));
  return UnlockResponse.encode({ header }).finish();
}

function sessionExpired(): RpcError {
  return new RpcError(RpcCode.unknown, 'mutex: session is expired');
}
