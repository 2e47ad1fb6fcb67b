/**
 * Internal entry point. `@kv/member/offline` has what restores and replays a member's data without running a member. The main entry point
 * would load 400 more modules, which take longer than the restore of a small snapshot.
 */
export { defaultMemberConfig } from './ports/member-config.js';
export { FEATURE_VERSION } from './ports/version.js';
export { foundingClusterId } from './startup/founding.js';
export { bootstrapProblem, parseInitialCluster } from './startup/initial-cluster.js';
export { initialStateFolder, writeInitialState } from './startup/initial-state.js';
export { describeUserChange, Replay } from './startup/replay.js';
export { restoreMember } from './startup/restore.js';
export { findDifference } from './startup/same-urls.js';
export { storedAlarmOf } from './state/alarms.js';
