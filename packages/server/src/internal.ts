/** Internal entry point. What our other packages and tests need of `@kv/server` beyond its supported exports. */
export { defaultMemberConfig } from '@kv/member';
export { noMetrics } from '@kv/base';
export { withoutSecrets } from './config/secrets.js';
export { flagListing, usage } from './config/help.js';
export { goArchOf } from './config/version.js';
export { systemText } from './logging/sink.js';
export { collectYoungGarbage, limitDeadBuffers } from './threads/dead-buffers.js';
