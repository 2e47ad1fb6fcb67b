/** Builds etcd's corruption checks, which compare hashes of the members' whole stores. */
import type { MemberContext } from '../../../context/context.js';
import { linearizableRead } from '../../../pipeline/linearizable-read.js';
import { CorruptionChecker } from './corruption-checker.js';
import { askHash } from './peer-hash.js';
import { storeHasher, type StoreHasher } from './store-hash.js';

export interface HashChecks {
  readonly hasher: StoreHasher;
  readonly checker: CorruptionChecker;
}

export function assembleHashChecks(context: MemberContext): HashChecks {
  const { config, ports, storage, signal, replica, state } = context;
  const { clock, logger, peers } = ports;
  const { store, identity } = storage;
  const hasher = storeHasher(store, clock, signal);
  const checker = new CorruptionChecker({
    self: identity.memberId,
    clock,
    logger,
    metrics: ports.metrics,
    hasher,
    proposer: replica.proposer,
    compactionHashes: () => store.compactionHashes,
    askOthers: (revision) => {
      const others = state.membership.others(identity.memberId);
      return Promise.all(
        others.map(({ id }) => askHash(peers, id, revision, config.requestTimeoutMs)),
      );
    },
    linearizableRead: () => linearizableRead(replica.readIndex, signal),
    leaderTerm: () => replica.leaderTerm,
    periodMs: config.corruptCheckIntervalMs,
    compactionPeriodMs: config.compactHashCheckIntervalMs,
  });
  return { hasher, checker };
}
