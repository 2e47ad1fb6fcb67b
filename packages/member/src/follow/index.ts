/** `@kv/member/follow`: makes a member follow another cluster. It is for the daemon and the simulator, and may change in any release. */
export { FollowerDirectory } from './data-directory.js';
export type { Feed } from './feed.js';
export { Follower } from './follower.js';
export { snapshotBackoffMs, stageNewStore } from './new-store.js';
export { FollowError, kindOf } from './ports.js';
export type { FollowSettings, Source, SourceEndpoint } from './ports.js';
export { SourceMembers } from './source-members.js';
