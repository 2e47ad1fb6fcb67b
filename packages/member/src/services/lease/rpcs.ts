/** Declares the methods of `etcdserverpb.Lease`. */
import { leaseService } from '@kv/proto';
import type { AuthParts } from '../../pipeline/access/assemble.js';
import type { MemberContext } from '../../context/context.js';
import { declareService, type DeclaredService } from '../../pipeline/declare-service.js';
import type { IdempotencyParts } from '../../tasks/idempotency/assemble.js';
import type { LeaseParts } from '../../tasks/leases/assemble.js';
import { LeaseService } from './lease-service.js';

interface Dependencies extends MemberContext {
  readonly auth: AuthParts;
  readonly idempotency: IdempotencyParts;
  readonly leases: LeaseParts;
}

function create(parts: Dependencies): LeaseService {
  const { replica, auth, leases } = parts;
  const { store } = parts.storage;
  return new LeaseService({
    store,
    engine: leases.engine,
    questions: leases.questions,
    proposer: replica.proposer,
    ids: replica.ids,
    quota: parts.quota,
    headers: parts.headers,
    access: auth.keyAccess,
    renewal: auth.renewal,
    writes: parts.idempotency.writes,
    currentRevision: () => store.revision,
    raiseNoSpace: () => {
      parts.spaceAlarm.raise();
    },
  });
}

export const LEASE_SERVICE: DeclaredService<Dependencies> = declareService({
  methods: leaseService,
  create,
  rpcs: {
    leaseGrant: {
      handler: (leases) => leases.grant,
      access: 'user',
      admission: 'voters',
      work: 'write',
      takesIdempotencyKey: true,
      audit: { record: 'all', subjects: 'none' },
      routes: ['/v3/lease/grant'],
    },
    leaseRevoke: {
      handler: (leases) => leases.revoke,
      access: 'user',
      admission: 'voters',
      work: 'write',
      takesIdempotencyKey: true,
      audit: { record: 'all', subjects: 'none' },
      routes: ['/v3/lease/revoke', '/v3/kv/lease/revoke'],
    },
    leaseKeepAlive: {
      handler: (leases) => leases.keepAlive,
      access: 'user',
      admission: 'voters',
      // Renewals are urgent because a lease expires if its renewal waits behind other requests for too long.
      work: 'urgent',
      audit: { record: 'refusals', subjects: 'none' },
      routes: ['/v3/lease/keepalive'],
      endsWhenAside: true,
    },
    leaseTimeToLive: {
      handler: (leases) => leases.timeToLive,
      access: 'user',
      admission: 'voters',
      work: 'short',
      audit: { record: 'refusals', subjects: 'none' },
      routes: ['/v3/lease/timetolive', '/v3/kv/lease/timetolive'],
    },
    leaseLeases: {
      handler: (leases) => leases.leases,
      access: 'user',
      admission: 'voters',
      work: 'short',
      audit: { record: 'refusals', subjects: 'none' },
      routes: ['/v3/lease/leases', '/v3/kv/lease/leases'],
    },
  },
});
