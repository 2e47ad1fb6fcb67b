/** Declares and implements `kv.admin.v1.Idempotency`, a service that etcd does not have. */
import { IDEMPOTENCY_KEY, idempotencyService } from '@kv/proto/idempotency';
import type { MemberContext } from '../../context/context.js';
import { declareService, type DeclaredService } from '../../pipeline/declare-service.js';
import { formatSince } from '../../pipeline/keyed-writes.js';

export const IDEMPOTENCY_SERVICE: DeclaredService<MemberContext> = declareService({
  methods: idempotencyService,
  create: ({ state }: MemberContext) => state.results,
  rpcs: {
    since: {
      // The read need not be linearizable. A member that lags returns an older position, which only proves less.
      handler: (results) => (call) => {
        const { since } = results;
        const response = {
          since: since === undefined ? '' : formatSince(since),
          receivedKey: call.metadata.get(IDEMPOTENCY_KEY) ?? '',
          retentionMs: BigInt(results.retentionMs),
          maxBytes: BigInt(results.bytesMax),
        };
        call.reply(idempotencyService.since.response.encode(response));
      },
      access: 'nothing',
      admission: 'votersAndLearners',
      work: 'short',
      audit: { record: 'refusals', subjects: 'none' },
      routes: ['/v3/_kv/idempotency/since'],
    },
  },
});
