/**
 * The corruption check at start-up. It compares the store's hash with those of the other members before Raft starts, so
 * that a member with a diverged store never votes or serves clients (etcd v3.7.1 etcdserver/corrupt.go `InitialCheck`).
 */
import { hexOf, type Logger } from '@kv/base';
import type { BootstrapNetwork } from '../../../ports/bootstrap-network.js';
import type { MemberRecord } from '../../../ports/member-record.js';
import { MemberError } from '../../../ports/errors.js';
import type { ClusterId, MemberId } from '../../../ports/ids.js';
import { HASH_REFUSALS, lookUpHash, type PeerHashResult } from './peer-hash.js';
import { describeHash, type StoreHash, type StoreHasher } from './store-hash.js';
import { initialSuspects } from './suspects.js';

export interface InitialCheckParts {
  readonly self: MemberId;
  readonly clusterId: ClusterId;
  readonly clusterIdentity?: string | undefined;
  /** The other members, according to the membership in this member's store. */
  readonly others: readonly MemberRecord[];
  readonly hasher: StoreHasher;
  readonly network: Pick<BootstrapNetwork, 'get'>;
  readonly logger: Logger;
  /** The timeout of the request to one peer URL of a member. */
  readonly timeoutMs: number;
}

/**
 * Rejects with the MemberError `damaged_data` if another member has a different hash at this member's revision and the
 * same compact revision. A member that cannot be reached or compared is logged, and does not prevent the start.
 */
export async function initialCheck(parts: InitialCheckParts): Promise<void> {
  const { self, clusterId, clusterIdentity, others, hasher, network, logger, timeoutMs } = parts;
  const fields = { 'local-member-id': self };
  logger.log('info', 'starting initial corruption check', {
    ...fields,
    timeout: `${timeoutMs / 1000}s`,
  });
  const own = await hasher.hashAt(0);
  if (typeof own === 'string') throw failed(`${hexOf(self)} failed to fetch hash (${own})`);
  const lookup = { network, clusterId, clusterIdentity, revision: own.hashRevision, timeoutMs };
  const results = await Promise.all(others.map((member) => lookUpHash(member, lookup)));
  for (const result of results) logPeerResult(parts, own, result);
  if (initialSuspects(own, results).length > 0) {
    const error = failed(`${hexOf(self)} found data inconsistency with peers`);
    logger.log('error', 'checkInitialHashKV failed', { ...fields, error });
    throw error;
  }
  logger.log('info', 'initial corruption checking passed; no corruption', {
    ...fields,
    'number-of-peers-checked': results.filter(({ type }) => type === 'hash').length,
    'number-of-peers': others.length,
  });
}

function logPeerResult(
  { self, logger }: InitialCheckParts,
  own: StoreHash,
  result: PeerHashResult,
): void {
  const fields = {
    'local-member-id': self,
    ...describeHash(own),
    'remote-peer-id': result.id,
  };
  if (result.type === 'none') {
    const { reason } = result;
    logger.log('warn', REFUSAL_MESSAGES[reason] ?? 'failed hash kv request', {
      ...fields,
      error: reason,
    });
  } else if (result.hash !== own.hash) {
    const isComparable = result.compactRevision === own.compactRevision;
    const what = isComparable ? 'hash values' : 'compact revision values';
    logger.log('warn', `found different ${what} from remote peer`, {
      ...fields,
      'remote-peer-revision': result.revision,
      'remote-peer-compact-revision': result.compactRevision,
      'remote-peer-hash': result.hash,
    });
  }
}

/** etcd's log messages for the errors that another member may return instead of a hash. */
const REFUSAL_MESSAGES: Readonly<Record<string, string>> = {
  [HASH_REFUSALS.future]: 'cannot fetch hash from slow remote peer',
  [HASH_REFUSALS.compacted]: 'cannot fetch hash from remote peer; local member is behind',
  'cluster ID mismatch': 'cluster ID mismatch',
};

function failed(message: string): MemberError {
  return new MemberError('damaged_data', message);
}
