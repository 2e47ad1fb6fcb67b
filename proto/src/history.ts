/** The service that reads deletions and the times of revisions. It is not part of etcd's API, so the index omits it. */
import {
  KeyChangesRequest,
  KeyChangesResponse,
  RevisionAtRequest,
  RevisionAtResponse,
} from './gen/admin/v1/history.js';
import { method } from './method.js';
import type { UnaryMethod } from './method.js';

const SERVICE_NAME = 'kv.admin.v1.History';

/** The methods of `kv.admin.v1.History`. */
export const historyService: {
  /** Lists the revisions at which one key was put or deleted, newest first. */
  readonly changes: UnaryMethod<KeyChangesRequest, KeyChangesResponse>;
  /** Returns the newest revision that was recorded at or before a time. */
  readonly revisionAt: UnaryMethod<RevisionAtRequest, RevisionAtResponse>;
} = {
  changes: method('unary', SERVICE_NAME, 'Changes', KeyChangesRequest, KeyChangesResponse),
  revisionAt: method('unary', SERVICE_NAME, 'RevisionAt', RevisionAtRequest, RevisionAtResponse),
};
