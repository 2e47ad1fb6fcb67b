/** The identity of the user who calls a service, and the identity that the member uses for requests of its own. */
import { ROOT, type AuthState } from '@kv/auth';
import type { UnaryCall } from '@kv/rpc';
import type { Caller } from '../requests/caller.js';

export type { Caller } from '../requests/caller.js';

/**
 * A request or stream that can carry the identity of its caller. `caller` is set only while authentication is enabled.
 */
export interface Identifiable extends Pick<UnaryCall, 'metadata' | 'peer'> {
  caller?: Caller | undefined;
}

/**
 * Returns the identity under which the member proposes its own requests: `root`, which may do everything. Returns
 * undefined while authentication is disabled, because no request has a caller then.
 */
export function memberItself(auth: Pick<AuthState, 'isEnabled' | 'revision'>): Caller | undefined {
  return auth.isEnabled ? { user: ROOT, authRevision: auth.revision } : undefined;
}
