/** Builds the tasks that decide when to compact the store's history, that remove what a compaction has made obsolete, and that return its space. */
import { TaskDeadline } from '@kv/base';
import type { MemberContext } from '../../context/context.js';
import { compactionPace } from '../../startup/compaction-pace.js';
import { autoCompactor } from './auto-compactor.js';
import type { AutoCompactor } from './compactor.js';
import { CompactionDriver } from './driver.js';
import { Reclaimer } from './reclaimer.js';

export interface CompactionTasks {
  readonly driver: CompactionDriver;
  readonly autoCompactor: AutoCompactor;
  readonly reclaimer: Reclaimer;
}

export function assembleCompaction(context: MemberContext): CompactionTasks {
  const { config, ports, replica } = context;
  const { clock, logger } = ports;
  const { store } = context.storage;
  return {
    driver: new CompactionDriver(store, clock, {
      pauseMs: compactionPace(config).pauseMs,
      metrics: ports.metrics,
      logger,
      onSlice: () => {
        replica.busyWindow.countStep();
      },
      onError: context.fail,
    }),
    reclaimer: new Reclaimer({
      store,
      clock,
      logger,
      metrics: ports.metrics,
      signal: context.signal,
      isCorrupt: () => context.state.alarms.inForce('corrupt'),
      collectGarbage: ports.collectGarbage,
      fail: context.fail,
    }),
    autoCompactor: autoCompactor(config.autoCompaction, {
      clock,
      logger,
      deadline: new TaskDeadline('auto-compaction', ports, () => replica.leaderTerm),
      proposer: replica.proposer,
      currentRevision: () => store.revision,
      compactRevision: () => store.compactRevision,
      // A member that follows another cluster has its own rules for its history.
      isLeader: () => replica.leadership.isLeader && !context.state.following.isOn,
    }),
  };
}
