/**
 * Declares the methods of `etcdserverpb.Cluster`. Membership changes are not scheduled as writes, although they go through the log:
 * an operator needs them most when writes are stuck.
 */
import { clusterService } from '@kv/proto';
import type { MemberContext } from '../../context/context.js';
import type { Rule } from '../../pipeline/access/access-rules.js';
import { declareService, type DeclaredService } from '../../pipeline/declare-service.js';
import type { FairnessParts } from '../../pipeline/fairness/assemble.js';
import type { ClusterParts } from '../../tasks/membership/assemble.js';
import { ClusterService } from './cluster-service.js';

interface Dependencies extends MemberContext {
  readonly cluster: ClusterParts;
  readonly fairness: FairnessParts;
}

function create(parts: Dependencies): ClusterService {
  const { config, ports, headers, cluster } = parts;
  const { membership } = parts.state;
  return new ClusterService({
    membership,
    reconfiguration: cluster.reconfiguration,
    promotion: cluster.promotion,
    strictView: () =>
      config.strictReconfigCheck
        ? {
            membership,
            self: headers.memberId,
            nowMs: ports.clock.monotonicMs(),
            connectedSinceMs: (id) => ports.peers.connectedSinceMs(id),
          }
        : undefined,
    readIndex: parts.replica.readIndex,
    scheduler: parts.fairness.scheduler,
    headers,
    clock: ports.clock,
    logger: ports.logger,
  });
}

const CHANGES_MEMBERSHIP = {
  access: 'root',
  admission: 'voters',
  work: 'short',
  audit: { record: 'all', subjects: 'none' },
} as const;

/**
 * Patroni up to 4.1.0 lists the members on the JSON gateway before it logs in. That works with etcd, because a request without an `Accept`
 * header runs there as the user in the member's own certificate. We allow only the list, which names no keys and no users.
 */
const MAY_LIST: Rule = (_, peer) => (peer?.isVerifiedByGateway === true ? 'valid' : 'user');

export const CLUSTER_SERVICE: DeclaredService<Dependencies> = declareService({
  methods: clusterService,
  create,
  rpcs: {
    memberList: {
      handler: (cluster) => cluster.list,
      access: MAY_LIST,
      admission: 'voters',
      work: 'short',
      audit: { record: 'refusals', subjects: 'none' },
      routes: ['/v3/cluster/member/list'],
      examinesMember: true,
      survivesWithdrawal: true,
    },
    memberAdd: {
      handler: (cluster) => cluster.add,
      ...CHANGES_MEMBERSHIP,
      routes: ['/v3/cluster/member/add'],
    },
    memberRemove: {
      handler: (cluster) => cluster.remove,
      ...CHANGES_MEMBERSHIP,
      routes: ['/v3/cluster/member/remove'],
    },
    memberUpdate: {
      handler: (cluster) => cluster.update,
      ...CHANGES_MEMBERSHIP,
      routes: ['/v3/cluster/member/update'],
    },
    memberPromote: {
      handler: (cluster) => cluster.promote,
      ...CHANGES_MEMBERSHIP,
      routes: ['/v3/cluster/member/promote'],
    },
  },
});
