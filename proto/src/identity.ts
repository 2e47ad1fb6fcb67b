/** The method that returns the identity of a member's cluster. It is not part of etcd's API, so the index omits it. */
import { IdentityGetRequest, IdentityGetResponse } from './gen/admin/v1/identity.js';
import { method } from './method.js';
import type { UnaryMethod } from './method.js';

export { IdentityGetRequest, IdentityGetResponse };

/** The methods of `kv.admin.v1.Identity`. */
export const identityService: {
  /** Returns the identity of the member's cluster, which is empty while the member does not know one. */
  readonly get: UnaryMethod<IdentityGetRequest, IdentityGetResponse>;
} = {
  get: method('unary', 'kv.admin.v1.Identity', 'Get', IdentityGetRequest, IdentityGetResponse),
};
