/**
 * The methods that the JSON gateway serves, with their paths and message types. The table does not use the service descriptors, which would bring the
 * code of every message into the bundle. `routes.test.ts` compares it with the member's.
 */
import type { MethodKind } from '@kv/proto';

export interface Route {
  /** Such as `/v3/kv/put`. */
  readonly path: string;
  readonly kind: MethodKind;
  /** The names of the message types, without their package. */
  readonly request: string;
  readonly response: string;
}

const STREAMS: Readonly<Record<string, MethodKind>> = {
  Watch: 'bidi',
  LeaseKeepAlive: 'bidi',
  Snapshot: 'serverStream',
  Observe: 'serverStream',
};

/** The messages of a method are named after it, as in `PutRequest`, except for these and for those of users and roles. */
const MESSAGE_NAMES: Readonly<Record<string, string>> = {
  Changes: 'KeyChanges',
  Compact: 'Compaction',
  Get: 'IdentityGet',
  Observe: 'Leader',
  Since: 'IdempotencySince',
};

export function routesOf(
  service: string,
  prefix: string,
  paths: Record<string, string>,
  messagePrefix = '',
): [string, Route][] {
  return Object.entries(paths).map(([name, path]) => {
    const message = MESSAGE_NAMES[name] ?? messagePrefix + name.replace(/^(User|Role)/, 'Auth$1');
    const route: Route = {
      path: `/v3/${prefix}${path}`,
      kind: STREAMS[name] ?? 'unary',
      request: `${message}Request`,
      response: `${message}Response`,
    };
    return [`/${service}/${name}`, route];
  });
}

/** The routes by gRPC path, such as `/etcdserverpb.KV/Put`. `admin-routes.ts` adds the other services. */
export const ROUTES: Map<string, Route> = new Map([
  ...routesOf('etcdserverpb.KV', 'kv/', {
    Range: 'range',
    Put: 'put',
    DeleteRange: 'deleterange',
    Txn: 'txn',
    Compact: 'compaction',
  }),
  ...routesOf('etcdserverpb.Watch', '', { Watch: 'watch' }),
  ...routesOf('etcdserverpb.Lease', 'lease/', {
    LeaseGrant: 'grant',
    LeaseRevoke: 'revoke',
    LeaseKeepAlive: 'keepalive',
    LeaseTimeToLive: 'timetolive',
    LeaseLeases: 'leases',
  }),
  ...routesOf('etcdserverpb.Auth', 'auth/', { Authenticate: 'authenticate' }),
  ...routesOf('kv.admin.v1.Idempotency', '_kv/idempotency/', { Since: 'since' }),
  ...routesOf('kv.admin.v1.Identity', '_kv/identity/', { Get: 'get' }),
]);
