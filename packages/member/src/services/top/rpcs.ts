/** Declares the methods of `kv.admin.v1.Top`, a service that etcd does not have. */
import { topService } from '@kv/proto/top';
import { declareService, type DeclaredService } from '../../pipeline/declare-service.js';
import { TopService, type TopServiceParts } from './top-service.js';

export const TOP_SERVICE: DeclaredService<TopServiceParts> = declareService({
  methods: topService,
  create: (parts: TopServiceParts) => new TopService(parts),
  rpcs: {
    traffic: {
      handler: (top) => top.traffic,
      access: 'user',
      admission: 'votersAndLearners',
      work: 'short',
      audit: { record: 'refusals', subjects: 'none' },
      routes: ['/v3/_kv/top/traffic'],
      examinesMember: true,
    },
    space: {
      handler: (top) => top.space,
      access: 'user',
      admission: 'votersAndLearners',
      work: 'short',
      audit: { record: 'refusals', subjects: 'none' },
      routes: ['/v3/_kv/top/space'],
      examinesMember: true,
    },
  },
});
