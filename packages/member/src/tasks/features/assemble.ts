/** Builds the background tasks that turn features on, purge a disabled feature's log entries, and record the times of revisions. */
import type { Term } from '@kv/raft';
import { revisionTimes, switchableFeatures } from '../../requests/features.js';
import { FeatureMonitor } from './feature-monitor.js';
import type { MemberContext } from '../../context/context.js';
import { RevisionMarks } from './revision-marks.js';
import { LogPurge } from './log-purge.js';

export interface FeatureParts {
  readonly monitor: FeatureMonitor;
  readonly logPurge: LogPurge;
  readonly revisionMarks: RevisionMarks;
}

export function assembleFeatures(context: MemberContext): FeatureParts {
  const { config, ports, storage, replica, state } = context;
  const { clock, logger, peers } = ports;
  const { store, identity } = storage;
  const { proposer } = replica;
  const intervalMs = config.revisionTimesIntervalMs ?? 0;
  const leaderTerm = (): Term | undefined => replica.leaderTerm;
  const monitor = new FeatureMonitor({
    store,
    proposer,
    clock,
    logger,
    leaderTerm,
    wanted: switchableFeatures.filter(({ isWanted }) => isWanted(config)),
    others: () => state.membership.others(identity.memberId),
    featuresOf: (id) => peers.featuresOf(id),
  });
  const logPurge = new LogPurge({
    self: identity.memberId,
    members: () => state.membership.members(),
    store,
    log: storage.log,
    outline: storage.recovered.outline,
    replica,
    snapshotter: context.snapshotter,
    peers,
    clock,
    onError: context.fail,
  });
  const revisionMarks = new RevisionMarks({
    store,
    proposer,
    clock,
    logger,
    leaderTerm,
    areKnown: () => monitor.lacking(revisionTimes).length === 0,
    intervalMs,
  });
  return { monitor, logPurge, revisionMarks };
}
