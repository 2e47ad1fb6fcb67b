/** Declares the methods of `kv.admin.v1.Features`, a service that etcd does not have. */
import { FeatureSwitchRequest, featuresService } from '@kv/proto/features';
import type { AuditSubjects } from '../../pipeline/audit/audit-rule.js';
import type { MemberContext } from '../../context/context.js';
import { declareService, type DeclaredService } from '../../pipeline/declare-service.js';
import type { FeatureParts } from '../../tasks/features/assemble.js';
import { FeaturesService } from './features-service.js';

interface Dependencies extends MemberContext {
  readonly features: FeatureParts;
}

function create(parts: Dependencies): FeaturesService {
  const { ports, replica, headers, state, features } = parts;
  return new FeaturesService({
    store: parts.storage.store,
    auth: state.auth,
    proposer: replica.proposer,
    readIndex: replica.readIndex,
    headers,
    purge: features.logPurge,
    lacking: (feature) => features.monitor.lacking(feature),
    disconnected: () =>
      state.membership
        .others(headers.memberId)
        .filter(({ id }) => ports.peers.connectedSinceMs(id) === undefined),
  });
}

function featureName(request: Uint8Array): AuditSubjects {
  return { ranges: [], names: [FeatureSwitchRequest.decode(request).name] };
}

export const FEATURES_SERVICE: DeclaredService<Dependencies> = declareService({
  methods: featuresService,
  create,
  rpcs: {
    list: {
      handler: (features) => features.list,
      access: 'user',
      admission: 'voters',
      work: 'short',
      audit: { record: 'refusals', subjects: 'none' },
      routes: [],
    },
    disable: {
      handler: (features) => features.disable,
      access: 'root',
      admission: 'voters',
      work: 'short',
      audit: { record: 'all', subjects: featureName },
      routes: [],
    },
    enable: {
      handler: (features) => features.enable,
      access: 'root',
      admission: 'voters',
      work: 'short',
      audit: { record: 'all', subjects: featureName },
      routes: [],
    },
  },
});
