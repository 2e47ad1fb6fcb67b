/**
 * Users, members, maintenance, the inspection of work queues, and raw requests for the browser client. They are separate from `@kv/client/browser`
 * because most pages do not need them.
 */
export { adminOf, services } from './browser-admin.js';
export { QueueInspector } from './recipes/queue/inspector.js';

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
