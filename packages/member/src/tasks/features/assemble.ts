/** Builds the background tasks that turn features on, purge a disabled feature's log entries, and record the times of revisions. */
import type { Term } from '@kv/raft';
import {
  featuresUsedIn,
  isReadyFor,
  revisionTimes,
  switchableFeatures,
} from '../../requests/features.js';
import { EXTENSIONS } from '../../requests/features/lookup.js';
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
  const used = featuresUsedIn(store);
  const needed = [
    ...switchableFeatures.filter((each) => each.isWanted(config) || isReadyFor(store, each)),
    ...EXTENSIONS.filter(({ name }) => used.includes(name)),
  ];
  for (const { name, needs } of needed) {
    if (needs?.isPresent !== false) continue;
    logger.log('warn', 'this member cannot use a feature', {
      feature: name,
      hint: `start it on ${needs.what}`,
    });
  }
  const monitor = new FeatureMonitor({
    store,
    proposer,
    clock,
    logger,
    leaderTerm,
    wanted: switchableFeatures.filter(
      ({ isWanted, needs }) => isWanted(config) && needs?.isPresent !== false,
    ),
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
