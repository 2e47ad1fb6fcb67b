/** The flags of etcd 3.5 and 3.6 that 3.7 has renamed, turned into feature gates, or removed. The help does not list them. */
import { invariant } from '@kv/wire';
import type { FlagSpec, FlagType } from './flag-spec.js';
import { FLAG_BY_NAME } from './table.js';

/** The replacement of a former flag in etcd 3.7: another flag, a feature gate, or nothing. */
export type Successor =
  | { readonly type: 'flag'; readonly flag: FlagSpec }
  | { readonly type: 'gate'; readonly gate: string }
  | { readonly type: 'none'; readonly reason: string };

export interface FormerFlag extends FlagSpec {
  readonly file: string;
  readonly successor: Successor;
}

function former(name: string, type: FlagType, successor: Successor, file = name): FormerFlag {
  return { name, type, default: '', file, text: '', successor };
}

/**
 * Declares the former `experimental-` name of a flag. Pass `file` if the former key in the configuration file differed
 * from that name.
 */
function renamed(name: string, file?: string): FormerFlag {
  const flag = FLAG_BY_NAME.get(name);
  invariant(flag !== undefined, 'a former flag leads to a flag that exists', { name });
  return former(`experimental-${name}`, flag.type, { type: 'flag', flag }, file);
}

function gated(name: string, gate: string): FormerFlag {
  return former(`experimental-${name}`, 'bool', { type: 'gate', gate });
}

function removed(name: string, type: FlagType, reason: string): FormerFlag {
  return former(name, type, { type: 'none', reason });
}

const NO_V2_API = 'the v2 API is not served';
const NO_V2_PROXY = 'there is no v2 proxy';
const NO_V2_DISCOVERY =
  'v2 discovery is not supported. A member that has data does not need it; a new member needs --initial-cluster or --discovery-endpoints';

export const FORMER_FLAGS: readonly FormerFlag[] = [
  renamed('bootstrap-defrag-threshold-megabytes'),
  renamed('compact-hash-check-time'),
  renamed('compaction-batch-limit'),
  renamed('compaction-sleep-interval'),
  renamed('corrupt-check-time'),
  renamed('distributed-tracing-address'),
  renamed('distributed-tracing-instance-id'),
  renamed('distributed-tracing-sampling-rate'),
  renamed('distributed-tracing-service-name'),
  renamed('downgrade-check-time'),
  renamed('enable-distributed-tracing'),
  renamed('memory-mlock'),
  renamed('peer-skip-client-san-verification'),
  renamed('snapshot-catchup-entries', 'experimental-snapshot-catch-up-entries'),
  renamed('warning-apply-duration'),
  renamed('warning-unary-request-duration'),
  renamed('watch-progress-notify-interval'),
  gated('compact-hash-check-enabled', 'CompactHashCheck'),
  gated('enable-lease-checkpoint', 'LeaseCheckpoint'),
  gated('enable-lease-checkpoint-persist', 'LeaseCheckpointPersist'),
  gated('initial-corrupt-check', 'InitialCorruptCheck'),
  gated('stop-grpc-service-on-defrag', 'StopGRPCServiceOnDefrag'),
  gated('txn-mode-write-with-shared-buffer', 'TxnModeWriteWithSharedBuffer'),
  removed('enable-v2', 'bool', NO_V2_API),
  removed('experimental-enable-v2v3', 'string', NO_V2_API),
  removed('proxy', 'string', NO_V2_PROXY),
  removed('proxy-dial-timeout', 'uint', NO_V2_PROXY),
  removed('proxy-failure-wait', 'uint', NO_V2_PROXY),
  removed('proxy-read-timeout', 'uint', NO_V2_PROXY),
  removed('proxy-refresh-interval', 'uint', NO_V2_PROXY),
  removed('proxy-write-timeout', 'uint', NO_V2_PROXY),
  removed('discovery', 'string', NO_V2_DISCOVERY),
  removed('discovery-proxy', 'string', NO_V2_DISCOVERY),
];

export const FORMER_BY_NAME: ReadonlyMap<string, FormerFlag> = new Map(
  FORMER_FLAGS.map((flag) => [flag.name, flag]),
);

/** The former flags, indexed by their keys in the configuration file. */
export const FORMER_BY_KEY: ReadonlyMap<string, FormerFlag> = new Map(
  FORMER_FLAGS.map((flag) => [flag.file, flag]),
);
