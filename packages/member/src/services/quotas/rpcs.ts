/** Declares the methods of `kv.admin.v1.Quotas`, a service that etcd does not have. */
import { keyFromBytes } from '@kv/mvcc';
import { QuotaDeleteRequest, QuotaSetRequest, quotasService } from '@kv/proto/quotas';
import type { SubjectsReader } from '../../pipeline/audit/audit-rule.js';
import { declareService, type DeclaredService } from '../../pipeline/declare-service.js';
import { QuotasService, rangeOfPrefix, type QuotasServiceParts } from './quotas-service.js';

function prefixIn(type: { decode(bytes: Uint8Array): { prefix: Uint8Array } }): SubjectsReader {
  return (request) => ({
    ranges: [rangeOfPrefix(keyFromBytes(type.decode(request).prefix))],
    names: [],
  });
}

export const QUOTAS_SERVICE: DeclaredService<QuotasServiceParts> = declareService({
  methods: quotasService,
  create: (parts: QuotasServiceParts) => new QuotasService(parts),
  rpcs: {
    set: {
      handler: (quotas) => quotas.set,
      access: 'root',
      admission: 'voters',
      work: 'short',
      audit: { record: 'all', subjects: prefixIn(QuotaSetRequest) },
      routes: ['/v3/_kv/quota/set'],
    },
    delete: {
      handler: (quotas) => quotas.delete,
      access: 'root',
      admission: 'voters',
      work: 'short',
      audit: { record: 'all', subjects: prefixIn(QuotaDeleteRequest) },
      routes: ['/v3/_kv/quota/delete'],
    },
    list: {
      handler: (quotas) => quotas.list,
      access: 'user',
      // A learner serves only serializable reads. The handler rejects the others.
      admission: 'votersAndLearners',
      work: 'short',
      audit: { record: 'refusals', subjects: 'none' },
      routes: ['/v3/_kv/quota/list'],
      examinesMember: true,
    },
  },
});
