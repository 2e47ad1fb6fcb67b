/** The service that reports the state of all members through one of them. It is not part of etcd's API, so the index omits it. */
import { MembersStatusRequest, MembersStatusResponse } from './gen/admin/v1/members.js';
import { method } from './method.js';
import type { UnaryMethod } from './method.js';

export { MemberStatus_Kind } from './gen/admin/v1/members.js';
export type { MembersStatusResponse, MemberStatus } from './gen/admin/v1/members.js';

const SERVICE_NAME = 'kv.admin.v1.Members';

/** The methods of `kv.admin.v1.Members`. */
export const membersService: {
  /** Returns the version and the lag of every member, as the serving member learns them over the peer port. */
  readonly membersStatus: UnaryMethod<MembersStatusRequest, MembersStatusResponse>;
} = {
  membersStatus: method(
    'unary',
    SERVICE_NAME,
    'MembersStatus',
    MembersStatusRequest,
    MembersStatusResponse,
  ),
};
