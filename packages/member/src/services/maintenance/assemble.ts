/** Builds the background tasks that maintain the store: compaction, auto-compaction and corruption checks. */
import { compactionPace } from '../../startup/compaction-pace.js';
import type { MemberContext } from '../context.js';
import { linearizableRead } from '../linearizable-read.js';
import { autoCompactor, type AutoCompactor } from './auto-compactor.js';
import { CorruptionChecker } from './corruption-checker.js';
import { CompactionDriver } from './driver.js';
import { IndexKeeper } from './index-keeper.js';
import { askHash } from './peer-hash.js';
import { storeHasher, type StoreHasher } from './store-hash.js';

export interface MaintenanceTasks {
  readonly compaction: CompactionDriver;
  readonly autoCompactor: AutoCompactor;
  readonly hasher: StoreHasher;
  readonly indexKeeper: IndexKeeper;
  readonly corruption: CorruptionChecker;
}

export function assembleMaintenance(context: MemberContext): MaintenanceTasks {
  const { config, ports, storage, signal, replica, state } = context;
  const { clock, logger, peers } = ports;
  const { store, identity } = storage;
  const { proposer, leadership } = replica;
  const isLeader = (): boolean => leadership.isLeader;
  const hasher = storeHasher(store, clock, signal);
  return {
    compaction: new CompactionDriver(store, clock, {
      pauseMs: compactionPace(config).pauseMs,
      metrics: ports.metrics,
      logger,
      onError: context.fail,
    }),
    autoCompactor: autoCompactor(config.autoCompaction, {
      clock,
      logger,
      proposer,
      currentRevision: () => store.revision,
      compactRevision: () => store.compactRevision,
      isLeader,
    }),
    hasher,
    indexKeeper: new IndexKeeper({ store, clock, logger }),
    corruption: new CorruptionChecker({
      self: identity.memberId,
      clock,
      logger,
      hasher,
      proposer,
      compactionHashes: () => store.compactionHashes,
      askOthers: (revision) => {
        const others = state.membership.others(identity.memberId);
        return Promise.all(
          others.map(({ id }) => askHash(peers, id, revision, config.requestTimeoutMs)),
        );
      },
      linearizableRead: () => linearizableRead(replica.readIndex, signal),
      isLeader,
      periodMs: config.corruptCheckIntervalMs,
      compactionPeriodMs: config.compactHashCheckIntervalMs,
    }),
  };
}
