/** Declares and implements `kv.admin.v1.Identity`, a service that etcd does not have. */
import { identityService } from '@kv/proto/identity';
import type { MemberContext } from '../../context/context.js';
import { declareService, type DeclaredService } from '../../pipeline/declare-service.js';

export const IDENTITY_SERVICE: DeclaredService<MemberContext> = declareService({
  methods: identityService,
  create: ({ state }: MemberContext) => state.identity,
  rpcs: {
    get: {
      handler: (identity) => (call) => {
        call.reply(identityService.get.response.encode({ identity: identity.current ?? '' }));
      },
      // The identity is no secret: /metrics shows it too. A client compares its endpoints before it logs in at one.
      access: 'nothing',
      admission: 'votersAndLearners',
      work: 'short',
      audit: { record: 'refusals', subjects: 'none' },
      routes: ['/v3/_kv/identity/get'],
    },
  },
});
