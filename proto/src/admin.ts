/**
 * The services that this project adds to etcd's API. Their protobuf package is `kv.admin.v1`, so they cannot collide with a service that
 * etcd adds later. They are not exported from the index, which holds only etcd's API.
 */
import { featuresService } from './gen/services/features.js';
import { followService } from './gen/services/follow.js';
import { historyService } from './gen/services/history.js';
import { idempotencyService } from './idempotency.js';
import { identityService } from './gen/services/identity.js';
import { membersService } from './gen/services/members.js';
import { promotionService } from './gen/services/promotion.js';
import { quotasService } from './gen/services/quotas.js';
import { topService } from './gen/services/top.js';

/** Our own services by subject, as `services` lists etcd's. A member serves every service that is listed here. */
export const adminServices: {
  readonly features: typeof featuresService;
  readonly follow: typeof followService;
  readonly history: typeof historyService;
  readonly idempotency: typeof idempotencyService;
  readonly identity: typeof identityService;
  readonly members: typeof membersService;
  readonly promotion: typeof promotionService;
  readonly quotas: typeof quotasService;
  readonly top: typeof topService;
} = {
  features: featuresService,
  follow: followService,
  history: historyService,
  idempotency: idempotencyService,
  identity: identityService,
  members: membersService,
  promotion: promotionService,
  quotas: quotasService,
  top: topService,
};
