/** The routes and messages of the services that only `@kv/client/browser-admin` brings into a bundle. */
import { adminSchema } from '@kv/proto/json-schema';
import { ROUTES, routesOf } from './routes.js';
import { addSchema } from './schema.js';

export function addAdminRoutes(): void {
  addSchema(adminSchema);
  const routes = [
    ...routesOf('etcdserverpb.Cluster', 'cluster/member/', {
      MemberAdd: 'add',
      MemberRemove: 'remove',
      MemberUpdate: 'update',
      MemberList: 'list',
      MemberPromote: 'promote',
    }),
    ...routesOf('etcdserverpb.Maintenance', 'maintenance/', {
      Alarm: 'alarm',
      Status: 'status',
      Defragment: 'defragment',
      Hash: 'hash',
      HashKV: 'hashkv',
      Snapshot: 'snapshot',
      MoveLeader: 'transfer-leadership',
      Downgrade: 'downgrade',
    }),
    ...routesOf('etcdserverpb.Auth', 'auth/', {
      AuthEnable: 'enable',
      AuthDisable: 'disable',
      AuthStatus: 'status',
      UserAdd: 'user/add',
      UserGet: 'user/get',
      UserList: 'user/list',
      UserDelete: 'user/delete',
      UserChangePassword: 'user/changepw',
      UserGrantRole: 'user/grant',
      UserRevokeRole: 'user/revoke',
      RoleAdd: 'role/add',
      RoleGet: 'role/get',
      RoleList: 'role/list',
      RoleDelete: 'role/delete',
      RoleGrantPermission: 'role/grant',
      RoleRevokePermission: 'role/revoke',
    }),
    ...routesOf(
      'kv.admin.v1.Follow',
      '_kv/follow/',
      { Status: 'status', Compare: 'compare' },
      'Follow',
    ),
    ...routesOf('kv.admin.v1.History', '_kv/history/', {
      Changes: 'changes',
      RevisionAt: 'revision',
    }),
    ...routesOf('kv.admin.v1.Members', '_kv/members/', { MembersStatus: 'status' }),
    ...routesOf(
      'kv.admin.v1.Quotas',
      '_kv/quota/',
      { Set: 'set', Delete: 'delete', List: 'list' },
      'Quota',
    ),
    ...routesOf('kv.admin.v1.Top', '_kv/top/', { Traffic: 'traffic', Space: 'space' }),
    ...routesOf('v3lockpb.Lock', 'lock/', { Lock: 'lock', Unlock: 'unlock' }),
    ...routesOf('v3electionpb.Election', 'election/', {
      Campaign: 'campaign',
      Proclaim: 'proclaim',
      Leader: 'leader',
      Observe: 'observe',
      Resign: 'resign',
    }),
  ];
  for (const [method, route] of routes) ROUTES.set(method, route);
}
