/** Declares and implements `kv.admin.v1.Follow`, a service that etcd does not have. */
import { errorOf } from '@kv/base';
import { followService } from '@kv/proto/follow';
import { RpcCode, RpcError, type UnaryCall } from '@kv/rpc';
import type { MemberContext } from '../../context/context.js';
import { declareService, type DeclaredService } from '../../pipeline/declare-service.js';
import { differenceMessage, followStatus } from './status.js';

function compare({ state, follower, headers, storage }: MemberContext, call: UnaryCall): void {
  if (!state.following.isOn || follower.driver === undefined) {
    call.fail(new RpcError(RpcCode.failedPrecondition, 'this member follows no other cluster'));
    return;
  }
  follower.driver.compareNow().then(
    ({ revision, hash, difference }) => {
      call.reply(
        followService.compare.response.encode({
          header: headers.message(storage.store.revision),
          revision: BigInt(revision),
          hash,
          difference: difference && differenceMessage(difference),
        }),
      );
    },
    (error: unknown) => {
      const message = `the hashes were not compared: ${errorOf(error).message}`;
      call.fail(new RpcError(RpcCode.failedPrecondition, message));
    },
  );
}

export const FOLLOW_SERVICE: DeclaredService<MemberContext> = declareService({
  methods: followService,
  create: (context: MemberContext) => context,
  rpcs: {
    status: {
      handler: (context) => (call) => {
        call.reply(followService.status.response.encode(followStatus(context)));
      },
      access: 'user',
      admission: 'votersAndLearners',
      work: 'short',
      audit: { record: 'refusals', subjects: 'none' },
      routes: ['/v3/_kv/follow/status'],
      examinesMember: true,
    },
    compare: {
      handler: (context) => (call) => {
        compare(context, call);
      },
      access: 'root',
      admission: 'voters',
      work: 'short',
      audit: { record: 'refusals', subjects: 'none' },
      routes: ['/v3/_kv/follow/compare'],
    },
  },
});
