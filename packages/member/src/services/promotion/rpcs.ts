/** Declares `kv.admin.v1.Promotion`, a service that etcd does not have. Its implementation is loaded by the first request. */
import { promotionService, PromotionRequest } from '@kv/proto/promotion';
import type { UnaryHandler } from '@kv/rpc';
import type { MemberContext } from '../../context/context.js';
import { declareService, type DeclaredService } from '../../pipeline/declare-service.js';
import { decoding } from '../../pipeline/request-bytes.js';
import type { PromotionService } from './promotion-service.js';

function create(context: MemberContext): UnaryHandler {
  let service: Promise<PromotionService> | undefined;
  return decoding(PromotionRequest, (call, request) => {
    service ??= import('./promotion-service.js').then(
      ({ PromotionService }) => new PromotionService(context),
    );
    void service.then((loaded) => loaded.advance(call, request));
  });
}

export const PROMOTION_SERVICE: DeclaredService<MemberContext> = declareService({
  methods: promotionService,
  create,
  rpcs: {
    advance: {
      handler: (advance) => advance,
      access: 'root',
      admission: 'voters',
      work: 'short',
      audit: { record: 'all', subjects: 'none' },
      routes: [],
    },
  },
});
