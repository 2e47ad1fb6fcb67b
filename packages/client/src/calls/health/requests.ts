/** The checks and probes of `judge.ts` as requests. Neither function rejects. */
import { findWireErrorKey } from '@kv/proto/errors';
import { PROBE_REQUEST } from '@kv/proto/probe';
import type { Channel } from '@kv/rpc/client';
import { RpcCode, StatusError } from '@kv/rpc/port';
import { HEALTH_CHECK } from '../retry.js';

/** An endpoint that refuses the check, as a learner does, is alive, but no better place for a call. */
export async function sendCheck(
  channel: Channel,
  signal: AbortSignal,
): Promise<'served' | 'refused' | 'failed'> {
  try {
    await channel.unary(HEALTH_CHECK, new Uint8Array(0), { metadata: [], signal });
    return 'served';
  } catch (error) {
    if (!(error instanceof StatusError) || !channel.isReady) return 'failed';
    return error.grpcCode === RpcCode.unimplemented ? 'served' : 'refused';
  }
}

const FAILURES: ReadonlySet<number> = new Set([
  RpcCode.unavailable,
  RpcCode.cancelled,
  RpcCode.deadlineExceeded,
  RpcCode.unknown,
  RpcCode.internal,
]);

/**
 * - `served`: the member has caught up with a leader that has a majority.
 * - `refused`: the endpoint serves no probes, like a proxy that sheds load. That says nothing about its streams.
 * - `leaderless`: the member has no leader. Only a probe that requires one gets this result.
 */
export async function sendProbe(
  channel: Channel,
  signal: AbortSignal,
  requireLeader = false,
): Promise<'served' | 'refused' | 'leaderless' | 'failed'> {
  if (!channel.isReady) return 'failed';
  try {
    const metadata = requireLeader ? ([['hasleader', 'true']] as const) : [];
    await channel.unary('/etcdserverpb.KV/Range', PROBE_REQUEST, { metadata, signal });
    return 'served';
  } catch (error) {
    if (!(error instanceof StatusError)) return 'failed';
    const key = findWireErrorKey(error.message);
    if (key === 'userEmpty' || key === 'permissionDenied') return 'served';
    if (key === 'noLeader') return 'leaderless';
    return key === 'notSupportedForLearner' || FAILURES.has(error.grpcCode) ? 'failed' : 'refused';
  }
}
