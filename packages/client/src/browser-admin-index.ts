/**
 * Users, members, maintenance, the inspection of locks and work queues, and raw requests for the browser client. They are separate from `@kv/client/browser`
 * because most pages do not need them.
 */
export { adminOf, services } from './browser-admin.js';
export { inspectLock, lockNameOf } from './recipes/lock-inspector.js';
export { QueueInspector } from './recipes/queue/inspector.js';
export { queueNameOf, QueueSurvey } from './recipes/queue/survey.js';

export type { Admin } from './browser-admin.js';
export type {
  Access,
  AuthClient,
  AuthState,
  Permission,
  RoleClient,
  UserClient,
} from './cluster/auth.js';
export type { ClusterClient, Member } from './cluster/cluster.js';
export type { Alarm, KeysHash, MaintenanceClient, MemberStatus } from './cluster/maintenance.js';
export type { InspectedLock, LockCaller } from './recipes/lock-inspector.js';
export type { JobPage, SurveyedJob } from './recipes/queue/survey.js';
