/** Lists the gRPC services of a member. Each service declares its methods in its own folder; see `pipeline/declare-service.ts`. */
import type { MethodDescriptor, services as etcdServices } from '@kv/proto';
import type { adminServices } from '@kv/proto/admin';
import type { Service } from '@kv/rpc';
import type { MemberParts } from './assemble.js';
import { AUTH_SERVICE } from './services/auth/rpcs.js';
import { CLUSTER_SERVICE } from './services/cluster/rpcs.js';
import type { DeclaredRpc, DeclaredService } from './pipeline/declare-service.js';
import { ELECTION_SERVICE } from './services/election/rpcs.js';
import { FEATURES_SERVICE } from './services/features/rpcs.js';
import { FOLLOW_SERVICE } from './services/follow/rpcs.js';
import { HEALTH_SERVICE } from './services/health-service.js';
import { HISTORY_SERVICE } from './services/history/rpcs.js';
import { IDEMPOTENCY_SERVICE } from './services/idempotency/rpcs.js';
import { IDENTITY_SERVICE } from './services/identity/rpcs.js';
import { KV_SERVICE } from './services/kv/rpcs.js';
import { LEASE_SERVICE } from './services/lease/rpcs.js';
import { assembleLockParts } from './services/lock/assemble.js';
import type { LockServiceParts } from './services/lock/lock-service.js';
import { LOCK_SERVICE } from './services/lock/rpcs.js';
import { MAINTENANCE_SERVICE } from './services/maintenance/rpcs.js';
import { MEMBERS_SERVICE } from './services/cluster/members-rpcs.js';
import { PROMOTION_SERVICE } from './services/promotion/rpcs.js';
import { QUOTAS_SERVICE } from './services/quotas/rpcs.js';
import { TOP_SERVICE } from './services/top/rpcs.js';
import { WATCH_SERVICE } from './services/watch/rpcs.js';

/** The tables below are keyed by these names, so a service of `@kv/proto` that is missing from them is a compile error. */
type ServiceName = keyof typeof etcdServices | keyof typeof adminServices;
type ComposedName = 'lock' | 'election';

/** The services that work directly on the parts of the member. */
const BASE_SERVICES: Record<Exclude<ServiceName, ComposedName>, DeclaredService<MemberParts>> = {
  kv: KV_SERVICE,
  watch: WATCH_SERVICE,
  lease: LEASE_SERVICE,
  cluster: CLUSTER_SERVICE,
  maintenance: MAINTENANCE_SERVICE,
  auth: AUTH_SERVICE,
  features: FEATURES_SERVICE,
  follow: FOLLOW_SERVICE,
  history: HISTORY_SERVICE,
  idempotency: IDEMPOTENCY_SERVICE,
  identity: IDENTITY_SERVICE,
  members: MEMBERS_SERVICE,
  promotion: PROMOTION_SERVICE,
  quotas: QUOTAS_SERVICE,
  top: TOP_SERVICE,
  health: HEALTH_SERVICE,
};

/** The services that are implemented by calling the base services on the client's behalf. */
const COMPOSED_SERVICES: Record<ComposedName, DeclaredService<LockServiceParts>> = {
  lock: LOCK_SERVICE,
  election: ELECTION_SERVICE,
};

/** Every gRPC method that a member serves, with its rules for access, scheduling and auditing. */
export const DECLARED_RPCS: readonly DeclaredRpc[] = [
  ...Object.values(BASE_SERVICES),
  ...Object.values(COMPOSED_SERVICES),
].flatMap(({ rpcs }) => rpcs);

/** Maps each path of the JSON gateway, such as `/v3/kv/put`, to the method that it calls. */
export const GATEWAY_METHODS: ReadonlyMap<string, MethodDescriptor> = new Map(
  DECLARED_RPCS.flatMap(({ routes, descriptor }) => routes.map((path) => [path, descriptor])),
);

/** The gRPC paths of the methods whose calls can block until another call ends. Such calls must never keep others from starting. */
export const WAITING_METHODS: readonly string[] = DECLARED_RPCS.filter(
  ({ waitsForOtherCalls }) => waitsForOtherCalls,
).map(({ descriptor }) => descriptor.path);

/** Creates all services of one member, with each handler wrapped in the checks that its declaration asks for. */
export function memberServices(parts: MemberParts): readonly Service[] {
  const { admission } = parts;
  const base = Object.values(BASE_SERVICES).map(({ bind }) => bind(parts));
  const internal = base.map((service) => admission.guard(service, 'member'));
  const lockParts = assembleLockParts(parts, internal);
  const composed = Object.values(COMPOSED_SERVICES).map(({ bind }) => bind(lockParts));
  return [...base, ...composed].map((service) => admission.guard(service, 'client'));
}
