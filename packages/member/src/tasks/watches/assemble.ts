/** Builds the watch engine, which delivers applied changes to watchers. */
import { MESSAGE_BYTES_MAX } from '../../ports/request-limits.js';
import type { MemberContext } from '../../context/context.js';
import { WatchEngine } from './watch-engine.js';

/** How much larger a gRPC message may be than the request size limit (etcd's `grpcOverheadBytes`). */
const GRPC_OVERHEAD_BYTES: number = 512 * 1024;

export function assembleWatch(context: MemberContext): WatchEngine {
  const { config, ports, storage, headers } = context;
  return new WatchEngine(storage.store, headers, ports.clock, {
    fragmentBytesMax: config.maxRequestBytes + GRPC_OVERHEAD_BYTES,
    revisionBytesMax: Math.min(MESSAGE_BYTES_MAX - 1024, 0.75 * ports.budget.limitBytes),
    throttleMsMax: config.watchRestMsMax,
    onError: context.fail,
  });
}
